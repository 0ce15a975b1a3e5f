/** Builds the header of every response, with etcd's numeric cluster and member ids. */
import { createHash } from 'node:crypto';
import { toProtoUint64, type Int64 } from './messages/numbers.ts';
import type { OutboundProto } from './messages/types.ts';
import type { EtcdStateReader } from './state/state-reader.ts';

/** Derives an id from the first 64 bits of the name's digest. An id is never 0. */
function idFromName(name: string): Int64 {
  const number = createHash('sha256').update(name).digest().readBigUInt64BE();
  return toProtoUint64(number === 0n ? 1n : number);
}

export function etcdMemberId(cluster: string, name: string): Int64 {
  return idFromName(`${cluster} ${name}`);
}

export class ResponseHeaderBuilder {
  readonly #state: EtcdStateReader;
  readonly #cluster: Int64;
  readonly #member: Int64;

  /** `cluster` is the name of the cluster, and `own` is the name of this node. */
  constructor(state: EtcdStateReader, cluster: string, own: string) {
    this.#state = state;
    this.#cluster = idFromName(cluster);
    this.#member = etcdMemberId(cluster, own);
  }

  of(revision: number): OutboundProto<'ResponseHeader'> {
    const { term } = this.#state.progress;
    return { cluster_id: this.#cluster, member_id: this.#member, revision, raft_term: term };
  }
}
