/** Explains a frame to the user: its content, its purpose, and the protocol rule that it follows. */
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import { decodePeerMessage } from '../../../src/wire/peer.ts';
import { decodeRaftMessage } from '../../../src/wire/raft.ts';
import { explainClientFrame } from './client-messages.ts';
import type { MessageExplanation } from './explanation.ts';
import { explainRaftMessage } from './raft-messages.ts';
import type { FrameInFlight } from '../../sim/simulator/network.ts';
import { explainTangaroaMessage } from './tangaroa-messages.ts';

const UNREADABLE: MessageExplanation = {
  name: 'Unreadable',
  letters: '?',
  subject: 'doubt',
  says: 'not a valid protocol message',
  signer: null,
  why: 'No honest node sends this. The receiver drops it, and closes the link to its sender.',
  rule: 'L2',
};

export function explainFrame(
  { from, to, frame }: Pick<FrameInFlight, 'from' | 'to' | 'frame'>,
  protocol: ProtocolName,
  context: WireContext,
): MessageExplanation {
  const ofClient = explainClientFrame({ from, to, frame }, protocol, context);
  if (ofClient !== null) return ofClient;
  if (protocol === 'raft') {
    const decoded = decodeRaftMessage(frame, context);
    return decoded.ok ? explainRaftMessage(decoded.value) : UNREADABLE;
  }
  const decoded = decodePeerMessage(frame, context);
  return decoded.ok ? explainTangaroaMessage(decoded.value) : UNREADABLE;
}
