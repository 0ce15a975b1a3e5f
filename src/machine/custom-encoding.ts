/**
 * The encoding of commands, queries and results for custom state machines. The first byte is a type code
 * (`base/node-codes.ts`). Runs in a browser too.
 */
import { decode, DecodeError, type DecodeResult } from '../base/binary.ts';
import { fromUtf8, utf8 } from '../base/bytes.ts';
import {
  bytes,
  constant,
  mapCodec,
  encode,
  restBytes,
  struct,
  union,
  type Codec,
} from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { CUSTOM_MACHINE_OPCODES } from '../base/node-codes.ts';
import { ByteWriter } from '../base/writer.ts';
import { ERROR_RESULT_TAG, errorResultCodec, type ErrorResult } from './error-result.ts';
import type { SerializeFunction } from './raw.ts';

export interface CustomMachineCommand {
  /** A `query` only reads. It may go through the log, or be sent directly to a node. */
  readonly type: 'command' | 'query';
  readonly body: Uint8Array;
}

const body = restBytes(limits.requestBytesMax, 'body');

export const CUSTOM_MACHINE_TAG_BYTES = 1;

const framed: Codec<CustomMachineCommand> = union(
  'type',
  CUSTOM_MACHINE_OPCODES,
  {
    command: struct({ type: constant('command'), body }),
    query: struct({ type: constant('query'), body }),
  },
  'not a state machine command',
);

export function encodeCustomMachineCommand(
  type: CustomMachineCommand['type'],
  content: Uint8Array,
): Uint8Array {
  return encode(framed, { type, body: content });
}

/** Decodes a command or query as a view of `encoded`; never throws. */
export function decodeCustomMachineCommand(
  encoded: Uint8Array,
): DecodeResult<CustomMachineCommand> {
  return decode(encoded, (reader) => framed.read(reader, null));
}

export type CustomMachineResult =
  | { readonly type: 'answer'; readonly bytes: Uint8Array }
  /** The code and text of the `Rejected` error that the state machine threw. */
  | { readonly type: 'rejected'; readonly code: string; readonly text: string }
  | ErrorResult;

/** A text without a size limit of its own, because the request's budget already limits the size of results. */
const unboundedText: Codec<string> = mapCodec(bytes(limits.resultBytesMax), utf8, (read) => {
  const text = fromUtf8(read);
  if (text === null) throw new DecodeError('text is not UTF-8');
  return text;
});

const RESULT_CODE = {
  error: ERROR_RESULT_TAG,
  answer: CUSTOM_MACHINE_OPCODES.command,
  rejected: CUSTOM_MACHINE_OPCODES.query,
} as const;

/**
 * Whether a result is a custom state machine's answer or rejection. False for errors, whose encoding all state machines
 * share.
 */
export function isCustomMachineResult([code]: Uint8Array): boolean {
  return code === RESULT_CODE.answer || code === RESULT_CODE.rejected;
}

const result: Codec<CustomMachineResult> = union(
  'type',
  RESULT_CODE,
  {
    answer: struct({ type: constant('answer'), bytes: restBytes(limits.resultBytesMax, 'answer') }),
    rejected: struct({ type: constant('rejected'), code: unboundedText, text: unboundedText }),
    error: errorResultCodec,
  },
  'not a state machine result',
);

export function encodeCustomMachineResult(one: CustomMachineResult): Uint8Array {
  return encode(result, one);
}

/**
 * Encodes a result of the type `answer`. The callback `write` serializes the answer's bytes directly into the buffer.
 */
export function encodeCustomMachineAnswer(write: SerializeFunction): Uint8Array {
  return ByteWriter.toBytes((writer) => write(writer.u8(RESULT_CODE.answer)));
}

/** Decodes a result as a view of `encoded`; never throws. */
export function decodeCustomMachineResult(encoded: Uint8Array): DecodeResult<CustomMachineResult> {
  return decode(encoded, (reader) => result.read(reader, null));
}
