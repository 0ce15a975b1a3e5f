import type { Naming } from '../consensus/model/entry.ts';
import type { ClusterId, Digest } from '../consensus/model/ids.ts';
import { namingOf } from './protocol.ts';
import type { ProtocolName } from './protocol.ts';

/** What decoders need besides the bytes. They always recompute derived values, such as hashes. */
export interface WireContext {
  readonly clusterId: ClusterId;
  readonly digest: Digest;
  readonly naming: Naming;
}

export function contextOf(
  {
    clusterId,
    document,
  }: Pick<WireContext, 'clusterId'> & {
    readonly document: { readonly protocol: ProtocolName };
  },
  digest: Digest,
): WireContext {
  return { clusterId, digest, naming: namingOf(document.protocol, digest) };
}

/** The part of the context that messages without entries need, such as those between clients and nodes. */
export type ClientContext = Omit<WireContext, 'naming'>;
