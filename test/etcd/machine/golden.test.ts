/** Tests the results that nodes of two versions must share during a rolling upgrade. */
import { createHash } from 'node:crypto';
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import type {
  EtcdOperation,
  EtcdFormatVersion,
} from '../../../src/etcd/machine/transaction-layout.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import type { EtcdQuery } from '../../../src/etcd/machine/query.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { traceDrawnLog } from './drawn-log.ts';

const KEYS = ['a', 'ab', 'b', 'c', 'd'];
const LEASES = [0n, 0n, 1n, 2n, -3n];

function operation(random: Random, depth: number): EtcdOperation {
  const key = random.pick(KEYS);
  const lease = random.pick(LEASES);
  switch (random.below(6)) {
    case 0:
      return { type: 'delete', keys: random.chance(1, 2) ? singleKey(key) : range(key, 'c') };
    case 1:
      return put(key, null, lease);
    case 2:
      return depth > 0 ? txn([operation(random, depth - 1)]) : put(key, 'deep', null);
    default:
      return put(key, 'v'.repeat(random.below(40)), lease);
  }
}

function command(random: Random, index: number): EtcdCommand {
  const lease = random.pick(LEASES.slice(2));
  switch (random.below(12)) {
    case 0:
      return { type: 'delete-some', keys: range(random.pick(KEYS), null) };
    case 1:
      return { type: 'grant', lease, ttl: 60 };
    case 2:
      return { type: 'renew', lease };
    case 3:
      return { type: 'end', lease, renewed: random.chance(1, 2) ? null : index };
    case 4:
      return { type: 'compact', revision: 1 + random.below(index) };
    case 5:
      return { type: 'sweep', from: 0 };
    default: {
      const operations = Array.from({ length: 1 + random.below(3) }, () => operation(random, 2));
      const number = BigInt(random.below(3));
      const compare = {
        target: 'version',
        keys: singleKey('a'),
        relation: 'less',
        number,
      } as const;
      return txn(operations, random.chance(1, 2) ? [compare] : [], [put('b', 'else')]);
    }
  }
}

function question(random: Random, revision: number): EtcdQuery {
  const at = { revision: random.below(revision + 1), place: random.below(2) };
  switch (random.below(6)) {
    case 0:
      return { type: 'history', from: at };
    case 1:
      return { type: 'writes', ids: [at, { ...at, place: 0 }] };
    case 2:
      return { type: 'leases', from: 0n };
    case 3:
      return { type: 'lease', lease: random.pick(LEASES), from: null };
    default:
      return {
        type: 'range',
        keys: random.chance(1, 2) ? singleKey(random.pick(KEYS)) : range(random.pick(KEYS), null),
        at: random.chance(1, 2) ? null : at,
        limit: random.below(4),
        withValues: random.chance(1, 2),
        isCounting: random.chance(1, 2),
        resume: null,
      };
  }
}

/** Returns the digest of the state, which contains all results, and that of the answers to queries on the way there. */
async function play(edition: EtcdFormatVersion, seed: number): Promise<readonly [string, string]> {
  const random = new Random(seed);
  const etcd = await EtcdMachineFixture.openUnchecked(edition);
  // A9: earlier releases wrote only such entries.
  etcd.isMetered = false;
  const answers = createHash('sha256');
  for (let entry = 0; entry < 300; entry++) {
    const commands = Array.from({ length: 1 + random.below(4) }, () => command(random, etcd.index));
    await etcd.runAll(commands);
    answers.update(await etcd.askRaw(question(random, etcd.index)));
  }
  return [etcd.stateDigest, answers.digest('hex')];
}

/** With these commands, the first two format versions have the same results. */
const EVER = '3c726dc589acfe74bc640ee1f489cd86164f75b83583c599ccf0354a35329dda';

test.each<[EtcdFormatVersion, string]>([
  [1, EVER],
  [2, EVER],
  [3, 'd0dd2b26b2267a58195864e148608fe6a42eb5a98868e66339405b7e0b96fc7f'],
])(
  'W7: states and answers of format version %i have the same bytes as in earlier releases',
  async (edition, digest) => {
    const all = createHash('sha256');
    for (let seed = 1; seed <= 8; seed++) all.update((await play(edition, seed)).join(' '));
    expect(all.digest('hex')).toBe(digest);
  },
);

/** The builds of these releases have computed the digests. */
test.each<[EtcdFormatVersion, string, string]>([
  [1, '0.10.0', '358fde1ae635f227ae0244c3d6ba311021d8ae819b0afe92b4aa7e1a03181361'],
  [2, '0.10.0', 'fdf253df3ca50defae731a9d8da59323b629fd07654cab19ec1678dffde9377d'],
  [3, '0.10.0', 'f02f73a0eae2f87f643152600e1a6a75ab2bd9e20c56d4b4d4496c177d38fb04'],
  [4, '0.11.0', '3a97b8b8717414674797b397b93d6515f50e9fc44493c6d65d45f38a8dda51f7'],
])(
  'W7: in format version %i, commands have the results and use the budgets of %s',
  async (edition, _release, digest) => {
    const all = createHash('sha256');
    for (let seed = 1; seed <= 3; seed++)
      all.update((await traceDrawnLog(seed, etcdMachine(edition))).join());
    expect(all.digest('hex')).toBe(digest);
  },
);
