/** L2: a whole node throttles floods in each of its states, and leaves honest peers and busy clients alone. */
import { Point } from '@noble/ed25519';
import { describe, expect, test, vi } from 'vitest';
import {
  ADMINISTRATOR,
  changeOf,
  CLIENT,
  cluster,
  contentOfChange,
  FOLLOWER,
  LEADER,
  OPENING,
  positionAt,
  RECEIVER,
  STANDBY,
  TERM,
} from '../../bench/frames/cluster.ts';
import { readyOf, signedChange } from '../../bench/frames/contents.ts';
import { readOf } from '../../bench/frames/messages.ts';
import { FrameMeter } from '../../bench/frames/meter.ts';
import { createNode, type MeteredNode } from '../../bench/frames/node.ts';
import { provokeFetch, removeStandby, runNode } from '../../bench/frames/rows.ts';
import { limits } from '../../src/base/limits.ts';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import { HostRateLimiter } from '../../src/replica/host-rate-limiter.ts';
import { PeerRateLimiter } from '../../src/replica/peers/peer-rate-limiter.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { encodeClientMessage } from '../../src/wire/client.ts';
import { encodePeerMessage } from '../../src/wire/peer.ts';
import { encodeSnapshotFrame } from '../../src/wire/snapshot.ts';
import {
  appendStatement,
  batchOf,
  entryOn,
  requestOf,
  responseOf,
} from '../../scripts/lib/fixtures/crypto.ts';

type Content = Parameters<typeof entryOn>[1];

async function start(state: 'running' | 'starting') {
  const meter = new FrameMeter();
  const node = await createNode(RECEIVER, meter, false);
  if (state === 'running') await runNode(node, RECEIVER);
  return { ...node, ed25519: meter.ed25519, [Symbol.asyncDispose]: () => node.stop() };
}

const isMuted = ({ host }: MeteredNode, peer: NodeId): boolean => host.charge('peer', peer, 0) > 0;

function chainOf(...contents: readonly Content[]): Entry[] {
  let last = OPENING;
  return contents.map((content) => (last = entryOn(last, content)));
}

const RESPONSE: PeerMessage = {
  kind: 'append-entries-response',
  signed: responseOf(cluster, FOLLOWER, TERM, positionAt(9)),
};

describe('a faulty leader cannot get an honest relay muted', () => {
  const large = batchOf(requestOf(cluster, {}, [new Uint8Array(1_000_000)]));
  const end = contentOfChange(changeOf({}, ADMINISTRATOR)) as Content;

  test.each([
    ['entries whose head it has replaced', chainOf(large), false],
    ['entries that end the epoch twice', chainOf(end, end, large), true],
  ])('by %s', async (_, entries, isNamed) => {
    await using node = await start('running');
    const body = { entries, headers: [], leader: null, commit: null };
    const answer = cluster.signer(FOLLOWER).signBody({ kind: 'entries', body });
    const head = positionOf(entries.at(-1)!);
    const signed = appendStatement(cluster, LEADER, entries, {
      previous: head,
      sequence: 2 as never,
    });
    if (isNamed)
      node.receive(LEADER, { kind: 'append-entries', signed, entries: [], commit: null });
    await provokeFetch(node, FOLLOWER, 'running');
    const charges = vi.spyOn(PeerRateLimiter.prototype, 'charge');
    node.receive(FOLLOWER, answer);
    node.turn();
    expect(node.host.status().counters.rejected).toBe(0);
    expect(charges).not.toHaveBeenCalled();
  });
});

test('G4: a node checks the new keys of a signed change once, and those of an unsigned one never', async () => {
  await using node = await start('running');
  const signed = signedChange();
  const unsigned = changeOf(signed.configuration, CLIENT);
  const points = vi.spyOn(Point, 'fromBytes');
  const counts = [unsigned, signed, signed].map((change) => {
    node.host.clientFrame(CLIENT.id, encodeClientMessage({ kind: 'change', change }));
    node.turn();
    return points.mock.calls.length;
  });
  expect(counts).toEqual([0, 16, 16]);
});

