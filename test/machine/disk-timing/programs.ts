/** Random commands with concurrent, failing and abandoned operations, and state machines that interpret them. */
import { fromUtf8, prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Random } from '../../../src/base/random.ts';
import { Rejected } from '../../../src/machine/api.ts';
import { toRawMachine } from '../../../src/machine/custom-adapter.ts';
import { encodeCustomMachineCommand } from '../../../src/machine/custom-encoding.ts';
import { ReadBytesExceeded, type RawMachine, type RawStore } from '../../../src/machine/raw.ts';

/** The records of the first state: for each prefix, their number and size. */
export const TABLES = {
  'empty/': [0, 0],
  'few/': [5, 10],
  'large/': [4, limits.valueBytesMax],
  'medium/': [24, 20_000],
  'small/': [340, 3],
} as const;

export type Program =
  | readonly ['get' | 'put' | 'delete', key: string]
  | readonly ['throw']
  | readonly ['wait', microtasks: number]
  /** Leaves a trace in each microtask, while the program continues. */
  | readonly ['start', microtasks: number]
  /** Leaves the loop after `rows` rows, and runs `body` at the second one. */
  | readonly ['scan', prefix: string, rows: number, body: Program]
  /** Calls `next` several times at once, and never closes the scan. */
  | readonly ['pull' | 'abandon', prefix: string, rows: number]
  | readonly ['sequence' | 'all' | 'allSettled' | 'race' | 'any', readonly Program[]];

/** A command first spends a part of its budgets, so that its program runs near their limits. */
export interface Command {
  readonly steps?: number;
  readonly entryReads?: number;
  readonly mebibytes?: number;
  readonly answerBytes?: number;
  readonly program: Program;
}

function randomProgram(random: Random, depth: number): Program {
  const prefix = random.pick(Object.keys(TABLES));
  if (random.below(3) < depth) {
    const parts = Array.from({ length: random.between(2, 3) }, () =>
      randomProgram(random, depth - random.between(1, 2)),
    );
    return [random.pick(['sequence', 'all', 'allSettled', 'race', 'any'] as const), parts];
  }
  const kind = random.below(19);
  if (kind < 7) return ['scan', prefix, random.pick([1, 3, 70, 999]), randomProgram(random, 0)];
  if (kind < 10) return [random.pick(['pull', 'abandon'] as const), prefix, random.between(1, 9)];
  if (kind < 14)
    return [random.pick(['get', 'put', 'delete'] as const), `${prefix}${random.between(1, 5)}`];
  if (kind > 15) return ['start', random.below(80)];
  return kind === 14 ? ['wait', random.below(80)] : ['throw'];
}

export function randomCommand(random: Random): Command {
  const near = (limit: number, distance: number, oneIn: number) =>
    random.chance(1, oneIn) ? limit - random.between(1, distance) : 0;
  const bytesMax = random.pick([limits.entryReadBytesMax, limits.commandReadBytesMax]);
  return {
    steps: near(limits.commandStepsMax, 400, 4),
    entryReads: near(limits.entryReadsMax, 2 * limits.commandStepsMax, 8),
    mebibytes: near(bytesMax / limits.valueBytesMax, 4, 5),
    answerBytes: near(random.pick([limits.reserveResultBytes, limits.resultBytesMax]), 999, 16),
    program: randomProgram(random, 3),
  };
}

export const encode = (command: Command, type: 'command' | 'query' = 'command') =>
  encodeCustomMachineCommand(type, utf8(JSON.stringify(command)));

const decode = (body: Uint8Array) => JSON.parse(fromUtf8(body)!) as Command;

type Store = Pick<RawStore, 'get' | 'put' | 'delete' | 'scan'>;

/** Appends all that it observes to `trace`, so that any change of order changes the result. */
async function run(program: Program, state: Store, trace: string[]): Promise<unknown> {
  const list = (prefix: string) => state.scan(utf8(prefix), prefixRange(utf8(prefix)).end);
  switch (program[0]) {
    case 'get':
      return trace.push(`${state.get(utf8(program[1]))?.length}`);
    case 'put':
      return state.put(utf8(program[1]), utf8(`${trace.length}`));
    case 'delete':
      return state.delete(utf8(program[1]));
    case 'throw':
      throw new Rejected('thrown', trace.join());
    case 'wait':
      for (let left = program[1]; left > 0; left--) await Promise.resolve();
      return trace.push('waited');
    case 'start':
      return void (async () => {
        for (let left = program[1]; left > 0; left--) trace.push(await Promise.resolve('.'));
      })();
    case 'scan': {
      let rows = 0;
      for await (const [key, value] of list(program[1])) {
        trace.push(`${key[0]}:${value.length}`);
        if (++rows === 2) await run(program[3], state, trace);
        if (rows === program[2]) break;
      }
      return trace.push('scanned');
    }
    case 'pull':
    case 'abandon': {
      const rows = list(program[1])[Symbol.asyncIterator]();
      const pull = async () => trace.push(`${(await rows.next()).done}`);
      const pulled = Promise.allSettled(Array.from({ length: program[2] }, pull));
      return program[0] === 'pull' ? pulled : null;
    }
    case 'sequence':
      for (const part of program[1]) await run(part, state, trace);
      return null;
    default:
      return Promise[program[0] as 'all'](program[1].map((part) => run(part, state, trace)));
  }
}

async function answer(body: Uint8Array, state: Store): Promise<Uint8Array> {
  const { steps = 0, answerBytes = 0, program } = decode(body);
  // Each KiB is a step, and 4,096 gets would be slower.
  for (let left = steps; left > 0; left -= 1_024)
    state.put(utf8('steps'), new Uint8Array(1_024 * (Math.min(left, 1_024) - 1)));
  const trace: string[] = [];
  await run(program, state, trace);
  return utf8(trace.join() + ' '.repeat(answerBytes));
}

/** Spends bytes and reads outside the machine, because a custom one would copy each record. */
function spending(machine: RawMachine): RawMachine {
  return {
    raw: true,
    name: machine.name,
    query: (query, context) => machine.query(query, context),
    apply: (command, context) => {
      const { mebibytes = 0, entryReads = 0 } = decode(command.subarray(1));
      context.budget.begin(0, entryReads);
      for (let left = mebibytes; left > 0; left--) context.state.get(utf8('large/0'));
      return machine.apply(command, context);
    },
  };
}

const answerRaw: RawMachine['query'] = (command, { state }) =>
  answer(command.subarray(1), state as RawStore).catch((error: Error) => {
    if (error instanceof ReadBytesExceeded) throw error;
    return utf8(error.message);
  });

export const MACHINES = {
  custom: spending(
    toRawMachine(
      {
        name: 'programs',
        apply: (body, { state }) => answer(body, state),
        query: (body, state) => answer(body, state as unknown as Store),
      },
      () => undefined,
    ),
  ),
  raw: spending({ raw: true, name: 'programs', apply: answerRaw, query: answerRaw }),
};
