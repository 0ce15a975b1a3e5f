/** Encodings of signed statements, and of messages that contain a value whose digest is signed. */
import { DecodeError } from '../base/binary.ts';
import type { Codec } from '../base/codec.ts';
import type { Hash } from '../consensus/model/ids.ts';
import { nodeIdCodec, signatureCodec } from '../consensus/model/layout.ts';
import { STATEMENT_CODECS } from '../consensus/model/signing.ts';
import type { NodeStatement, Signed, StatementOf } from '../consensus/model/statement.ts';
import type { ClientWireContext } from './context.ts';

/**
 * Encodes signer ‖ statement ‖ signature. The statement's kind is not written, because the enclosing message determines
 * it.
 */
export function signedCodec<K extends NodeStatement['kind']>(
  kind: K,
): Codec<Signed<NodeStatement & StatementOf<K>>> {
  const statementCodec = STATEMENT_CODECS[kind];
  return {
    write: (writer, { signer, statement, signature }) => {
      statementCodec.write(writer.text(signer), statement);
      writer.raw(signature);
    },
    read: (reader, context) => ({
      signer: nodeIdCodec.read(reader, context),
      statement: statementCodec.read(reader, context),
      signature: signatureCodec.read(reader, context),
    }),
  };
}

/**
 * A codec for `head` followed by a last field called `name`. The sender signed only the digest of that field. Decoding
 * fails unless the field matches the digest that `digestOf` finds in `head`.
 */
export function withDigestCheckedField<
  H extends object,
  K extends string,
  V,
  C extends ClientWireContext,
>(
  head: Codec<H, C>,
  name: K,
  field: Codec<V, C>,
  digestOf: (head: H) => Hash,
): Codec<H & { readonly [k in K]: V }, C> {
  const doesNot = name.endsWith('s') ? 'do not' : 'does not';
  return {
    write: (writer, message) => {
      head.write(writer, message);
      field.write(writer, message[name]);
    },
    read: (reader, context) => {
      const message = head.read(reader, context);
      const { rest } = reader;
      // The value is read before its digest is computed, so that an oversized field is rejected without being hashed.
      const value = field.read(reader, context);
      if (context.digest(rest) !== digestOf(message))
        throw new DecodeError(`the ${name} ${doesNot} match the signed digest`);
      // `head` has just created this object, so it need not be copied.
      (message as Record<K, V>)[name] = value;
      return message as H & { readonly [k in K]: V };
    },
  };
}
