/** The encoding of a lease, in its record and in answers. */
import { DecodeError } from '../../base/binary.ts';
import { withCheck, text, type Codec } from '../../base/codec.ts';
import { limits } from '../../base/limits.ts';

export interface StoredLease {
  readonly ttl: number;
  /** Log index of the last renewal. */
  readonly renewed: number;
  /** The lease has ended and accepts neither renewals nor keys, but still has keys. */
  readonly hasEnded: boolean;
  /** P4: the key prefix to which the lease belongs; undefined for all keys. */
  readonly prefix?: string | undefined;
}

export const leasePrefixCodec: Codec<string> = withCheck(text(limits.roleBytesMax), (name) =>
  name === '' ? 'an empty prefix' : null,
);

const HAS_ENDED = 1;
const HAS_PREFIX = 2;

/** A lease without a prefix ends with a byte that is 0 or 1, which is the encoding that earlier releases use. */
export const storedLeaseCodec: Codec<StoredLease> = {
  write: (writer, { ttl, renewed, hasEnded, prefix: name }) => {
    const kind = (hasEnded ? HAS_ENDED : 0) | (name === undefined ? 0 : HAS_PREFIX);
    writer.u53(ttl).u53(renewed).u8(kind);
    if (name !== undefined) leasePrefixCodec.write(writer, name);
  },
  read: (reader, context) => {
    const [ttl, renewed, kind] = [reader.u53(), reader.u53(), reader.u8()];
    if (kind > (HAS_ENDED | HAS_PREFIX)) throw new DecodeError(`${kind} is no kind of lease`);
    const lease = { ttl, renewed, hasEnded: (kind & HAS_ENDED) !== 0 };
    return (kind & HAS_PREFIX) === 0
      ? lease
      : { ...lease, prefix: leasePrefixCodec.read(reader, context) };
  },
};
