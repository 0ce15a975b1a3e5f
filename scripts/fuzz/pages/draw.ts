/** Draws requests for a few keys, and the writes of other servers. */
import { TangaroaError } from '../../../src/client/errors.ts';
import type { Random } from '../../../src/base/random.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import { decodeEtcdAnswer, encodeEtcdQuery } from '../../../src/etcd/machine/query.ts';
import { NO_LEASE, type KeySelector } from '../../../src/etcd/machine/write.ts';
import { put, range, singleKey, txn } from '../../lib/fixtures/etcd-machine.ts';
import type { EtcdModelOperation, EtcdModelTxn } from '../../sim/simulator/checkers/etcd-model.ts';
import { check } from '../answers/lying-cluster.ts';
import { decoded, type ModelCluster } from './cluster.ts';

export const KEYS: readonly string[] = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];

export const drawLease = (random: Random): bigint => BigInt(random.between(1, 3));
const drawValue = (random: Random): string => String(random.below(10_000));

export function drawKeys(random: Random): KeySelector {
  if (random.chance(1, 3)) return singleKey(random.pick(KEYS));
  return range(random.pick(['a', 'a', 'b', 'c']), random.pick(['d', 'g', 'z', null]));
}

export function drawRecentRevision({ world, model }: ModelCluster): number {
  return Math.max(1, model.revision - world.random.below(world.random.pick([3, 10, 25])));
}

export function drawTransaction(
  cluster: ModelCluster,
  isReadOnly: boolean,
  isNested = false,
): EtcdModelTxn {
  const { random } = cluster.world;
  const operation = (): EtcdModelOperation => {
    const keys = drawKeys(random);
    if (isReadOnly || random.chance(1, 3)) return { type: 'range', keys, limit: random.below(3) };
    if (random.chance(1, 4)) return { type: 'delete', keys, isCurious: true };
    return { ...put(random.pick(KEYS), drawValue(random)), isCurious: true } as EtcdModelOperation;
  };
  const [then, otherwise] = [3, 2].map((most) =>
    Array.from({ length: random.between(1, most) }, operation),
  ) as [EtcdModelOperation[], EtcdModelOperation[]];
  if (!isNested && random.chance(1, 4)) then.push(drawTransaction(cluster, isReadOnly, true));
  // This value makes the transaction longer than one piece.
  if (!isNested && !isReadOnly && random.chance(2, 3))
    then.push(put('h', drawValue(random).padEnd(250, '.')));
  const number = BigInt(drawRecentRevision(cluster));
  const compare = {
    target: 'modified',
    keys: drawKeys(random),
    relation: 'greater',
    number,
  } as const;
  return { type: 'transaction', compares: [compare], then, else: otherwise };
}

function drawWrite({ world: { random }, model }: ModelCluster): EtcdCommand {
  const lease = drawLease(random);
  const key = random.pick(KEYS);
  const some = KEYS.filter(() => random.chance(1, 2));
  const attached = model.leases.has(lease) ? lease : NO_LEASE;
  if (random.chance(1, 2)) return txn(some.map((name) => put(name, drawValue(random), attached)));
  const one = put(key, drawValue(random));
  const rest = { type: 'delete', keys: range(key, null) } as const;
  return random.pick<EtcdCommand>([
    txn([one]),
    txn([{ type: 'delete', keys: singleKey(key) }]),
    // W2: these write a key twice in one revision.
    txn(random.chance(1, 2) ? [one, rest] : [rest, one]),
    { type: 'grant', lease, ttl: 60 },
    random.chance(1, 2) ? { type: 'grant', lease, ttl: 60 } : { type: 'end', lease, renewed: null },
  ]);
}

/** Orders a write, a compaction or a sweep, as another server would. */
export async function writeElsewhere(cluster: ModelCluster, compactsOneIn: number): Promise<void> {
  const { world, head } = cluster;
  const { result } = await head.answer(encodeEtcdQuery({ type: 'state' }));
  check(result.type === 'answer', 'a node refuses to show its revision', result);
  const { swept, compacted } = decoded(decodeEtcdAnswer(result.bytes));
  let command = drawWrite(cluster);
  if (swept < compacted && world.oneIn(2)) command = { type: 'sweep', from: swept };
  if (world.oneIn(compactsOneIn))
    command = { type: 'compact', revision: drawRecentRevision(cluster) };
  await cluster.order('command', encodeEtcdCommand(command)).catch((error: unknown) => {
    if (!(error instanceof TangaroaError && error.code === 'rejected')) throw error;
  });
}
