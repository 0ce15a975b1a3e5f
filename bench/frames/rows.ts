/** Crosses the costliest frames with their senders, and with the states of their receiver (L2). */
import { ClientEngine } from '../../src/client/engine.ts';
import { NULL_CONNECTION } from '../../src/client/ports.ts';
import { assert } from '../../src/base/assert.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { HandshakeAcceptor } from '../../src/crypto/acceptor.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { handshakeHandlers } from '../../src/network/handshakes.ts';
import { secureRandomBytes } from '../../src/platform/native-crypto.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { encodeClientMessage, encodeNodeToClientMessage } from '../../src/wire/client.ts';
import { encodeHandshake } from '../../src/wire/handshake.ts';
import { encodePeerMessage } from '../../src/wire/peer.ts';
import { encodeSnapshotFrame } from '../../src/wire/snapshot.ts';
import { entryOn, responseOf } from '../../scripts/lib/fixtures/crypto.ts';
import {
  ADMINISTRATOR,
  appendOf,
  certificateOf,
  changeOf,
  CLIENT,
  cluster,
  contentOfChange,
  FOLLOWER,
  GENESIS,
  lazily,
  LEADER,
  OPENING,
  positionAt,
  RECEIVER,
  STANDBY,
  TERM,
} from './cluster.ts';
import { signedChange, type Variants } from './contents.ts';
import { HELLO, OF_CLIENTS, OF_PEERS, OF_SNAPSHOTS, OF_STRANGERS, TO_CLIENTS } from './messages.ts';
import { FrameMeter, type FrameCost, type MeterMode } from './meter.ts';
import { createNode, type MeteredNode } from './node.ts';

export type Sender =
  | 'a stranger'
  | 'a client'
  | 'a removed node'
  | 'a follower'
  | 'the leader'
  | 'a node, to a client';

/** A node that is `starting` has no replica, as during a state transfer. A `running` one fetches what it lacks. */
export type ReceiverState = 'running' | 'starting' | 'repairing';

export interface FrameRow {
  readonly sender: Sender;
  readonly state: ReceiverState;
  readonly kind: string;
  readonly variant: string;
  /** Hands the frame to a new receiver. */
  readonly measure: (mode?: MeterMode) => Promise<FrameCost & { readonly bytes: number }>;
}

export type MeasuredFrame = Omit<FrameRow, 'measure'> & Awaited<ReturnType<FrameRow['measure']>>;

type Frame = Pick<FrameRow, 'kind' | 'variant'> & { readonly bytes: () => Uint8Array };

function framesOf<Message>(
  table: Readonly<Record<string, Variants<[sender: NodeId], Message>>>,
  sender: NodeId,
  encode: (message: Message) => Uint8Array,
): Frame[] {
  return Object.entries(table).flatMap(([kind, variants]) =>
    Object.entries(variants).map(([variant, make]) => ({
      kind,
      variant,
      bytes: () => encode(make(sender)),
    })),
  );
}

function rowsOf(
  frames: readonly Frame[],
  sender: Sender,
  states: readonly ReceiverState[],
  deliver: (
    frame: Uint8Array,
    meter: FrameMeter,
    state: ReceiverState,
    of: Frame,
  ) => Promise<FrameCost>,
): FrameRow[] {
  return frames.flatMap((of) =>
    states.map((state) => {
      const { kind, variant, bytes } = of;
      const measure: FrameRow['measure'] = async (mode) => {
        const frame = bytes();
        return { ...(await deliver(frame, new FrameMeter(mode), state, of)), bytes: frame.length };
      };
      return { sender, state, kind, variant, measure };
    }),
  );
}

/** Unless the node leads, it follows the leader of the first term. */
export async function runNode(node: MeteredNode, self: NodeId): Promise<void> {
  node.host.start();
  await node.until('starts', () => !node.host.isCatchingUp);
  if (self !== LEADER) node.receive(LEADER, appendOf(LEADER, [OPENING]));
  await node.until('follows', () => self === LEADER || node.host.status().core.leader === LEADER);
}

const removal = lazily(() => {
  const members = cluster.configuration.members.filter(({ id }) => id !== STANDBY);
  const content = contentOfChange(changeOf({ members, standbys: [] }, ADMINISTRATOR));
  assert(!(content instanceof Uint8Array), 'a change is well-formed');
  return entryOn(OPENING, content);
});

export async function removeStandby(node: MeteredNode): Promise<void> {
  const commit = certificateOf(STANDBY, [removal()]);
  node.receive(LEADER, { ...appendOf(LEADER, [removal()]), commit });
  await node.until('enters the next epoch', () => node.host.status().core.epoch === 1);
}

/** Lets the node ask the sender for entries. */
export async function provokeFetch(
  node: MeteredNode,
  from: NodeId,
  state: ReceiverState,
): Promise<void> {
  const signed = responseOf(cluster, from, TERM, positionAt(9_999));
  if (state === 'running') node.receive(from, { kind: 'append-entries-response', signed });
  await node.until('fetches', () => node.sent.includes(`fetch-entries ${from}`));
}

