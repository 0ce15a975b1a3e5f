/** Tests users' state machines: their exceptions, their limits, and what they see. */
import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { fromUtf8, utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { Rejected, type Context, type Machine } from '../../src/machine/api.ts';
import { toRawMachine, type MachineErrorReporter } from '../../src/machine/custom-adapter.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../src/machine/custom-encoding.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import type { RawQueryContext } from '../../src/machine/raw.ts';
import { FaultyDatabase } from './faulty-database.ts';
import {
  ALICE,
  applyNext,
  BOB,
  entryAt,
  memoryDatabase,
  open,
  request,
} from '../../scripts/lib/fixtures/machine.ts';

const shown = (bytes: Uint8Array | undefined): string => {
  const decoded = decodeCustomMachineResult(bytes ?? new Uint8Array());
  if (!decoded.ok) return decoded.reason;
  const result = decoded.value;
  if (result.type === 'answer') return `${fromUtf8(result.bytes)}`;
  return result.type === 'error' ? result.code : `rejected ${result.code} ${result.text}`;
};

const text = (bytes: Uint8Array | null): string => (bytes === null ? '' : `${fromUtf8(bytes)}`);

/** A state machine that runs functions by name. A command is a name and an argument. */
class Rig {
  readonly reported: string[] = [];
  readonly database = new FaultyDatabase(memoryDatabase());
  machine!: ReplicatedStateMachine;
  #next = 0n;

  static async of(
    functions: Readonly<Record<string, (context: Context, argument: string) => unknown>>,
    query?: Machine['query'],
  ): Promise<Rig> {
    const rig = new Rig();
    const report: MachineErrorReporter = (code, error) =>
      rig.reported.push(`${code}: ${error.message}`);
    const apply = (command: Uint8Array, context: Context): never => {
      const [name = '', argument = ''] = text(command).split(' ');
      return functions[name]?.(context, argument) as never;
    };
    const machine = { name: 'test', apply, ...(query === undefined ? {} : { query }) };
    rig.machine = await open(rig.database, toRawMachine(machine, report));
    return rig;
  }

  async run(commands: readonly string[], role = 'writer', type = 'command' as 'command' | 'query') {
    const raw = commands.map((command) => encodeCustomMachineCommand(type, utf8(command)));
    const first = this.#next + 1n;
    this.#next += BigInt(commands.length);
    const sent = request({ first, acknowledged: first - 1n, raw, role });
    const [outcome] = await applyNext(this.machine, sent);
    return outcome?.results?.map(shown);
  }

  async ask(query: string, role = 'reader'): Promise<string> {
    const encoded = encodeCustomMachineCommand('query', utf8(query));
    return shown((await this.machine.query(encoded, { id: BOB, role })).result);
  }
}

const all = async ({ state }: Pick<Context, 'state'>): Promise<string> => {
  const rows: string[] = [];
  for await (const [key, value] of state.scan('')) rows.push(`${text(key)}=${text(value)}`);
  return rows.join();
};

test('a command reads and writes records, as texts or bytes, and sees its own writes', async () => {
  const rig = await Rig.of({
    set: ({ state }, to) => {
      state.put('a', to);
      state.put(Uint8Array.of(98), utf8(to));
      return state.get('a');
    },
    drop: ({ state }) => state.delete('a'),
    all,
    list: async ({ state }, prefix) => {
      const keys: string[] = [];
      for await (const [key] of state.list(prefix)) keys.push(text(key));
      return keys.join();
    },
  });
  expect(await rig.run(['set 1', 'all', 'list a', 'drop', 'all', 'set ß'])).toEqual([
    ...['1', 'a=1,b=1', 'a', '', 'b=1', 'ß'],
  ]);
  expect(await rig.run(['all'])).toEqual(['a=ß,b=ß']);
});

test('the context contains client, time and index, the same on every node', async () => {
  const rig = await Rig.of({
    who: ({ index, now, client }) => `${index} ${now} ${client.role} ${client.id === ALICE}`,
    room: ({ room }) => `${room > 1_000_000}`,
  });
  const { timestamp } = entryAt(1, []);
  expect(await rig.run(['who', 'room'], 'admin')).toEqual([`1 ${timestamp} admin true`, 'true']);
});

test('A2: a command that throws is undone as a whole, but not those before and after it', async () => {
  const rig = await Rig.of({
    set: ({ state }, to) => state.put(to, '1'),
    reject: async (context) => {
      await all(context);
      context.state.put('lost', '1');
      context.state.delete('a');
      throw new Rejected('full', 'no room');
    },
    fail: ({ state }) => {
      state.put('lost', '1');
      throw new Error('a bug');
    },
    strange: () => {
      throw Object.create(null);
    },
    all,
  });
  const commands = ['set a', 'reject', 'set b', 'fail', 'strange', 'all'];
  expect(await rig.run(commands)).toEqual([
    ...['', 'rejected full no room', '', 'command-failed', 'command-failed', 'a=1,b=1'],
  ]);
  expect(rig.reported).toEqual(['command-failed: a bug']);
});

test('A2: a failing disk stops the state machine, even if a command catches the error', async () => {
  const rig = await Rig.of({
    careless: ({ state }) => {
      try {
        return state.get('a');
      } catch {
        return 'fine';
      }
    },
  });
  vi.spyOn(rig.database, 'getSync').mockImplementation(() => {
    throw new Error('disk gone');
  });
  await expect(rig.run(['careless'])).rejects.toThrow('disk gone');
  await expect(rig.run(['careless'])).rejects.toThrow('already failed');
});

test('C1: readers change nothing, whatever the state machine does, and unknown clients run nothing', async () => {
  const rig = await Rig.of({
    get: ({ state }) => text(state.get('a')),
    set: ({ state }) => {
      try {
        state.put('a', '1');
      } catch {
        return 'fine';
      }
      return 'written';
    },
  });
  expect(await rig.run(['get', 'set', 'get'], 'reader')).toEqual(['', 'forbidden', '']);
  expect(await rig.run(['get'], 'none')).toEqual(['forbidden']);
  expect(await rig.run(['set', 'get'])).toEqual(['written', '1']);
});

test('A3: a command may make a limited number of steps, even if it catches errors, and an entry begins no command without the budget for them', async () => {
  const most = limits.commandStepsMax;
  const rig = await Rig.of({
    get: ({ state }, count) => {
      for (let i = 0; i < Number(count); i++) state.get('a');
    },
    greedy: ({ state }) => {
      for (let i = 0; ; i++)
        try {
          state.get('a');
        } catch {
          if (i > 2 * most) return 'fine';
        }
    },
    write: ({ state }, count) => state.put('a', new Uint8Array(Number(count))),
    big: ({ state }) => {
      for (let i = 0; i < 5; i++) state.put('a', new Uint8Array(1_000_000));
    },
  });
  const fitting = limits.entryReadsMax / most;
  expect(await rig.run([`get ${most}`, `get ${most + 1}`, 'greedy'])).toEqual([
    ...['', 'too-many-operations', 'too-many-operations'],
  ]);
  expect(rig.reported).toEqual(
    Array(2).fill(
      'command-failed: a command took more than 4096 steps, or read 400 MiB: split it into smaller commands',
    ),
  );
  const heavy = Array.from({ length: fitting + 2 }, () => `get ${most}`);
  const results = (await rig.run(heavy)) ?? [];
  expect(results.slice(0, fitting).join('')).toBe('');
  expect(results.slice(fitting)).toEqual(['busy', 'busy']);
  expect(await rig.run(['write 1000000', 'write 1048577', 'big'])).toEqual([
    ...['', 'command-failed', 'too-many-operations'],
  ]);
});

test('A3: the rows of a scan count as steps, too', async () => {
  const rig = await Rig.of({
    fill: ({ state }, from) => {
      for (let i = 0; i < 3_000; i++) state.put(`${from}${i}`, '');
    },
    count: async ({ state }) => {
      let rows = 0;
      try {
        for await (const _ of state.scan('')) rows++;
      } catch {
        return 'fine';
      }
      return `${rows}`;
    },
  });
  expect(await rig.run(['fill a', 'count'])).toEqual(['', '3000']);
  expect(await rig.run(['fill b', 'count'])).toEqual(['', 'too-many-operations']);
});

test('A3: a too large answer is an error, and its command is undone', async () => {
  const rig = await Rig.of({
    large: ({ state }) => {
      state.put('a', '1');
      return new Uint8Array(limits.resultBytesMax);
    },
    all,
  });
  expect(await rig.run(['large', 'all'])).toEqual(['result-too-large', '']);
});

test('an invalid value or command is an error with a reason', async () => {
  const rig = await Rig.of({
    number: () => 5,
    key: ({ state }) => state.put(7 as never, ''),
    half: ({ state }) => state.put('\ud800', ''),
    long: ({ state }) => state.get(new Uint8Array(limits.keyBytesMax + 1)),
  });
  expect(new Set(await rig.run(['number', 'key', 'half', 'long']))).toEqual(
    new Set(['command-failed']),
  );
  expect(rig.reported).toEqual([
    'command-failed: an answer must be a string or a Uint8Array, not number',
    'command-failed: a key must be a string or a Uint8Array, not number',
    'command-failed: a key has an unpaired surrogate',
    `command-failed: a key of ${limits.keyBytesMax + 1} bytes, where ${limits.keyBytesMax} are allowed`,
  ]);
  const [outcome] = await applyNext(
    rig.machine,
    request({ first: 99n, acknowledged: 98n, raw: [Uint8Array.of(2, 0, 1, 97), new Uint8Array()] }),
  );
  expect(outcome?.results?.map(shown)).toEqual(['invalid-command', 'invalid-command']);
});

test('a state machine cannot change the state by changing bytes that it has passed or received', async () => {
  const rig = await Rig.of({
    set: ({ state }) => {
      const value = utf8('old');
      state.put('a', value);
      value.fill(0);
    },
    spoil: async ({ state }) => {
      state.get('a')?.fill(0);
      for await (const row of state.scan('')) for (const bytes of row) bytes.fill(0);
    },
    all,
  });
  expect(await rig.run(['set', 'spoil', 'all'])).toEqual(['', '', 'a=old']);
});

test('a command that keeps running after its answer has no effect, and is reported', async () => {
  let late: Promise<unknown> = Promise.resolve();
  const rig = await Rig.of({
    slow: ({ state }) => {
      late = (async () => {
        const rows = state.scan('');
        await new Promise(setImmediate);
        state.put('late', '1');
        for await (const _ of rows) state.put('later', '1');
        return state.get('a');
      })();
    },
    all,
  });
  await rig.run(['slow']);
  expect(await late).toBeNull();
  expect(await rig.run(['all'])).toEqual(['']);
  expect(rig.reported[0]).toContain('late-access: test used its state after it returned');
});

test('a query sees one state, however long it takes, on a node or in the log, and writes nothing', async () => {
  let goOn: () => void = () => undefined;
  const rig = await Rig.of({ set: ({ state }, to) => state.put('a', to) }, async (query, state) => {
    if (text(query) === 'wait') await new Promise<void>((resolve) => (goOn = resolve));
    if (text(query) === 'write') (state as Context['state']).put('a', 'lost');
    if (text(query) === 'unknown') throw new Rejected('unknown', text(query));
    return `${text(state.get('a'))} ${await all({ state: state as Context['state'] })}`;
  });
  await rig.run(['set 1']);
  const slow = rig.ask('wait');
  await rig.run(['set 2']);
  goOn();
  expect(await slow).toBe('1 a=1');
  expect(await rig.ask('now')).toBe('2 a=2');
  expect(await rig.ask('unknown')).toBe('rejected unknown unknown');
  expect(await rig.ask('now', 'none')).toBe('forbidden');
  expect(await rig.run(['now', 'write', 'now'], 'writer', 'query')).toEqual([
    ...['2 a=2', 'forbidden', '2 a=2'],
  ]);
  expect(rig.reported).toEqual(['command-failed: a query only reads: write in apply']);
  const mute = await Rig.of({});
  expect(await mute.ask('now')).toBe('invalid-query');
  expect(await mute.run(['now'], 'writer', 'query')).toEqual(['invalid-query']);
});

test('A2: a rejection with any message fails only its command', async () => {
  const messages = [undefined, null, 7, ['a'], Symbol('a'), { length: -1 }, 'a'.repeat(5_000_000)];
  const rig = await Rig.of({
    reject: (_, at) => {
      throw Object.assign(new Rejected('no'), { message: messages[Number(at)] });
    },
  });
  expect(await rig.run(messages.map((_, at) => `reject ${at}`))).toEqual([
    ...Array<string>(6).fill('rejected no '),
    'result-too-large',
  ]);
});

test('A2: a stack overflow in the database undoes its command, even if the state machine catches it', async () => {
  const recurse = (): number => recurse() + 1;
  const rig: Rig = await Rig.of({
    all,
    deep: ({ state }) => {
      state.put('a', '1');
      vi.spyOn(rig.database, 'getSync').mockImplementationOnce(recurse as never);
      expect(() => state.get('b')).toThrow(RangeError);
    },
  });
  expect(await rig.run(['deep', 'all'])).toEqual(['command-failed', '']);
  expect(rig.reported).toEqual([expect.stringContaining('the stack overflowed')]);
});

test('A2: a stream that ends a scan early only ends that scan', async () => {
  const rig = await Rig.of({
    fill: ({ state }) => {
      for (let at = 100; at < 200; at++) state.put(`${at}`, 'v');
    },
    take: async (context) => {
      const first = await Readable.from(context.state.scan('')).take(3).toArray();
      return `${first.length} of ${(await all(context)).split(',').length}`;
    },
  });
  expect(await rig.run(['fill', 'take'])).toEqual(['', '3 of 100']);
});

test.for<[string, (state: Context['state'], detached: Uint8Array) => unknown]>([
  ['the key of a get', (state, detached) => state.get(detached)],
  ['the key of a put', (state, detached) => state.put(detached, 'v')],
  ['a value', (state, detached) => state.put('b', detached)],
  ['the key of a delete', (state, detached) => state.delete(detached)],
  ['the start of a scan', (state, detached) => state.scan(detached)],
  ['an answer', (_, detached) => detached],
])('A2: a detached array as %s fails only its command', async ([, use]) => {
  const detached = new Uint8Array(8);
  structuredClone(detached.buffer, { transfer: [detached.buffer] });
  const misuse = ({ state }: Context): unknown => {
    state.put('a', '1');
    return use(state, detached);
  };
  const rig = await Rig.of({ all, misuse });
  expect(await rig.run(['misuse', 'all'])).toEqual(['command-failed', '']);
});

test.for(['getSync', 'iterator'] as const)(
  "A2: an error of the database's %s stops the node, even if the state machine catches it",
  async (method) => {
    const error = new Error('IO error');
    const rig: Rig = await Rig.of({
      read: async (context) => {
        vi.spyOn(rig.database, method).mockImplementationOnce(() => {
          throw error;
        });
        await Promise.resolve()
          .then((): unknown => (method === 'getSync' ? context.state.get('a') : all(context)))
          .catch(() => undefined);
      },
    });
    await expect(rig.run(['read'])).rejects.toBe(error);
  },
);

test.for<[string, (state: Context['state']) => unknown]>([
  ['get', (state) => state.get('a')],
  ['put', (state) => state.put('a', '2')],
  ['scan', (state) => state.scan('a')],
])(
  'A2: a failed allocation in %s stops the node, because the others would succeed',
  async ([, use]) => {
    const error = new RangeError('Array buffer allocation failed');
    const failing = new Proxy(Uint8Array, {
      construct: (real, args: unknown[]) => {
        if (ArrayBuffer.isView(args[0])) throw error;
        return Reflect.construct(real, args) as object;
      },
    });
    const rig = await Rig.of({
      set: ({ state }) => state.put('a', '1'),
      use: ({ state }) => {
        vi.stubGlobal('Uint8Array', failing);
        try {
          use(state);
        } catch {
          // The state machine goes on.
        }
        vi.unstubAllGlobals();
      },
    });
    await expect(rig.run(['set', 'use'])).rejects.toBe(error);
  },
);

/** Lets the next allocation of `length` bytes fail. */
function failAllocation(length: number): void {
  const construct = (real: typeof Uint8Array, args: unknown[]): object => {
    if ((ArrayBuffer.isView(args[0]) ? args[0].byteLength : args[0]) !== length)
      return Reflect.construct(real, args) as object;
    vi.unstubAllGlobals();
    throw new RangeError('Array buffer allocation failed');
  };
  vi.stubGlobal('Uint8Array', new Proxy(Uint8Array, { construct }));
  // Node's encoder allocates in native code, and has an error of its own.
  const encode = vi.spyOn(TextEncoder.prototype, 'encode').mockImplementation((given = '') => {
    if (given.length !== length) return Buffer.from(given);
    encode.mockRestore();
    throw Object.assign(new Error('Memory allocation failed'), {
      code: 'ERR_MEMORY_ALLOCATION_FAILED',
    });
  });
  onTestFinished(() => {
    vi.unstubAllGlobals();
    encode.mockRestore();
  });
}

type Use = (state: Context['state'], text: string) => unknown;

test.for<[string, Use]>([
  ['a value', (state, given) => state.put('a', given)],
  ['the key of a put', (state, given) => state.put(given, '')],
  ['the key of a get', (state, given) => state.get(given)],
  ['the key of a deletion', (state, given) => state.delete(given)],
  ['a prefix', (state, given) => void state.list(given)],
  ['the end of a scan', (state, given) => void state.scan('a', given)],
  ['a text as the answer', (_, given) => given],
  ['bytes as the answer', (_, given) => Buffer.from(given)],
  ['an awaited answer', (_, given) => Promise.resolve(given)],
])('A2: a failed allocation for %s stops the node', async ([, use]) => {
  const rig = await Rig.of({ use: ({ state }) => use(state, 'x'.repeat(3_333)) });
  failAllocation(3_333);
  await expect(rig.run(['use'])).rejects.toThrow('allocation failed');
});

test.for<[string, Use, string]>([
  ['a value', (state, given) => state.put('a', given), 'command-failed'],
  ['a key', (state, given) => state.get(given), 'command-failed'],
  ['a text as the answer', (_, given) => given, 'result-too-large'],
  ['bytes as the answer', (_, given) => Buffer.from(given), 'result-too-large'],
  ['invalid text as the answer', (_, given) => `${given.slice(1)}\uD800`, 'command-failed'],
])('A2: %s beyond its limit has one result, even without memory', async ([, use, code]) => {
  const rig = await Rig.of({ use: ({ state }) => use(state, 'x'.repeat(2_000_000)) });
  expect(await rig.run(['use'])).toEqual([code]);
  failAllocation(2_000_000);
  expect(await rig.run(['use'])).toEqual([code]);
});

test('A1: a name that the state machine assigns to its client is serialized', async () => {
  const rig = await Rig.of({
    keys: ({ client }) => Object.keys(client).join(),
    assign: ({ client }) => Object.values(Object.assign(client, { name: 'Ada' })).at(-1),
  });
  expect(await rig.run(['keys', 'assign', 'keys'])).toEqual(['id,role', 'Ada', 'id,role']);
});

test('a state machine may reuse the arrays of its scans and answers', async () => {
  const shared = utf8('a');
  const list = async ({ state }: Context): Promise<Uint8Array | void> => {
    state.put('a', '1');
    const rows = state.list(shared);
    shared.set(utf8('b'));
    for await (const [, value] of rows) return value;
  };
  const rig = await Rig.of({ list }, (query) => shared.fill(query[0]!));
  expect(await rig.run(['list'])).toEqual(['1']);
  expect(await Promise.all([rig.ask('x'), rig.ask('y')])).toEqual(['x', 'y']);
});

test('A2: endless recursion in a raw state machine fails only its command', async () => {
  const apply = (key: Uint8Array, context: RawQueryContext): Uint8Array =>
    context.state.get(key) ?? apply(key, context);
  const rig = new Rig();
  rig.machine = await open(rig.database, { raw: true, name: 'raw', apply, query: apply });
  expect(await rig.run(['a'])).toEqual(['command-failed']);
});
