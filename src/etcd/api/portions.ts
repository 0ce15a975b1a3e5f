/**
 * Messages that may be too large to hold in memory. In protobuf, the concatenated parts of a message are equal to the
 * whole message. So the server can read, encode and send an answer part by part.
 */
import type { Message } from './messages/schema.ts';

/** Each call of `read` must yield the same parts, because gRPC needs the length of a message before its first byte. */
export class Portions {
  readonly read: () => AsyncIterable<Part>;

  constructor(read: () => AsyncIterable<Part>) {
    this.read = read;
  }
}

/** A field of the message that may itself be too large to hold. */
export class Nested extends Portions {
  readonly field: string;

  constructor(field: string, read: () => AsyncIterable<Part>) {
    super(read);
    this.field = field;
  }
}

/** A part that many messages contain, and that is encoded only once. */
export class Shared {
  readonly message: Message;
  encoded: Uint8Array | null = null;

  constructor(message: Message) {
    this.message = message;
  }
}

/** Some fields of a message. Each field is in one part only, except lists, whose items may be divided. */
export type Part = Message | Nested;

export type Sendable<M> = M | readonly (M | Shared)[];

export function partsOf(response: Sendable<Message>): readonly (Message | Shared)[] {
  return isList(response) ? response : [response];
}

function isList(response: Sendable<Message>): response is readonly (Message | Shared)[] {
  return Array.isArray(response);
}

export function wholeOf(response: Sendable<Message>): Message {
  if (!isList(response)) return response;
  const whole: Record<string, unknown> = {};
  for (const part of response)
    for (const [name, value] of Object.entries(part instanceof Shared ? part.message : part)) {
      const before = whole[name];
      whole[name] = Array.isArray(before) ? (before as readonly unknown[]).concat(value) : value;
    }
  return whole;
}
