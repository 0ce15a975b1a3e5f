/** B2: answers a backup client's queries for a snapshot's description or data. */
import { limits } from '../../base/limits.ts';
import { roleHasPrivilege } from '../../base/role.ts';
import { encodeError } from '../../machine/error-result.ts';
import type { RequestingClient } from '../../machine/raw.ts';
import { snapshotInfoCodec, type SnapshotQuery } from '../../wire/snapshot-query.ts';
import type { DiskQueryResult } from '../ports.ts';
import type { CheckpointTracker } from './checkpoints.ts';
import type { SnapshotManagerDeps } from './ports.ts';
import type { SnapshotBuilder } from './snapshot-builder.ts';

type BackupServerDeps = Pick<SnapshotManagerDeps, 'parts' | 'applied'>;

export class SnapshotBackupServer {
  readonly #deps: BackupServerDeps;
  readonly #builder: SnapshotBuilder;
  readonly #checkpoints: CheckpointTracker;

  constructor(deps: BackupServerDeps, builder: SnapshotBuilder, checkpoints: CheckpointTracker) {
    this.#deps = deps;
    this.#builder = builder;
    this.#checkpoints = checkpoints;
  }

  /** `machine` is the name of the state machine. */
  async answer(
    query: SnapshotQuery,
    { role }: RequestingClient,
    machine: string,
  ): Promise<DiskQueryResult> {
    const { parts, applied } = this.#deps;
    if (!roleHasPrivilege(role, 'backup')) return { result: encodeError('forbidden') };
    if (query.type === 'about') {
      const { index } = query;
      const isDue = applied() < index || this.#builder.has(index);
      const bytes = this.#builder.has(index) ? this.#builder.bytes : 0;
      const checkpoints = this.#checkpoints.at(index);
      return { result: snapshotInfoCodec.encode({ machine, isDue, bytes, checkpoints }) };
    }
    const { digest, from } = query;
    // An unreadable part is answered like a missing one, with no bytes. The client can get it from other nodes.
    const all = (await parts.read(digest).catch(() => null)) ?? new Uint8Array();
    const result = all.subarray(from, from + limits.snapshotPartBytesMax);
    return result.length > 0 && result.length === all.length ? { result, digest } : { result };
  }
}
