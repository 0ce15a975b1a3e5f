/** One liar changes nothing for a client: each call has the true result, or fails with a true error and outcome. */
import { isDeepStrictEqual } from 'node:util';
import { utf8 } from '../../../src/base/bytes.ts';
import type { Random } from '../../../src/base/random.ts';
import type { OwnBytes, ReadableGet, ReceiptOptions } from '../../../src/client/api.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import type { FuzzVerdict } from '../target.ts';
import { check, LyingCluster } from './lying-cluster.ts';

const CALLS = 16;

interface Call {
  readonly cluster: LyingCluster;
  readonly key: string;
  /** The key's true state before the call. */
  readonly before: ReadableGet;
  readonly options: ReceiptOptions;
}

function checkFields<T extends object>(answer: T, truth: Partial<T>): void {
  const shared = Object.entries(truth).filter(([name]) => name in answer);
  const isTrue = shared.every(([name, value]) =>
    isDeepStrictEqual(Reflect.get(answer, name), value),
  );
  check(isTrue, 'a false result', { answer, truth });
}

/** `written` is the key's value after the write; undefined if the state machine must refuse it. */
async function checkWrite(
  { cluster, key, before }: Call,
  write: Promise<object>,
  written: ReadableGet['value'] | undefined,
): Promise<void> {
  const ended = await write.catch((error: unknown) => {
    const isRefused =
      written === undefined && error instanceof TangaroaError && error.code === 'wrong-type';
    check(isRefused || cluster.isOutage(error), 'a false error', error);
    return error as TangaroaError;
  });
  cluster.endFaults();
  // C6: after this read, an abandoned write can no longer take effect.
  await cluster.victim.get(key);
  const { value, revision } = await cluster.witness.get(key);
  const [isApplied, isUnchanged] = [
    isDeepStrictEqual(value, written),
    revision === before.revision,
  ];
  const isTrue = {
    applied: isApplied,
    'not-applied': isUnchanged,
    unknown: isApplied || isUnchanged,
  };
  const { outcome, answer } =
    ended instanceof TangaroaError ? ended : ({ outcome: 'applied', answer: ended } as const);
  check(isTrue[outcome], 'a false outcome', { ended, before, value });
  const existed = before.value !== null;
  checkFields<object>(answer ?? {}, { value, revision, existed, succeeded: existed });
}

function newValue({ cluster }: Call): OwnBytes {
  return utf8(String(cluster.random.u32())).slice();
}

const CHECKED_CALLS: Readonly<Record<string, (call: Call) => Promise<void>>> = {
  put: (call) => {
    const value = newValue(call);
    return checkWrite(call, call.cluster.victim.put(call.key, value, call.options), value);
  },
  delete: (call) => checkWrite(call, call.cluster.victim.delete(call.key, call.options), null),
  increment: (call) => {
    const count = call.before.value ?? 0n;
    const write = call.cluster.victim.increment(call.key, 1n, call.options);
    return checkWrite(call, write, typeof count === 'bigint' ? count + 1n : undefined);
  },
  transaction: (call) => {
    const put = { type: 'put', key: call.key, value: newValue(call) } as const;
    const transaction = { if: [{ key: call.key, exists: true }], then: [put], else: [put] };
    return checkWrite(call, call.cluster.victim.transaction(transaction, call.options), put.value);
  },
  get: async (call) => {
    const { cluster, key, options } = call;
    const value = newValue(call);
    // A lagging node lacks this write, and so confirms a stale answer.
    const { revision } = await cluster.witness.put(key, value);
    checkFields(await cluster.victim.get(key, options), { value, revision });
  },
  scan: async ({ cluster, options }) => {
    const { items, next } = await cluster.witness.scanPage({}, { limit: 2 });
    checkFields(await cluster.victim.scanPage({}, { ...options, limit: 2 }), { items, next });
  },
  watch: async (call) => {
    const { cluster, key, before, options } = call;
    let { value, revision } = before;
    for await (const answer of cluster.victim.watch(key, { timeoutMs: options.timeoutMs })) {
      checkFields(answer, { value, revision });
      if (revision !== before.revision) return;
      value = newValue(call);
      ({ revision } = await cluster.witness.put(key, value));
    }
  },
  evidence: async ({ cluster }) => {
    const { proven, unproven, nodes } = await cluster.victim.evidence({ timeoutMs: 300 });
    check(proven.length === 0, 'false evidence', proven);
    check(
      unproven.every(({ node }) => node === cluster.liarId),
      'an honest node is blamed',
      unproven,
    );
    // A program must be able to print the reports.
    JSON.stringify(nodes);
  },
  configuration: async ({ cluster, options: { timeoutMs } }) =>
    checkFields(await cluster.victim.configuration({ timeoutMs }), cluster.witness.known),
  // Nobody vouches for these answers, so they only have to end, with a result or a documented error.
  'one node': async ({ cluster: { victim, liarId: node, genesis }, key }) => {
    const options = { timeoutMs: 300 };
    const calls = await Promise.allSettled([
      victim.get(key, { ...options, consistency: 'local', node }),
      victim.snapshots.about(node, genesis.entry.header.index, options),
      victim.nextKey(node, options),
    ]);
    for (const call of calls)
      if (call.status === 'rejected' && !(call.reason instanceof TangaroaError)) throw call.reason;
  },
};

export async function lieToClient(random: Random): Promise<FuzzVerdict> {
  const cluster = new LyingCluster(random, keyValueMachine);
  // A client that has asked for a receipt gets no more early replies (R2).
  const wantsReceipts = random.chance(1, 4);
  const makeCall = async (): Promise<void> => {
    const options = {
      timeoutMs: cluster.beginFaults(),
      receipt: wantsReceipts && random.chance(1, 2),
    };
    const key = random.pick(['a', 'b', 'c']);
    const before = await cluster.witness.get(key);
    try {
      await random.pick(Object.values(CHECKED_CALLS))({ cluster, key, before, options });
    } catch (error) {
      if (!cluster.isOutage(error)) throw error;
    }
  };
  for (let left = CALLS; left > 0; left--) await cluster.complete(makeCall());
  return cluster.verdict;
}
