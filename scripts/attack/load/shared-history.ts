/**
 * Checks that the history of keys which several clients share is linearizable (C2, C3, C5, C9). That needs no search,
 * because the answer to each write has a revision. The model executes the writes in that order, and each read must show
 * one of the states that real time allows.
 */
import { formatRevision } from '../../../src/client/readable.ts';
import { isReadCommand } from '../../../src/client/answers.ts';
import type { KeyValueCommand } from '../../../src/key-value/command.ts';
import { KeyValueModel } from '../../sim/simulator/checkers/model.ts';
import {
  describeCommand,
  executeAndCompare,
  writtenRevisions,
  type LoadAnswer,
} from './history.ts';

/** An answered operation. `sent` and `answered` are readings of one counter, which all clients share. */
export interface SharedOperation {
  /** Who got the answer, such as `writer1` or `a watch`. */
  readonly caller: string;
  /** A write must be a put or an increment, or a transaction whose branches both begin with one. */
  readonly command: KeyValueCommand;
  readonly answer: LoadAnswer;
  readonly sent: number;
  readonly answered: number;
}

export interface SharedHistoryResult {
  readonly checked: number;
  /** A sentence for each false answer. */
  readonly wrong: readonly string[];
  /** The state after all writes. */
  readonly cells: KeyValueModel['cells'];
}

/** The number of the state that an answer shows, which is the number of writes before it, or why the answer is false. */
type Placement = number | string;

/**
 * `unknownFrom` is when the first write was sent whose outcome is unknown, or Infinity. Later answers may show that
 * write, and so are not checked.
 */
export function checkSharedHistory(
  operations: readonly SharedOperation[],
  unknownFrom: number,
): SharedHistoryResult {
  const order = new WriteOrder(operations.filter(({ command }) => !isReadCommand(command.type)));
  const checked = operations.filter(({ answered }) => answered < unknownFrom);
  const wrong: string[] = [];
  /** After each answer: the newest state that any client has seen. */
  const seen: { readonly answered: number; readonly state: number }[] = [];
  for (const operation of checked.sort((a, b) => a.answered - b.answered)) {
    const { caller, command, sent, answered } = operation;
    const oldest = seen.findLast((earlier) => earlier.answered < sent)?.state ?? 0;
    const placement = isReadCommand(command.type)
      ? order.placeRead(operation, oldest)
      : order.placeWrite(operation, oldest);
    if (typeof placement === 'string')
      wrong.push(`${describeCommand(command)} of ${caller}: ${placement}`);
    else seen.push({ answered, state: Math.max(placement, seen.at(-1)?.state ?? 0) });
  }
  return { checked: checked.length, wrong, cells: order.cells };
}

function revisionOf({ answer, command }: SharedOperation): bigint {
  return writtenRevisions(answer, command)[0] ?? 0n;
}

/** The writes in the order of their revisions, and the state before each. */
class WriteOrder {
  readonly #writes: readonly SharedOperation[];
  readonly #states: KeyValueModel['cells'][] = [new KeyValueModel().cells];
  readonly #placements = new Map<SharedOperation, Placement>();

  constructor(writes: readonly SharedOperation[]) {
    this.#writes = writes.toSorted((a, b) => Number(revisionOf(a) - revisionOf(b)));
    const model = new KeyValueModel();
    for (const write of this.#writes) {
      const difference = executeAndCompare(model, write.command, write.answer);
      this.#placements.set(write, difference ?? this.#states.length);
      this.#states.push(new Map(model.cells));
    }
  }

  get cells(): KeyValueModel['cells'] {
    return this.#states.at(-1) as KeyValueModel['cells'];
  }

  /** A write must follow all that clients had seen when it was sent. */
  placeWrite(write: SharedOperation, oldest: number): Placement {
    const placement = this.#placements.get(write) as Placement;
    if (typeof placement === 'string' || placement > oldest) return placement;
    return `its revision ${formatRevision(revisionOf(write))} is not above one that clients had seen before it was sent`;
  }

  /** Takes the oldest state that fits, because that leaves the most choice to later reads. */
  placeRead({ command, answer, answered }: SharedOperation, oldest: number): Placement {
    const model = new KeyValueModel();
    for (let state = oldest; ; state++) {
      model.cells = new Map(this.#states[state]);
      const difference = executeAndCompare(model, command, answer);
      if (difference === null) return state;
      if ((this.#writes[state]?.sent ?? Infinity) < answered) continue;
      return state === oldest ? difference : `${difference}, and no concurrent write explains it`;
    }
  }
}
