/**
 * Draws commands with nested transactions that put keys, and delete them again in overlapping ranges.
 * The digests of `golden.test.ts` depend on each draw.
 */
import type { Random } from '../../../src/base/random.ts';
import type { EtcdCommand } from '../../../src/etcd/machine/command.ts';
import type { RevisionCounters } from '../../../src/etcd/machine/query.ts';
import type {
  EtcdOperation,
  EtcdTransaction,
} from '../../../src/etcd/machine/transaction-layout.ts';
import {
  inPieces,
  put,
  range,
  singleKey,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const KEYS = ['1', 'a', 'b', 'c', 'd', 'é'].flatMap((key) => [key, `${key}\0`, `${key}0`]);
const LEASES = [1n, 2n, 3n, -1n];

export const times = <T>(length: number, make: (at: number) => T): T[] =>
  Array.from({ length }, (_, at) => make(at));

function drawPut(random: Random): EtcdOperation {
  const lease = random.chance(1, 2) ? 0n : random.chance(1, 8) ? random.pick(LEASES) : 1n;
  return put(random.pick(KEYS), random.chance(1, 30) ? null : 'v'.repeat(random.below(40)), lease);
}

function drawDeletion(random: Random): EtcdOperation {
  const [start, end] = [random.pick(KEYS), random.chance(1, 3) ? null : random.pick(KEYS)];
  return { type: 'delete', keys: random.chance(1, 4) ? singleKey(start) : range(start, end) };
}

function drawTransaction(random: Random, depth: number): EtcdTransaction {
  const branch = (): EtcdOperation[] =>
    times(random.below(4), () => {
      if (depth > 0 && random.chance(2, 3)) return drawTransaction(random, depth - 1);
      return random.chance(2, 3) ? drawPut(random) : drawDeletion(random);
    });
  const keys = singleKey(random.pick(KEYS));
  const compare = { target: 'version', keys, relation: 'equal', number: 0n } as const;
  return txn(branch(), [compare], branch());
}

function drawPutsAndDeletions(random: Random): EtcdTransaction {
  const part = (at: number): EtcdTransaction =>
    txn(times(random.below(5), () => (at % 2 === 0 ? drawPut : drawDeletion)(random)));
  return txn([txn(times(1 + random.below(4), part))]);
}

export function drawCommands(
  random: Random,
  { revision, swept }: RevisionCounters,
): readonly EtcdCommand[] {
  const lease = random.pick(LEASES);
  switch (random.below(14)) {
    case 0:
    case 1:
      return [1n, lease].map((id) => {
        return { type: 'grant', lease: id, ttl: 1, prefix: 'a'.repeat(random.pick([0, 1, 255])) };
      });
    case 2:
      return [{ type: 'end', lease, renewed: null }];
    case 3:
      return [{ type: 'delete-some', keys: range(random.pick(KEYS), null) }];
    case 4:
      return [{ type: 'compact', revision: revision - random.below(2) }];
    case 5:
    case 6:
      return times(1 + random.below(3), () => ({ type: 'sweep', from: swept }));
    case 7: {
      const { pieces, assemble } = inPieces(drawPutsAndDeletions(random));
      return [...pieces, assemble, assemble];
    }
    case 8:
    case 9:
      return [drawTransaction(random, 2)];
    default:
      return [drawPutsAndDeletions(random)];
  }
}