/** Lets the node check the keys of the signed change. */
function showSignedChange(node: MeteredNode): void {
  const change = signedChange();
  node.host.clientFrame(ADMINISTRATOR.id, encodeClientMessage({ kind: 'change', change }));
  node.turn();
}

async function withNode(
  self: NodeId,
  meter: FrameMeter,
  state: ReceiverState,
  prepare: (node: MeteredNode) => Promise<void> | void,
  deliver: (node: MeteredNode) => void,
): Promise<FrameCost> {
  const node = await createNode(self, meter, state === 'repairing');
  if (state === 'running') await runNode(node, self);
  if (state === 'repairing') node.host.start();
  await prepare(node);
  const cost = meter.measure(() => {
    deliver(node);
    node.turn();
  });
  await node.stop();
  return cost;
}

function fromPeer(from: NodeId): Parameters<typeof rowsOf>[3] {
  return (frame, meter, state, { kind, variant }) => {
    const self = kind.startsWith('forward') && from === FOLLOWER ? LEADER : RECEIVER;
    const prepare = async (node: MeteredNode): Promise<void> => {
      if (from === STANDBY) return removeStandby(node);
      if (kind === 'entries' && state !== 'starting') await provokeFetch(node, from, state);
      // A leader with a pending change would want no other.
      if (self !== LEADER || variant.includes('repeated')) showSignedChange(node);
    };
    return withNode(self, meter, state, prepare, ({ host }) => host.peerFrame(from, frame));
  };
}

function fromClient(
  frame: Uint8Array,
  meter: FrameMeter,
  state: ReceiverState,
): Promise<FrameCost> {
  const deliver = ({ host }: MeteredNode): void => {
    host.charge('client', CLIENT.id, frame.length * WORK_COST_US.byteRead);
    host.clientFrame(CLIENT.id, frame);
  };
  return withNode(RECEIVER, meter, state, showSignedChange, deliver);
}

/** Measures the whole handshake up to this frame. */
function fromStranger(frame: Uint8Array, meter: FrameMeter): Promise<FrameCost> {
  const { context, ed25519 } = meter;
  const secretKey = cluster.secretKeys.get(RECEIVER) as Uint8Array;
  const acceptor = new HandshakeAcceptor(
    { clusterId: cluster.clusterId, self: RECEIVER, nonce: 'cd'.repeat(32), channel: null },
    {
      ...new EpochHistory(GENESIS.entry).forHandshakes(context, { ed25519 }),
      sign: (message) => ed25519.sign(message, secretKey),
    },
  );
  const handlers = handshakeHandlers(
    acceptor,
    context,
    (each) => void acceptor.receive(each),
    () => undefined,
  );
  const frames = [encodeHandshake(HELLO), encodeHandshake({ kind: 'turn' }), frame];
  return Promise.resolve(meter.measure(() => frames.forEach((each) => handlers.frame(each))));
}

function toClient(frame: Uint8Array, meter: FrameMeter): Promise<FrameCost> {
  const engine = new ClientEngine(
    { genesis: GENESIS, secretKey: CLIENT.secretKey },
    {
      transport: () => NULL_CONNECTION,
      clock: {
        monotonicMs: () => 0,
        wallMs: () => 0,
        every: () => () => undefined,
        defer: (callback) => callback(),
      },
      randomBytes: secureRandomBytes,
      digest: meter.context.digest,
      ed25519: meter.ed25519,
    },
  );
  const link = engine.links.get(FOLLOWER);
  assert(link !== null, 'a client has a link to each voter');
  const cost = meter.measure(() => engine.received(link, frame));
  engine.close();
  return Promise.resolve(cost);
}

function peerFrames(sender: NodeId): Frame[] {
  return [
    ...framesOf(OF_PEERS, sender, encodePeerMessage),
    ...framesOf(OF_SNAPSHOTS, sender, encodeSnapshotFrame),
  ];
}

export function frameRows(): readonly FrameRow[] {
  const all = ['running', 'starting', 'repairing'] as const;
  const withEntries = peerFrames(LEADER).filter(({ kind }) => kind.endsWith('entries'));
  const toClients = framesOf(TO_CLIENTS, FOLLOWER, (message) =>
    encodeNodeToClientMessage(message, cluster.context.digest),
  );
  return [
    ...rowsOf(
      framesOf(OF_STRANGERS, FOLLOWER, encodeHandshake),
      'a stranger',
      ['running'],
      fromStranger,
    ),
    ...rowsOf(framesOf(OF_CLIENTS, FOLLOWER, encodeClientMessage), 'a client', all, fromClient),
    ...rowsOf(peerFrames(STANDBY), 'a removed node', ['running'], fromPeer(STANDBY)),
    ...rowsOf(peerFrames(FOLLOWER), 'a follower', all, fromPeer(FOLLOWER)),
    ...rowsOf(withEntries, 'the leader', ['running'], fromPeer(LEADER)),
    ...rowsOf(toClients, 'a node, to a client', ['running'], toClient),
  ];
}
