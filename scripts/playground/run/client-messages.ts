/** Explains the messages between clients and nodes. */
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { decodeClientMessage, decodeNodeToClientMessage } from '../../../src/wire/client.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import { describeClientRequest, describeCommandResults } from './entry-text.ts';
import type { FrameInFlight } from '../../sim/simulator/network.ts';
import type { MessageExplanation } from './explanation.ts';
import { CLIENT_NAMES } from './setup.ts';

const isClient = (name: string): boolean => CLIENT_NAMES.some((client) => client === name);
/** Node names, such as `n1`, are a letter and a number; client names are not. */
const isNode = (name: string): boolean => /^[a-z]\d+$/u.test(name);

/** Returns null for messages between nodes. */
export function explainClientFrame(
  { from, to, frame }: Pick<FrameInFlight, 'from' | 'to' | 'frame'>,
  protocol: ProtocolName,
  context: WireContext,
): MessageExplanation | null {
  const isSigned = protocol === 'tangaroa';
  if (isNode(from) && isNode(to)) return null;
  const asked = decodeClientMessage(frame, context);
  if (asked.ok && !isNode(from)) return explainFromClient(from, asked.value, isSigned);
  const answered = decodeNodeToClientMessage(frame, context);
  return answered.ok ? explainFromNode({ from, to }, answered.value, isSigned) : null;
}

type FromClient = Extract<ReturnType<typeof decodeClientMessage>, { ok: true }>['value'];
type FromNode = Extract<ReturnType<typeof decodeNodeToClientMessage>, { ok: true }>['value'];

function explainFromClient(
  from: string,
  message: FromClient,
  isSigned: boolean,
): MessageExplanation {
  if (message.kind === 'change')
    return {
      name: 'Change',
      letters: 'C',
      subject: 'client',
      says: `the next members: ${message.change.configuration.voters.join(', ')}`,
      signer: 'an administrator',
      why: 'An administrator signs the new list of members. The change is an entry of the log like any other, so all nodes agree on who decides.',
      rule: 'G3',
    };
  return {
    name: 'Request',
    letters: 'C',
    subject: 'client',
    says: message.kind === 'client-request' ? describeClientRequest(message.request) : 'a question',
    signer: isSigned ? from : null,
    why: isSigned
      ? 'The client signs its request, and numbers it. So no node can alter it, invent another, or execute it twice.'
      : 'The client asks a node to do this. Nothing is signed, so the node could ask the others for anything in its name.',
    rule: isSigned ? 'C1, C2' : 'Raft, section 8',
  };
}

function explainFromNode(
  { from, to }: Pick<FrameInFlight, 'from' | 'to'>,
  message: FromNode,
  isSigned: boolean,
): MessageExplanation {
  const client = isClient(to) ? to : 'The client';
  if (message.kind === 'client-reply')
    return {
      name: 'Reply',
      letters: 'D',
      subject: 'client',
      says: describeCommandResults(message),
      signer: isSigned ? from : null,
      why: isSigned
        ? `The node has executed the request, and signs the result. ${client} accepts it when enough nodes have signed the same result that at least one of them must be honest.`
        : `A single node sends the result. ${client} has to trust it, even if this node lies.`,
      rule: isSigned ? 'C3' : 'Raft, section 8',
    };
  return {
    name: message.kind === 'refusal' ? 'Refusal' : 'Notice',
    letters: 'D',
    subject: 'client',
    says: message.kind === 'refusal' ? message.body.detail : 'the membership has changed',
    signer: isSigned ? from : null,
    why: 'The node cannot answer now, and gives the reason. The client asks again, or asks other nodes.',
    rule: isSigned ? 'C4' : 'Raft, section 8',
  };
}
