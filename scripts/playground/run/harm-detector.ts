/**
 * Finds the harm that traitors do to a playground cluster, with the simulator's checkers. In the simulator a violation
 * ends the run. Here it becomes a sentence, and the run goes on. A node counts as honest until it first lies.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { EntryToExecute, RequestOutcome } from '../../../src/machine/machine.ts';
import { AgreementChecker } from '../../sim/simulator/checkers/agreement.ts';
import { InvariantViolation, type AppliedEntry } from '../../sim/simulator/checkers/checker.ts';
import { LinearizabilityChecker } from '../../sim/simulator/checkers/linearizability.ts';
import { EqualStateChecker } from '../../sim/simulator/checkers/state.ts';
import type { ExecutionObserver } from '../../sim/simulator/node/observed.ts';
import { describeClientRequest, describeCommandResults } from './entry-text.ts';
import type { NodeView } from './scene.ts';

export interface Harm {
  /** Two or three words, such as `a lost write`. */
  readonly name: string;
  readonly text: string;
}

export interface WatchedRequest {
  readonly digest: string;
  readonly client: string;
  readonly text: string;
  readonly isWrite: boolean;
}

interface Answer {
  readonly index: number;
  readonly results: readonly Uint8Array[];
}

/** Each group of checks reports once, because its model of the cluster is void afterwards. */
type CheckGroup = 'logs' | 'forgery' | 'requests' | 'running';

export class HarmDetector implements ExecutionObserver {
  readonly #agreement = new AgreementChecker();
  readonly #states = new EqualStateChecker();
  readonly #requests = new LinearizabilityChecker();
  readonly #asked = new Map<string, WatchedRequest>();
  readonly #answers = new Map<WatchedRequest, Answer>();
  readonly #hasLied: (node: NodeId) => boolean;
  /** Null if another group has named the harm. */
  readonly #found = new Map<CheckGroup, Harm | null>();
  /** The highest index that an honest node has ever had in its log. */
  #heldIndex = 0;
  #isDue = false;

  constructor(hasLied: (node: NodeId) => boolean) {
    this.#hasLied = hasLied;
  }

  asked(request: WatchedRequest): void {
    this.#asked.set(request.digest, request);
    this.#requests.asked(request.digest, `${request.client}’s ${request.text}`);
  }

  answered(digest: string, answer: Answer): void {
    // C2: index 0 refuses the request, and claims nothing about the log.
    if (answer.index === 0) return;
    this.#answers.set(this.#asked.get(digest) as WatchedRequest, answer);
    this.#requests.answered(digest, answer);
    this.#isDue = true;
  }

  applied(node: NodeId, entry: AppliedEntry): void {
    if (this.#hasLied(node)) return;
    this.#check(
      'logs',
      () => {
        this.#agreement.applied(node, entry);
        this.#states.applied(node, entry);
      },
      () => ({
        name: 'logs that differ',
        text: `Honest nodes have committed different entries at index ${entry.index}.`,
      }),
    );
  }

  executed(node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void {
    if (this.#hasLied(node)) return;
    this.#isDue = true;
    // The checker follows only the node that executes an entry first. In Raft, a later one may execute another.
    const forged = entry.requests.filter(({ digest }) => !this.#asked.has(digest));
    if (forged.length > 0)
      this.#report('forgery', {
        name: 'a forged write',
        text: `Honest ${node} has executed ${describeAll(forged)}, which no client sent.`,
      });
    this.#check(
      'requests',
      () => this.#requests.executed(node, entry, outcomes),
      ({ checker }) =>
        checker === 'sent requests'
          ? null
          : {
              name: 'a false answer',
              text: `Honest ${node} gives a false answer to “${describeAll(entry.requests)}”.`,
            },
    );
  }

  /** Called after each event. Returns all harm so far, the oldest first. */
  inspect(nodes: readonly NodeView[], halted: readonly NodeId[]): readonly Harm[] {
    for (const { id, log } of nodes)
      if (!this.#hasLied(id)) this.#heldIndex = Math.max(this.#heldIndex, log.at(-1)?.index ?? 0);
    // Without an honest node, there is nothing to compare an answer with.
    if (this.#isDue && nodes.some(({ id }) => !this.#hasLied(id))) this.#checkAnswers();
    const stopped = halted.find((id) => !this.#hasLied(id));
    if (stopped !== undefined)
      this.#report('running', {
        name: 'a halted node',
        text: `Honest ${stopped} has halted permanently, because other nodes contradict what it has committed.`,
      });
    return [...this.#found.values()].filter((harm) => harm !== null);
  }

  #checkAnswers(): void {
    this.#isDue = false;
    for (const [request, answer] of this.#answers)
      this.#check(
        'requests',
        () => this.#requests.checkAnswer(request.digest, this.#heldIndex),
        () => this.#describeFalseAnswer(request, answer),
      );
    this.#check(
      'requests',
      () => this.#requests.checkOrder(),
      ({ what }) => ({ name: 'a false answer', text: `${what}.` }),
    );
  }

  #describeFalseAnswer({ digest, client, text, isWrite }: WatchedRequest, answer: Answer): Harm {
    const told = `${client} was told “${describeCommandResults(answer)}” for ${text}`;
    const right = this.#requests.executionOf(digest);
    if (right === undefined)
      return {
        name: isWrite ? 'a lost write' : 'a false answer',
        text: `${told}, but no honest node has executed it.`,
      };
    const truth = describeCommandResults(right);
    return {
      name: 'a false answer',
      text:
        truth === describeCommandResults(answer)
          ? `${told}, but with another entry or revision than the log gives it.`
          : `${told}, but the log gives “${truth}”.`,
    };
  }

  #report(group: CheckGroup, harm: Harm): void {
    if (!this.#found.has(group)) this.#found.set(group, harm);
  }

  #check(
    group: CheckGroup,
    check: () => void,
    describe: (violation: InvariantViolation) => Harm | null,
  ): void {
    if (this.#found.has(group)) return;
    try {
      check();
    } catch (error) {
      if (!(error instanceof InvariantViolation)) throw error;
      this.#found.set(group, describe(error));
    }
  }
}

function describeAll(requests: EntryToExecute['requests']): string {
  return requests.map(describeClientRequest).join(', ');
}
