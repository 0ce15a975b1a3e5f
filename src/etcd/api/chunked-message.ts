/**
 * Messages that may be too large to hold in memory. In protobuf, the concatenated parts of a message are equal to the
 * whole message. So the server can read, encode and send an answer part by part.
 */
import { pushAll } from '../../base/collections.ts';
import type { ProtoMessage } from './messages/schema.ts';

/** Each call of `read` must yield the same parts, because gRPC needs the length of a message before its first byte. */
export class ChunkedMessage {
  readonly read: () => AsyncIterable<MessagePart>;

  constructor(read: () => AsyncIterable<MessagePart>) {
    this.read = read;
  }
}

/** A nested message that is the value of `field`, and may itself be too large to hold in memory. */
export class ChunkedField extends ChunkedMessage {
  readonly field: string;

  constructor(field: string, read: () => AsyncIterable<MessagePart>) {
    super(read);
    this.field = field;
  }
}

/** A part that many messages contain, and that is encoded only once. */
export class SharedMessagePart {
  readonly message: ProtoMessage;
  encoded: Uint8Array | null = null;

  constructor(message: ProtoMessage) {
    this.message = message;
  }
}

/**
 * A subset of a message's fields. Each field appears in only one part, but the items of a list may be spread over
 * several parts.
 */
export type MessagePart = ProtoMessage | ChunkedField;

export type StreamMessage<M> = M | readonly (M | SharedMessagePart)[];

export function toMessageParts(
  response: StreamMessage<ProtoMessage>,
): readonly (ProtoMessage | SharedMessagePart)[] {
  return isList(response) ? response : [response];
}

function isList(
  response: StreamMessage<ProtoMessage>,
): response is readonly (ProtoMessage | SharedMessagePart)[] {
  return Array.isArray(response);
}

export function joinMessageParts(response: StreamMessage<ProtoMessage>): ProtoMessage {
  if (!isList(response)) return response;
  const whole: Record<string, unknown> = {};
  for (const part of response)
    for (const [name, value] of Object.entries(
      part instanceof SharedMessagePart ? part.message : part,
    )) {
      const before = whole[name];
      if (!Array.isArray(value)) whole[name] = value;
      else if (Array.isArray(before)) pushAll<unknown>(before, value);
      else whole[name] = value.slice();
    }
  return whole;
}
