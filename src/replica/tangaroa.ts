/** Tangaroa's messages for the host. */
import type { Term } from '../consensus/model/ids.ts';
import type { PeerMessage } from '../consensus/model/message.ts';
import type { Signer } from '../crypto/sign.ts';
import type { Verifier } from '../crypto/verify.ts';
import type { WireContext } from '../wire/context.ts';
import { signaturesOf } from '../wire/effort.ts';
import { decodePeerMessage, encodePeerMessage } from '../wire/peer.ts';
import type { Arrival, PeerWire } from './protocol.ts';

/** Messages are signed by their senders (M1), and verified before they are used. */
export function tangaroaWire(deps: {
  readonly context: WireContext;
  readonly verifier: Pick<Verifier, 'checked' | 'peerMessage'>;
  readonly signer: Pick<Signer, 'signBody'>;
}): PeerWire<PeerMessage> {
  const { context, verifier, signer } = deps;
  return {
    encode: encodePeerMessage,
    decode: (frame) => decodePeerMessage(frame, context),
    arrange: newestResponsesFirst,
    signatures: (message) => signaturesOf(message, context.digest),
    checked: () => verifier.checked,
    forwarded: (message) => (message.kind === 'forward' ? message.body.requests : []),
    isNews,
    // Only the entries of a fetch answer can be proven already (N2). All Responses are verified here, too.
    verify: (message, proven) =>
      verifier.peerMessage(message, message.kind === 'entries' ? proven() : []),
    entries: (body) => signer.signBody({ kind: 'entries', body }),
  };
}

/** Whether a message contains data that this node needs. M6 has already dropped useless Entries and Forwards. */
function isNews(message: PeerMessage, term: Term): boolean {
  switch (message.kind) {
    case 'append-entries':
      return message.entries.length > 0 && message.signed.statement.term <= term;
    case 'entries':
    case 'forward':
      return true;
    default:
      return false;
  }
}

/**
 * M6: reverses the order of the Responses that have the same signer, epoch and term. After the latest is counted, the
 * core can usually skip the earlier ones. All other messages keep their positions.
 */
export function newestResponsesFirst<A extends Arrival<PeerMessage>>(
  arrivals: readonly A[],
): readonly A[] {
  if (arrivals.length < 2) return arrivals;
  const places = new Map<string, number[]>();
  arrivals.forEach(({ message }, place) => {
    if (message.kind !== 'append-entries-response') return;
    const { signer, statement } = message.signed;
    const key = `${statement.epoch} ${statement.term} ${signer}`;
    const known = places.get(key);
    if (known === undefined) places.set(key, [place]);
    else known.push(place);
  });
  const ordered = [...arrivals];
  for (const of of places.values())
    of.forEach((place, i) => {
      ordered[place] = arrivals[of[of.length - 1 - i] as number] as A;
    });
  return ordered;
}
