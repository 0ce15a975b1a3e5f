/**
 * A limit of the fault model, and the operator's way out. The censor n1 commits one old large request again and again with
 * n2 and n3. In other terms it is silent, so their quorum needs n4, which is behind a narrow link.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import type { CoreInput, InspectableCore } from '../../../src/consensus/core.ts';
import { chainHasher, positionOf } from '../../../src/consensus/model/entry.ts';
import type { AppendEntriesSequence, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { batchOf, createNextEntry } from '../../../src/consensus/requests.ts';
import { storeEntries } from '../../../src/consensus/tangaroa/accept.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { DEFAULT_SNAPSHOT_SIZES } from '../../../src/replica/snapshots/ports.ts';
import { NarrowLink } from '../../../scripts/sim/simulator/catch-up/narrow-link.ts';
import { FREQUENT_SNAPSHOTS } from '../faultless-cluster.ts';
import { LaggingCluster } from './lagging-cluster.ts';

type Core = InspectableCore<PeerMessage, TangaroaState>;

/** How many entries of 1 MB the censor stays ahead of n4. */
const LEAD = 20;
const CENSORED_MS = 120_000;

function pad(s: TangaroaState, request: ClientRequest): void {
  const { role, deps, epoch, term } = s;
  if (role.type !== 'leader') return;
  const [kind, previous] = ['append-entries', positionOf(role.tip)] as const;
  const naming = chainHasher(deps.digest);
  const entry = createNextEntry(s, role.tip, batchOf([request]), { ...deps, naming });
  const sequence = (role.sequence + 1) as AppendEntriesSequence;
  Object.assign(role, { tip: entry, sequence });
  const signed = deps.sign({ kind, epoch, term, previous, head: positionOf(entry), sequence });
  const message = { kind, signed, entries: [entry], commit: null };
  for (const to of ['n2', 'n3'] as NodeId[])
    s.effects.push({ type: 'send', to, message, after: null });
  storeEntries(s, [entry], entry.header.index);
  s.leader.statement = signed;
}

function isIgnored({ role }: TangaroaState, input: CoreInput): boolean {
  if (input.type !== 'received') return input.type === 'requested' || input.type === 'checkpoint';
  const { kind } = input.message;
  return kind === 'append-entries-response'
    ? role.type !== 'leader'
    : !['suspect', 'vote'].includes(kind);
}

test('writes resume once the operator has cut off a censor that pads the log', async () => {
  const snapshots = { ...FREQUENT_SNAPSHOTS, sizes: DEFAULT_SNAPSHOT_SIZES };
  const cluster = new LaggingCluster('a snapshot', undefined, { snapshots });
  const { world, client, victim } = cluster;
  await cluster.run(1_000);
  const censor = world.nodes[0]!.core!.core as Core;
  const { state } = censor;
  const step = censor.step.bind(censor);
  const requests: ClientRequest[] = [];
  censor.step = (input) => {
    if (input.type === 'requested') requests.push(input.request);
    return step(input);
  };
  void client.put('large', new Uint8Array(1_000_000));
  await cluster.run(2_000);
  await cluster.write(10);
  const link = { linkBytesPerMs: 250, distanceMs: 10, isFair: true };
  world.network.shaper = new NarrowLink(world, victim.id, link);
  let ticks = 0;
  censor.step = (input) => {
    if (isIgnored(state, input)) return [];
    const isDue = input.type === 'tick' && state.role.type === 'leader' && ticks++ % 4 === 0;
    if (isDue && state.chain.head.index < victim.status.applied + LEAD) pad(state, requests[0]!);
    return step(input);
  };

  let isDone = false;
  void client.put('key', 'value', { timeoutMs: 3_600_000 }).then(() => (isDone = true));
  await cluster.run(CENSORED_MS, () => isDone);
  expect(isDone).toBe(false);
  world.network.partition(new Set(world.nodeIds.flatMap((id) => [`n1>${id}`, `${id}>n1`])));
  await cluster.run(600_000, () => isDone);
  expect(isDone).toBe(true);
});
