/** Encodings of configuration changes (G3), and of configurations that follow another (G5). */
import { decode, DecodeError } from '../base/binary.ts';
import { bytes, checked, constant, converted, list, struct, union } from '../base/codec.ts';
import type { Codec } from '../base/codec.ts';
import { Writer } from '../base/writer.ts';
import { limits } from '../base/limits.ts';
import type { Change, Reason } from '../consensus/model/change.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { Digest, Hash } from '../consensus/model/ids.ts';
import { clientId, clusterId, signature } from '../consensus/model/layout.ts';
import { signatures } from './certificate.ts';
import { configuration } from './configuration.ts';
import type { ClientContext } from './context.ts';
import { evidence } from './evidence.ts';
import { signed } from './signed.ts';

/** Uses a new writer, because the enclosing message may be using the shared one. */
function bytesOf(value: Configuration): Uint8Array {
  const writer = new Writer(4_096);
  configuration.write(writer, value);
  return writer.finish();
}

/** The digest that administrators sign. */
export function configurationDigest(value: Configuration, digest: Digest): Hash {
  return digest(bytesOf(value));
}

/** The configuration has its own length prefix, because its digest is signed. */
export const change: Codec<Change, ClientContext> = converted(
  struct({
    encoded: bytes(limits.configurationBytesMax),
    signatures: checked(
      list(struct({ client: clientId, signature }), {
        min: 1,
        max: limits.clientsMax,
        what: 'signatures',
      }),
      (items) =>
        items.every(({ client }, i) => i === 0 || client > (items[i - 1]?.client ?? ''))
          ? null
          : 'signers do not ascend',
    ),
  }),
  (value: Change) => ({
    encoded: bytesOf(value.configuration),
    signatures: value.signatures,
  }),
  ({ encoded, ...by }, context) => {
    const decoded = decode(encoded, (reader) => configuration.read(reader, context));
    if (!decoded.ok) throw new DecodeError(`configuration: ${decoded.reason}`);
    return { configuration: decoded.value, digest: context.digest(encoded), ...by };
  },
);

/** A configuration after the first one, and the reason that justifies it. */
export interface Successor {
  readonly configuration: Configuration;
  readonly reason: Exclude<Reason, { type: 'genesis' }>;
}

type Layout = Successor['reason'] & Pick<Successor, 'configuration'>;

const layout = union<Layout, 'type', ClientContext>(
  'type',
  { signed: 1, ready: 2, dead: 3, convicted: 4, restored: 5 },
  {
    signed: converted(
      change,
      (value) => value,
      (value) => ({ type: 'signed' as const, ...value }),
    ),
    ready: struct({ type: constant('ready'), configuration, ready: signatures('ready') }),
    dead: struct({
      type: constant('dead'),
      configuration,
      silent: signatures('silent'),
      ready: signed('ready'),
    }),
    convicted: struct({
      type: constant('convicted'),
      configuration,
      evidence,
      ready: signed('ready'),
    }),
    restored: struct({ type: constant('restored'), configuration, from: clusterId }),
  },
  'no reason of a change',
);

export const successor: Codec<Successor, ClientContext> = converted(
  layout,
  ({ configuration: next, reason }: Successor) => ({ configuration: next, ...reason }),
  ({ configuration: next, ...reason }) => ({ configuration: next, reason }),
);
