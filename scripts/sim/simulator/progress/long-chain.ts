/**
 * E5, F3: the traitors lead first, leave a long uncommitted chain behind, and stop. One honest voter has prepared that
 * chain, so every election needs it. The next candidate lacks it, and needs many terms to fetch it over a narrow link.
 */
import { assert } from '../../../../src/base/assert.ts';
import type { TangaroaClient } from '../../../../src/client/client.ts';
import { headerKindOf, positionOf } from '../../../../src/consensus/model/entry.ts';
import type { AppendEntriesSequence, LogIndex } from '../../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../../src/consensus/model/message.ts';
import { NO_POSITION, type Position } from '../../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../../src/consensus/model/request.ts';
import type { TangaroaState } from '../../../../src/consensus/tangaroa/state.ts';
import { decodeClientMessage } from '../../../../src/wire/client.ts';
import { encodeEntryContent } from '../../../../src/wire/payload.ts';
import { encodePeerMessage } from '../../../../src/wire/peer.ts';
import { makeEntry } from '../../../lib/protocol/make-entry.ts';
import { NarrowLink } from '../catch-up/narrow-link.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node/node.ts';

/** The chain repeats one large request, and takes four fetches. */
const CHAIN = { entries: 32, valueBytes: 125_000, everyMs: 4 };
const LINK = { linkBytesPerMs: 2_000, distanceMs: 10, isFair: true };
const TRANSFER_MS = (CHAIN.entries * CHAIN.valueBytes) / LINK.linkBytesPerMs;
/** The fault model: "Writes wait until that voter has caught up", which with four voters can take eight times as long as the transfer. */
const BOUND_MS = 8 * TRANSFER_MS;
/** A node that has just started holds back its Responses (B6). */
const START_MS = 1_500;
const SETTLE_MS = 200;

/** All nodes must have started. Leaves the traitors stopped. */
export async function outlastLongChain(world: SimCluster, client: TangaroaClient): Promise<void> {
  await world.run(START_MS);
  const request = await makeLargeRequest(world, client);
  const [lagging, ...others] = world.honestNodes.filter(({ up }) => up) as [SimNode, ...SimNode[]];
  const traitors = world.nodes.filter(({ isHonest }) => !isHonest);
  world.network.shaper = new NarrowLink(world, lagging.id, LINK);
  for (const traitor of traitors) traitor.pause();
  const tip = await proposeChain(world, traitors[0] as SimNode, others, request);
  const preparing = others.at(-1) as SimNode;
  for (const traitor of traitors) {
    const { deps, epoch, term } = stateOf(traitor);
    const kind = 'append-entries-response';
    const signed = deps.sign({ kind, epoch, term, accepted: tip, prepared: NO_POSITION });
    send(world, traitor, [preparing], { kind, signed });
  }
  await world.run(world.scheduler.nowMs + SETTLE_MS);
  assert(preparing.poll()?.core.prepared.hash === tip.hash, 'one voter has prepared the chain');
  for (const traitor of traitors) traitor.crash(world.random);
  await putWithin(world, client, 1, makeTransferCheck(lagging));
  world.network.shaper = null;
}

/** Returns a function that throws if the voter has dropped a part of the chain, which it would have to fetch again. */
function makeTransferCheck(voter: SimNode): () => void {
  const { chain, term } = stateOf(voter);
  const { index } = chain.committed;
  let held = 0;
  return () => {
    const before = held;
    held = chain.committed.index - index + chain.countHeld(({ header }) => header.term === term);
    if (held >= before) return;
    const text = `${voter.id} has dropped ${before - held} fetched entries that every election needs`;
    throw new InvariantViolation('timely writes', text);
  };
}

async function putWithin(
  world: SimCluster,
  client: TangaroaClient,
  bytes: number,
  check?: () => void,
): Promise<void> {
  let isDone = false;
  const put = client.put('chain', new Uint8Array(bytes), { timeoutMs: 2 * BOUND_MS });
  void put.then(() => (isDone = true));
  await world.run(world.scheduler.nowMs + BOUND_MS, () => {
    check?.();
    return isDone;
  });
  if (isDone) return;
  const text = `a write has waited for ${BOUND_MS} ms, although the lagging voter's transfer takes ${TRANSFER_MS} ms`;
  throw new InvariantViolation('timely writes', text);
}

async function makeLargeRequest(world: SimCluster, client: TangaroaClient): Promise<ClientRequest> {
  const { network, nodeIds, context } = world;
  const requests: ClientRequest[] = [];
  network.watch = ({ from, frame }) => {
    if (frame.length < CHAIN.valueBytes || nodeIds.some((id) => id === from)) return;
    const decoded = decodeClientMessage(frame, context);
    if (decoded.ok && decoded.value.kind === 'client-request') requests.push(decoded.value.request);
  };
  await putWithin(world, client, CHAIN.valueBytes);
  network.watch = null;
  await world.run(world.scheduler.nowMs + SETTLE_MS);
  return requests[0] as ClientRequest;
}

/** Returns the position of the last entry. */
async function proposeChain(
  world: SimCluster,
  leader: SimNode,
  voters: readonly SimNode[],
  request: ClientRequest,
): Promise<Position> {
  const { role, deps, epoch, term } = stateOf(leader);
  assert(role.type === 'leader', 'a traitor leads first');
  const content = { kind: 'batch', isMetered: true, requests: [request] } as const;
  const payload = encodeEntryContent(content);
  let tip = positionOf(role.tip);
  for (let count = 1; count <= CHAIN.entries; count++) {
    const previous = tip;
    const [index, { timestamp }] = [(previous.index + 1) as LogIndex, role.tip.header];
    const fields = {
      index,
      epoch,
      term,
      parent: previous.hash,
      kind: headerKindOf(content),
      timestamp,
    };
    const entry = makeEntry(fields, payload, content, deps.digest);
    tip = positionOf(entry);
    const [kind, sequence] = [
      'append-entries',
      (role.sequence + count) as AppendEntriesSequence,
    ] as const;
    const signed = deps.sign({ kind, epoch, term, previous, head: tip, sequence });
    send(world, leader, voters, { kind, signed, entries: [entry], commit: null });
    await world.run(world.scheduler.nowMs + CHAIN.everyMs);
  }
  return tip;
}

function stateOf({ core }: SimNode): TangaroaState {
  assert(core?.protocol === 'tangaroa', 'the node runs Tangaroa');
  return core.core.state;
}

function send(
  { network }: SimCluster,
  from: SimNode,
  receivers: readonly SimNode[],
  message: PeerMessage,
): void {
  const frame = encodePeerMessage(message);
  for (const { id } of receivers) network.send(from.address, id, frame);
}
