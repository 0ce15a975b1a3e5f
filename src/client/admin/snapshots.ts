/** B1, B2: asks the nodes to take a snapshot, and downloads it in chunks. For the roles `admin` and `backup`. */
import { roleHasPrivilege } from '../../base/role.ts';
import type { Hash, LogIndex, NodeId } from '../../consensus/model/ids.ts';
import { SNAPSHOT_COMMAND } from '../../machine/built-in-query.ts';
import {
  snapshotInfoCodec,
  snapshotQueryCodec,
  type SnapshotInfo,
  type SnapshotQuery,
} from '../../wire/snapshot-query.ts';
import { decodeAnyCommandResult } from '../answers.ts';
import type { ClientEngine } from '../engine.ts';
import {
  clientError,
  incompatibleVersionError,
  commandNotExecutedError,
} from '../error-messages.ts';
import type { AbortSignalLike, CallOptions } from '../ports.ts';
import { agreedResult } from '../reads/quorum-reads.ts';
import type { LocalReadOptions, LocalReadAnswer } from '../reads/local-reads.ts';

/** The size of an encoded error. The description of a snapshot is always longer. */
const ERROR_BYTES = 3;

export interface SnapshotReport extends SnapshotInfo {
  /** The log index that the node had applied. */
  readonly applied: number;
}

export class SnapshotClient {
  readonly #engine: ClientEngine;

  constructor(engine: ClientEngine) {
    this.#engine = engine;
  }

  /** Returns the log index at which the nodes take the snapshot. */
  async order(options?: CallOptions): Promise<LogIndex> {
    const { role } = this.#engine.identity.client;
    if (!roleHasPrivilege(role, 'backup'))
      throw clientError(
        'forbidden',
        `only the roles admin and backup may request a snapshot, but this client has the role ${role}`,
      );
    const { index } = await this.#engine.pipeline.send('snapshot', SNAPSHOT_COMMAND, options);
    return Number(index) as LogIndex;
  }

  /** The index of the last executed entry, from a quorum read (C5); null if the nodes do not agree in time. */
  async newest(signal?: AbortSignalLike): Promise<LogIndex | null> {
    // Every state machine rejects this query with the same error. Only the log index in the answer is used.
    const agreed = await this.#engine.polls.inquire(
      {
        type: 'query',
        bytes: SNAPSHOT_COMMAND,
        since: null,
        settlesWrites: false,
        judge: agreedResult,
      },
      { signal },
    );
    return agreed === null ? null : (agreed.index as LogIndex);
  }

  /** Asks a node about the snapshot at `index`. */
  async about(node: NodeId, index: LogIndex, options?: CallOptions): Promise<SnapshotReport> {
    const { result, index: applied } = await this.#ask(node, { type: 'about', index }, options);
    const answer = snapshotInfoCodec.decode(result);
    if (!answer.ok) throw incompatibleVersionError('not-applied');
    return { ...answer.value, applied };
  }

  /**
   * Reads a chunk of a snapshot part or manifest, at the byte offset `from`. The answer is empty if the node does not
   * have that part. The caller must verify the digest of the whole part.
   */
  piece(node: NodeId, digest: Hash, from: number, options?: CallOptions): Promise<LocalReadAnswer> {
    // Other nodes have the chunk, too, so the client does not wait for a node that has disconnected.
    const round = { waiting: new Set<never>(), hasAnswer: true };
    // On a slow link, a repeat would fetch the chunk twice. The caller asks another node instead.
    return this.#ask(node, { type: 'piece', digest, from }, options, { round, isRepeated: false });
  }

  async #ask(
    node: NodeId,
    query: SnapshotQuery,
    options: CallOptions | undefined,
    asking?: LocalReadOptions,
  ): Promise<LocalReadAnswer> {
    const answer = await this.#engine.reads.ask(
      node,
      snapshotQueryCodec.encode(query),
      options,
      asking,
    );
    // A part may hold any bytes, also those of an error. Only its digest decides, which the caller checks for later chunks.
    if (query.type === 'piece' && (query.from > 0 || answer.digest === query.digest)) return answer;
    const error =
      answer.result.length === ERROR_BYTES ? decodeAnyCommandResult(answer.result) : null;
    if (error?.type === 'error') throw commandNotExecutedError(error);
    return answer;
  }
}