test('a peer that sends frames too short for any message is paused before they are decoded', async () => {
  await using node = await start('running');
  for (let count = 0; count < 5_000; count++) node.host.peerFrame(FOLLOWER, new Uint8Array());
  expect(isMuted(node, FOLLOWER)).toBe(true);
});

describe('G8: a removed node', () => {
  test('gets the proof of the next epoch for a stale message, and that of the term once it has entered it', async () => {
    await using node = await start('running');
    await removeStandby(node);
    node.receive(STANDBY, { kind: 'ready', signed: readyOf(STANDBY) });
    await node.until('proves the epoch', () => node.sent.includes(`succession ${STANDBY}`));
    const { statement } = readyOf(STANDBY);
    const signed = cluster.signer(STANDBY).sign({ ...statement, epoch: 1 as Epoch });
    await node.until('proves the term', () => {
      node.receive(STANDBY, { kind: 'ready', signed });
      return node.sent.includes(`proof ${STANDBY}`);
    });
  });

  test('is throttled for snapshot frames', async () => {
    await using node = await start('running');
    await removeStandby(node);
    const frame = encodeSnapshotFrame({ kind: 'want-part', digest: positionAt(1).hash });
    for (let count = 0; count < 5_000; count++) node.host.peerFrame(STANDBY, frame);
    expect(isMuted(node, STANDBY)).toBe(true);
  });
});

describe('while no replica runs', () => {
  const STATUS = encodeClientMessage(readOf(Uint8Array.of(NODE_OPCODES.status)));
  const PUT = encodeClientMessage({ kind: 'client-request', request: requestOf(cluster) });

  test('a peer may send the Responses of a busy cluster, but not a flood', async () => {
    await using node = await start('starting');
    const frame = encodePeerMessage(RESPONSE);
    const isMutedAfter = (count: number): boolean => {
      for (let sent = 0; sent < count; sent++) node.host.peerFrame(FOLLOWER, frame);
      return isMuted(node, FOLLOWER);
    };
    expect([isMutedAfter(50_000), isMutedAfter(50_000)]).toEqual([false, true]);
  });

  /** One key sends this many puts a second for ten seconds. Then it asks for the status, and dials again. */
  function afterLoad(perSecond: number) {
    const limiter = new HostRateLimiter();
    let refused = 0;
    for (let sent = 0; sent < 10 * perSecond; sent++) {
      const nowMs = (1_000 * sent) / perSecond;
      limiter.charge('client', CLIENT.id, PUT.length * WORK_COST_US.byteRead, nowMs);
      if (limiter.admitClientFrame(CLIENT.id, PUT, nowMs)) refused++;
    }
    return {
      refusedPerSecond: refused / 10,
      getsStatus: limiter.admitClientFrame(CLIENT.id, STATUS, 10_000),
      mayConnect: limiter.charge('client', CLIENT.id, WORK_COST_US.handshake, 10_000) === 0,
    };
  }

  test('a busy key gets its refusals and the status, and may connect', () => {
    expect(afterLoad(1_500)).toEqual({
      refusedPerSecond: 1_500,
      getsStatus: true,
      mayConnect: true,
    });
    expect(afterLoad(10_000)).toMatchObject({ getsStatus: true, mayConnect: true });
  });

  test('a flooding key gets few answers, and is no longer read', () => {
    const { refusedPerSecond, mayConnect } = afterLoad(30_000);
    expect(refusedPerSecond).toBeLessThan(2_000);
    expect(mayConnect).toBe(false);
  });

  test('all connections of a key may return at once', async () => {
    await using node = await start('starting');
    for (let count = 0; count < limits.connectionsPerClientMax; count++)
      expect(node.host.charge('client', CLIENT.id, WORK_COST_US.handshake)).toBe(0);
  });

  test('the host signs no answer beyond the budget', async () => {
    await using node = await start('starting');
    const signatures = vi.spyOn(node.ed25519, 'sign');
    for (let count = 0; count < 2_000; count++) node.host.clientFrame(CLIENT.id, STATUS);
    expect(signatures.mock.calls.length).toBeGreaterThan(500);
    expect(signatures.mock.calls.length).toBeLessThan(700);
  });
});
