/** One generator for each kind of message between nodes. A new kind without one does not compile. */
import { AssertionError } from '../../../src/base/assert.ts';
import type { CommitCertificate } from '../../../src/consensus/model/certificate.ts';
import { endsEpoch, positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { PeerMessage, TermProof } from '../../../src/consensus/model/message.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import { decodePeerMessage, encodePeerMessage } from '../../../src/wire/peer.ts';
import {
  decodeSnapshotFrame,
  encodeSnapshotFrame,
  isSnapshotFrame,
  type SnapshotFrame,
} from '../../../src/wire/snapshot.ts';
import { headersOf, lastOf, type Parts } from './parts.ts';

export type NodeMessage = PeerMessage | SnapshotFrame;
export type MessageKind = NodeMessage['kind'];

/** `request` is the message that the generated one answers, if any. */
type Generators<M extends NodeMessage> = {
  readonly [K in M['kind']]: (
    parts: Parts,
    request?: NodeMessage,
  ) => Omit<Extract<M, { kind: K }>, 'kind'>;
};

const TERM_PROOFS: {
  readonly [T in TermProof['type']]: (parts: Parts) => TermProof & { type: T };
} = {
  genesis: () => ({ type: 'genesis' }),
  suspicion: (p) => ({ type: 'suspicion', certificate: p.suspicion(p.like('suspect').wanted) }),
  bundle: (p) => ({ type: 'bundle', bundle: p.bundle() }),
  prepare: (p) => ({ type: 'prepare', certificate: p.certificate('prepare') }),
  commit: (p) => ({ type: 'commit', certificate: p.certificate('commit') }),
};

function maybeCommit(p: Parts): CommitCertificate | null {
  return p.random.chance(1, 3) ? p.certificate('commit') : null;
}

const PEER_GENERATORS: Generators<PeerMessage> = {
  'append-entries': (p) => {
    const [chain, commit] = [p.chain(), maybeCommit(p)];
    if (p.random.chance(2, 3)) return { signed: p.headOf(chain), entries: p.list(chain), commit };
    const head = p.field('position', positionOf(lastOf(chain)));
    return { signed: p.signed('append-entries', { previous: head, head }), entries: [], commit };
  },
  'append-entries-response': (p, request) => {
    const accepted =
      request?.kind === 'append-entries'
        ? request.signed.statement.head
        : positionOf(lastOf(p.chain()));
    return { signed: p.signed('append-entries-response', { accepted }) };
  },
  suspect: (p) => ({
    signed: p.signed('suspect', { wanted: p.situation.status.term + 1 }),
    certificate: p.maybe(() => p.anyCertificate()),
  }),
  'request-vote': (p) => {
    const certificate = p.maybe(() => p.anyCertificate());
    const term = p.situation.status.term + p.pick(0, 0, 1);
    const signed = p.signed('request-vote', { term, ...p.baseOf(certificate) });
    return { signed, certificate, suspicion: p.maybe(() => p.suspicion(term)) };
  },
  vote: (p, request) => ({
    signed: p.signed(
      'vote',
      request?.kind === 'request-vote' ? request.signed.statement : p.like('request-vote'),
    ),
  }),
  'vote-refusal': (p) => {
    const certificate = p.anyCertificate();
    return { signed: p.signed('vote-refusal', p.baseOf(certificate)), certificate };
  },
  'transfer-leadership': (p) => ({
    signed: p.signed('transfer-leadership', { wanted: p.situation.status.term + 1 }),
  }),
  ready: (p) => ({ signed: p.signed('ready') }),
  silent: (p) => ({ signed: p.signed('silent') }),
  'fetch-entries': (p) =>
    p.withBody({
      kind: 'fetch-entries',
      body: { from: p.field('position').index, head: p.field('position') },
    }),
  entries: (p, request) => {
    if (p.mayMisplace && request === undefined) {
      const body = { entries: [p.quotingEntry()], headers: [], leader: null, commit: null };
      return p.withBody({ kind: 'entries', body });
    }
    const chain = p.chain(request?.kind === 'fetch-entries' ? request.body : undefined);
    const count = p.pick(chain.length, p.random.between(0, chain.length));
    const signed = p.pick(chain, chain.slice(0, count || 1));
    const body = {
      entries: p.list(chain.slice(0, count)),
      headers: headersOf(chain.slice(count)),
      leader: p.maybe(() => p.headOf(signed)),
      commit: p.maybe(() => maybeCommit(p) ?? p.certificate('commit', signed.slice(-1))),
    };
    return p.withBody({ kind: 'entries', body });
  },
  forward: (p) =>
    p.withBody({
      kind: 'forward',
      body: { requests: p.list(Array.from({ length: p.pick(1, 2, 8, 8) }, () => p.request())) },
    }),
  'forward-change': (p) => p.withBody({ kind: 'forward-change', body: p.change() }),
  proof: (p) =>
    p.withBody({
      kind: 'proof',
      body: { term: p.random.pick(Object.values(TERM_PROOFS))(p), commit: maybeCommit(p) },
    }),
  succession: (p) => {
    const chain =
      p.maybe(() => p.chain()) ??
      p.knownChain(p.recent(p.situation.knowledge.entries.filter(endsEpoch)));
    const at = Math.max(0, p.pick(chain.findIndex(endsEpoch), chain.findLastIndex(endsEpoch)));
    const certified = p.pick(at, chain.length - 1);
    const body = {
      entry: chain[at] as Entry,
      headers: p.list(headersOf(chain.slice(at + 1, certified))),
      certificate: p.certificate('commit', chain.slice(certified)),
    };
    return p.withBody({ kind: 'succession', body });
  },
  evidence: (p) => p.withBody({ kind: 'evidence', body: p.evidence() }),
};

const SNAPSHOT_GENERATORS: Generators<SnapshotFrame> = {
  checkpoint: (p) => ({ signed: p.signed('checkpoint', p.like('checkpoint')) }),
  'forward-checkpoints': (p) => ({ checkpoints: p.checkpoints() }),
  offer: (p) => {
    const { entries } = p.situation.knowledge;
    const entry =
      p.recent(entries.filter(({ content }) => content.kind === 'checkpoint')) ?? p.knownEntry();
    const { header, content } = entry;
    const certificate = p.maybe(() => maybeCommit(p) ?? p.certificate('commit', [entry]));
    return {
      keepsFrom: p.field('index', header.index),
      checkpoints:
        content.kind === 'checkpoint' && !p.isOdd() ? content.checkpoints : p.checkpoints(),
      commit: { index: p.field('index', header.index), certificate },
    };
  },
  'want-headers': (p) => ({ from: p.field('position').index, to: p.field('position') }),
  headers: (p, request) => {
    const asked =
      request?.kind === 'want-headers' ? { from: request.from, head: request.to } : undefined;
    return { headers: p.list(headersOf(p.chain(asked)).toReversed()) };
  },
  'want-part': (p) => ({ digest: p.field('hash', p.like('checkpoint').snapshot) }),
  part: (p, request) => {
    const bytes = p.pick(new Uint8Array(), p.knownEntry().payload);
    const digest = request?.kind === 'want-part' ? request.digest : p.keys.context.digest(bytes);
    return { digest: p.field('hash', digest), bytes };
  },
};

const GENERATORS: Generators<NodeMessage> = { ...PEER_GENERATORS, ...SNAPSHOT_GENERATORS };

export const PEER_KINDS = Object.keys(PEER_GENERATORS) as readonly MessageKind[];
export const ALL_KINDS = Object.keys(GENERATORS) as readonly MessageKind[];

/** The kinds for which the sender of a message waits. */
export const ANSWERS: Readonly<Partial<Record<MessageKind, readonly MessageKind[]>>> = {
  'fetch-entries': ['entries'],
  'request-vote': ['vote', 'vote-refusal'],
  'append-entries': ['append-entries-response'],
  vote: ['append-entries'],
  'want-headers': ['headers'],
  'want-part': ['part'],
};

export function isPeerMessage(message: NodeMessage): message is PeerMessage {
  return message.kind in PEER_GENERATORS;
}

/** Returns null if the drawn values have no encoding, such as an index of -1. */
export function generateFrame(
  kind: MessageKind,
  parts: Parts,
  request?: NodeMessage,
): Uint8Array | null {
  try {
    const message = { ...GENERATORS[kind](parts, request), kind } as NodeMessage;
    return isPeerMessage(message) ? encodePeerMessage(message) : encodeSnapshotFrame(message);
  } catch (error) {
    if (error instanceof AssertionError) return null;
    throw error;
  }
}

export function decodeNodeMessage(frame: Uint8Array, context: WireContext): NodeMessage | null {
  const decoded = (isSnapshotFrame(frame) ? decodeSnapshotFrame : decodePeerMessage)(
    frame,
    context,
  );
  return decoded.ok ? decoded.value : null;
}
