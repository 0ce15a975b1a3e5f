/** Encodes, decodes and verifies the peer messages of the Tangaroa protocol. */
import { limits } from '../base/limits.ts';
import type { BasicCoreStatus } from '../consensus/core.ts';
import { endsEpoch } from '../consensus/model/entry.ts';
import { SIGNATURE_BYTES } from '../consensus/model/layout.ts';
import type { Term, NodeId } from '../consensus/model/ids.ts';
import type { PeerMessage } from '../consensus/model/message.ts';
import type { AppendEntriesStatement, Signed } from '../consensus/model/statement.ts';
import type { NodeSigner } from '../crypto/sign.ts';
import type { MessageVerifier } from '../crypto/verify.ts';
import type { WireContext } from '../wire/context.ts';
import { countMessageSignatures } from '../wire/signature-count.ts';
import { decodeLeadingStatement, decodePeerMessage, encodePeerMessage } from '../wire/peer.ts';
import type { InboundPeerMessage, PeerMessageCodec } from './protocol.ts';
import { certifiedPosition } from '../consensus/model/certificate.ts';
import { configurationReadUs, WORK_COST_US } from './work.ts';

/** Messages are signed by their senders (M1), and verified before they are used. */
export function tangaroaMessageCodec(deps: {
  readonly context: WireContext;
  readonly verifier: Pick<MessageVerifier, 'checked' | 'peerMessage'>;
  readonly signer: Pick<NodeSigner, 'signBody'>;
}): PeerMessageCodec<PeerMessage> {
  const { context, verifier, signer } = deps;
  const newest = new Map<NodeId, AppendEntriesStatement>();
  const shownCommits = new Map<NodeId, number>();
  /**
   * L2: a faulty signer can make a certificate slow to check. So the present term's leader is charged only if it repeats
   * one, or shows one from before its window (N1).
   */
  const showsNewCommit = (message: PeerMessage, { term, prepared }: BasicCoreStatus): boolean => {
    if (message.kind !== 'append-entries' || message.entries.length > 0 || message.commit === null)
      return false;
    const { index } = certifiedPosition(message.commit);
    if (message.signed.statement.term !== term || index < prepared - limits.window) return false;
    if (index <= (shownCommits.get(message.signed.signer) ?? 0)) return false;
    shownCommits.set(message.signed.signer, index);
    return true;
  };
  return {
    encode: encodePeerMessage,
    decode: (frame) => decodePeerMessage(frame, context),
    decodeStatement: decodeLeadingStatement,
    frameBytesMin: SIGNATURE_BYTES,
    contentUs,
    arrange: newestResponsesFirst,
    signatures: (message) => countMessageSignatures(message, context.digest),
    checked: () => verifier.checked,
    acceptedIndex: (message, from) =>
      message.kind === 'append-entries-response' && message.signed.signer === from
        ? message.signed.statement.accepted.index
        : null,
    forwarded: (message) => (message.kind === 'forward' ? message.body.requests : []),
    isUseful: (message, status) =>
      showsNewCommit(message, status) ||
      (isUseful(message, status.term) &&
        (message.kind !== 'append-entries' || recordIfFresh(newest, message.signed))),
    // N2: only a fetch answer can contain entries that are already proven, so `proven` is not called for other
    // messages.
    verify: (message, proven) =>
      verifier.peerMessage(message, message.kind === 'entries' ? proven() : []),
    entries: (body) => signer.signBody({ kind: 'entries', body }),
  };
}

function contentUs(message: PeerMessage, bytes: number): number {
  if (message.kind === 'forward-change' || message.kind === 'succession')
    return configurationReadUs(bytes);
  if (message.kind !== 'append-entries' && message.kind !== 'entries') return 0;
  const { entries } = message.kind === 'entries' ? message.body : message;
  const configuredUs = configurationReadUs(entries.find(endsEpoch)?.payload.length ?? 0);
  return entries.length * WORK_COST_US.entryRead + configuredUs;
}

/**
 * L2, M2: returns false for a replay: an AppendEntries that is not later than the `newest` of its signer. A core wants
 * such a message for as long as it cannot store the entries.
 */
function recordIfFresh(
  newest: Map<NodeId, AppendEntriesStatement>,
  { signer, statement }: Signed<AppendEntriesStatement>,
): boolean {
  const { term, sequence } = newest.get(signer) ?? { term: 0, sequence: 0 };
  const order = statement.term - term || statement.sequence - sequence;
  if (order <= 0) return false;
  newest.set(signer, statement);
  return true;
}

/**
 * Entries and Forward messages always count as useful here, because the core has already rejected the useless ones
 * (M6).
 */
function isUseful(message: PeerMessage, term: Term): boolean {
  switch (message.kind) {
    case 'append-entries':
      return message.entries.length > 0 && message.signed.statement.term <= term;
    case 'entries':
    case 'forward':
      return true;
    case 'append-entries-response':
    case 'evidence':
    case 'fetch-entries':
    case 'forward-change':
    case 'proof':
    case 'ready':
    case 'request-vote':
    case 'silent':
    case 'succession':
    case 'suspect':
    case 'transfer-leadership':
    case 'vote':
    case 'vote-refusal':
      return false;
  }
}

/**
 * M6: reverses the order of the Responses that have the same signer, epoch and term. Once the newest is counted, the
 * core can usually skip the earlier ones without verifying them. All other messages keep their positions.
 */
export function newestResponsesFirst<A extends InboundPeerMessage<PeerMessage>>(
  arrivals: readonly A[],
): readonly A[] {
  if (arrivals.length < 2) return arrivals;
  const slots = new Map<string, number[]>();
  arrivals.forEach(({ message }, slot) => {
    if (message.kind !== 'append-entries-response') return;
    const { signer, statement } = message.signed;
    const key = `${statement.epoch} ${statement.term} ${signer}`;
    const known = slots.get(key);
    if (known === undefined) slots.set(key, [slot]);
    else known.push(slot);
  });
  const ordered = [...arrivals];
  for (const of of slots.values())
    of.forEach((slot, i) => {
      ordered[slot] = arrivals[of[of.length - 1 - i] as number] as A;
    });
  return ordered;
}
