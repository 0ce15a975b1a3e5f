/** Converts writes of the history to etcd's messages. */
import type { KeyWrite } from '../../machine/write.ts';
import { toProtoInt64 } from '../messages/numbers.ts';
import type { OutboundProto } from '../messages/types.ts';

export function toKeyValue({
  key,
  value,
  revision,
  created,
  version,
  lease,
}: KeyWrite): OutboundProto<'KeyValue'> {
  return {
    key,
    mod_revision: revision,
    // Etcd omits these fields for deletions.
    ...(value === null ? {} : { create_revision: created, version, value }),
    ...(lease === 0n ? {} : { lease: toProtoInt64(lease) }),
  };
}
