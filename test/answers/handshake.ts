/** L1: a real client dials an acceptor. The effect of a handshake is that the receiver of a signature has a link. */
import { ByteReader } from '../../src/base/binary.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { Transport } from '../../src/client/ports.ts';
import type { HandshakeFrame, WelcomeFrame } from '../../src/consensus/model/handshake.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import {
  signingBytes,
  STATEMENT_CODE,
  STATEMENT_CODECS,
} from '../../src/consensus/model/signing.ts';
import type { LinkSide, Statement } from '../../src/consensus/model/statement.ts';
import { HandshakeAcceptor } from '../../src/crypto/acceptor.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import {
  CLIENT,
  ed25519,
  FOLLOWER,
  FORMER_CLIENT,
  LEADER,
  OTHER_CLIENT,
  participant,
  type Cluster,
} from './cluster.ts';
import { keyOf } from './messages.ts';
import { flipped, otherValues, type Comparison, type Trial, type Variation } from './trial.ts';

export interface HandshakeOptions {
  readonly to: LinkSide;
  readonly hasTls?: true;
}

/** What the other end of the receiver signs. */
interface Signing {
  readonly signer: string;
  readonly statement: Statement;
  readonly secretKey: Uint8Array;
}

interface Changes {
  readonly signing?: (honest: Signing) => Partial<Signing>;
  /** Changes a frame in transit, or loses it. */
  readonly transit?: (frame: HandshakeFrame) => HandshakeFrame | null;
  readonly client?: string;
  readonly acceptor?: string;
  /** The byte of which the receiver's nonce consists. */
  readonly nonceByte?: number;
}

const DIALED = FOLLOWER;

/** Returns whether the receiver has a link. */
function shakeHands(cluster: Cluster, options: HandshakeOptions, changes: Changes): boolean {
  const { genesis, context, epochs, proofs } = cluster;
  const { to, hasTls } = options;
  const { client: name = CLIENT, acceptor: self = DIALED, transit = (frame) => frame } = changes;
  const channel = hasTls ? 'cc'.repeat(32) : null;
  const nonceByteOf = (side: LinkSide): number => (side === to && changes.nonceByte) || 0x11;
  const signAs = (side: LinkSide) => (bytes: Uint8Array, secretKey: Uint8Array) => {
    const honest = { ...decodeSigningBytes(bytes), secretKey };
    const signing = { ...honest, ...(side !== to && changes.signing?.(honest)) };
    const signed = signingBytes(context.clusterId, signing.signer, signing.statement);
    return ed25519.sign(signed, signing.secretKey);
  };
  const nonce = nonceByteOf('acceptor').toString(16).repeat(32);
  const acceptor = new HandshakeAcceptor(
    { clusterId: context.clusterId, self: self as NodeId, nonce, channel },
    {
      sign: (bytes) => signAs('acceptor')(bytes, participant(cluster, self).secretKey),
      ...epochs.copy().forHandshakes(context, { ed25519 }),
    },
  );

  const tasks: (() => void)[] = [];
  let state: ReturnType<HandshakeAcceptor['receive']>['type'] = 'challenge';
  const transport: Transport = (_address, events, node) => {
    const deliver = (sent: HandshakeFrame): void => {
      const frame = transit(sent);
      if (frame !== null) tasks.push(() => events.received(encodeHandshake(frame)));
    };
    const send = (bytes: Uint8Array): void => {
      const sent = decodeHandshake(bytes, context);
      const frame = sent.ok && state === 'challenge' ? transit(sent.value) : null;
      if (frame === null) return;
      const step = acceptor.receive(frame);
      state = step.type;
      step.frames.forEach(deliver);
    };
    if (node === DIALED) tasks.push(() => events.opened());
    return { bufferedBytes: 0, receivedBytes: null, channel, send, close: () => undefined };
  };
  const { secretKey } = participant(cluster, name);
  const client = new TangaroaClient(
    { genesis, secretKey, epochs: name === FORMER_CLIENT ? [] : proofs },
    {
      transport,
      clock: {
        monotonicMs: () => 0,
        wallMs: () => 0,
        every: () => () => undefined,
        defer: (task) => tasks.push(task),
      },
      randomBytes: (count) => new Uint8Array(count).fill(nonceByteOf('initiator')),
      digest: context.digest,
      ed25519: { ...ed25519, sign: signAs('initiator') },
    },
  );
  for (const task of tasks) task();
  const isLinked = {
    acceptor: (state as string) === 'accepted',
    initiator: client.missing.every(({ node }) => node !== DIALED),
  };
  void client.close();
  return isLinked[to];
}

function decodeSigningBytes(bytes: Uint8Array): Omit<Signing, 'secretKey'> {
  const reader = new ByteReader(bytes);
  reader.text();
  reader.hex(32);
  const kind = keyOf(STATEMENT_CODE, reader.u8())!;
  return { signer: reader.text(), statement: STATEMENT_CODECS[kind].read(reader, null) };
}

export function trialOfHandshake(options: HandshakeOptions, cluster: Cluster): Trial {
  const isToClient = options.to === 'initiator';
  const signed = isToClient ? 'welcome' : 'answer';
  const frames: HandshakeFrame[] = [];
  const statements: Statement[] = [];
  shakeHands(cluster, options, {
    signing: ({ statement }) => (statements.push(statement), {}),
    transit: (frame) => (frames.push(frame), frame),
  });
  const statement = statements[0]!;
  const honest = (kind: string): HandshakeFrame => frames.find((frame) => frame.kind === kind)!;
  const replacing = (kind: string, other: object | null): Changes => ({
    transit: (frame) => (frame.kind === kind ? other && { ...frame, ...other } : frame),
  });
  const compare =
    (changes: Changes): Comparison =>
    async () => [
      shakeHands(cluster, options, changes),
      shakeHands(cluster, options, replacing(signed, null)),
    ];
  const signedBy = (name: string): Changes => {
    const { id, secretKey } = participant(cluster, name);
    return { signing: () => ({ signer: id, secretKey }) };
  };
  const withEachFieldChanged = (kind: string): Changes[] =>
    Object.entries(honest(kind)).flatMap(([field, value]) =>
      field === 'kind' ? [] : otherValues(value).map((to) => replacing(kind, { [field]: to })),
    );
  const { replacedKey: secretKey } = participant(cluster, DIALED);
  const { signature } = honest(signed) as WelcomeFrame;
  const attempts: Record<Variation, readonly Changes[]> = {
    otherAsker: [signedBy(isToClient ? LEADER : OTHER_CLIENT)],
    otherAddressee: [
      { acceptor: LEADER },
      { acceptor: LEADER, ...replacing('challenge', { id: DIALED }) },
    ],
    replacedKey: [
      isToClient ? { signing: () => ({ secretKey: secretKey! }) } : { client: FORMER_CLIENT },
    ],
    repetition: [{ nonceByte: 0x33, ...replacing(signed, honest(signed)) }],
    damagedMessage: [replacing(signed, { signature: flipped(signature, 0) })],
    damagedQuestion: ['hello', 'challenge'].flatMap(withEachFieldChanged),
  };
  return {
    statement,
    controls: [compare({}), compare({ nonceByte: 0x33 })],
    withField: (field) =>
      otherValues(statement[field as keyof Statement]).map((value) =>
        compare({ signing: () => ({ statement: { ...statement, [field]: value } }) }),
      ),
    variations: new Map(
      Object.entries(attempts).map(([name, all]) => [name as Variation, all.map(compare)]),
    ),
  };
}
