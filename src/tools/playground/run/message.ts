/** Explains a frame to the reader: its content, its purpose, and the protocol rule that it follows. */
import type { ProtocolName } from '../../../wire/protocol.ts';
import type { WireContext } from '../../../wire/context.ts';
import { decodePeerMessage } from '../../../wire/peer.ts';
import { decodeRaftMessage } from '../../../wire/raft.ts';
import { explainClientFrame } from './client-messages.ts';
import { explainRaft } from './raft-messages.ts';
import type { Flight } from '../../simulator/network.ts';
import { explainTangaroa } from './tangaroa-messages.ts';

/** Each category has its own colour in the picture. */
export type Subject = 'log' | 'answer' | 'election' | 'doubt' | 'client' | 'proof';

export interface Explained {
  readonly name: string;
  /** One or two letters that fit into a small circle. */
  readonly letters: string;
  readonly subject: Subject;
  readonly says: string;
  /** The node or client whose signature the message carries; null if it is unsigned. */
  readonly signer: string | null;
  readonly why: string;
  /** The rule in docs/protocol.md, or the section of the Raft paper. */
  readonly rule: string;
  readonly isHeartbeat?: true;
}

const UNREADABLE: Explained = {
  name: 'Unreadable',
  letters: '?',
  subject: 'doubt',
  says: 'nothing that the protocol knows',
  signer: null,
  why: 'No honest node sends this. The receiver drops it, and closes the link to its sender.',
  rule: 'L2',
};

export function explain(
  { from, to, frame }: Pick<Flight, 'from' | 'to' | 'frame'>,
  protocol: ProtocolName,
  context: WireContext,
): Explained {
  const ofClient = explainClientFrame({ from, to, frame }, protocol, context);
  if (ofClient !== null) return ofClient;
  if (protocol === 'raft') {
    const decoded = decodeRaftMessage(frame, context);
    return decoded.ok ? explainRaft(decoded.value) : UNREADABLE;
  }
  const decoded = decodePeerMessage(frame, context);
  return decoded.ok ? explainTangaroa(decoded.value) : UNREADABLE;
}
