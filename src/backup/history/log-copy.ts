/** B7: a private copy of the log of a node that may run, with the proof of its end. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { parentPosition, type Entry } from '../../consensus/model/entry.ts';
import type { EntryHeader } from '../../consensus/model/header.ts';
import type { LogIndex } from '../../consensus/model/ids.ts';
import { exists } from '../../platform/exists.ts';
import { customStateMachineName, readGenesis } from '../../storage/data-directory.ts';
import { openLevel, type NodeDatabase } from '../../storage/databases.ts';
import { toDiskError } from '../../storage/disk-error.ts';
import { directorySize, spaceToRewrite } from '../../storage/disk-use.ts';
import { GENESIS_FILE_NAME } from '../../storage/epochs-file.ts';
import { checkDatabase } from '../../storage/leveldb/check.ts';
import { copyLiveDatabase } from '../../storage/leveldb/live-copy.ts';
import type { LogReader } from '../../storage/log-database.ts';
import { descendEntryChain, readEntryChain } from '../../storage/log-entries.ts';
import { NODE_KEY_FILE } from '../../storage/node-keys.ts';
import { decodeEntryRecord } from '../../wire/record.ts';
import { BackupError } from '../backup-error.ts';
import { readStoppedNodeLog, type StoppedNodeLog } from '../offline-log.ts';
import { backupVerifyContextFor, type BackupVerifyContext } from '../proven-snapshot.ts';
import { chainEntryAt, chooseRecoveryChain, type RecoveryChain } from '../recovery-chain.ts';
import { requireRegularFiles, sourceKindOf } from '../special-files.ts';
import { copyDatabase, openCopiedNode, type StoppedNode } from '../stopped-node.ts';
import type { ScratchDirectory } from './scratch.ts';

const BATCH = { countMax: 1_024, bytesMax: 1_048_576 } as const;
const READ_AHEAD = { rows: 256, bytes: 262_144 } as const;
/** LevelDB maps each table that it reads into memory until it is closed. So it is reopened after this many bytes. */
const MAPPED_BYTES_MAX = 16_777_216;
/** About what the record of an entry takes beside its payload. */
const ENTRY_OVERHEAD_BYTES = 150;

interface ProvenLog {
  readonly node: StoppedNode;
  readonly verifier: BackupVerifyContext;
  readonly log: StoppedNodeLog;
  readonly chain: RecoveryChain;
  /** The last entry that a quorum has provably committed. Later ones may never take effect. */
  readonly certified: EntryHeader;
}

export class LogCopy implements AsyncDisposable {
  readonly proven: ProvenLog;
  readonly #path: string;
  #database: NodeDatabase;
  #mappedBytes: number = Infinity;

  private constructor(proven: ProvenLog, path: string) {
    this.proven = proven;
    this.#path = path;
    this.#database = proven.node.database;
  }

  /** @throws BackupError, DiskError, DamageError */
  static async open(path: string, scratch: ScratchDirectory): Promise<LogCopy> {
    const node = await copyNode(path, scratch);
    try {
      if (customStateMachineName(node.genesis.document.service, node.machine) !== undefined)
        throw unsupported(path, 'belongs to a state machine of your own');
      const verifier = backupVerifyContextFor([node]);
      const log = await readStoppedNodeLog(node, null, verifier);
      const chain = await chooseRecoveryChain([log], verifier);
      const certified = (await chainEntryAt(chain, chain.certified, verifier))?.header;
      if (certified === undefined) throw new Error('the chain contains its certified entries');
      return new LogCopy({ node, verifier, log, chain, certified }, join(scratch.path, 'log'));
    } catch (error) {
      await node[Symbol.asyncDispose]();
      throw error;
    }
  }

  async #reopenIfDue(): Promise<void> {
    if (this.#mappedBytes < MAPPED_BYTES_MAX) return;
    await this.#database.close();
    this.#database = await openLevel(this.#path, 'log');
    this.#mappedBytes = 0;
  }

  readonly #decode = (record: Uint8Array): ReturnType<typeof decodeEntryRecord> => {
    this.#mappedBytes += record.length + ENTRY_OVERHEAD_BYTES;
    return decodeEntryRecord(record, this.proven.verifier.context);
  };

  /** Follows the hashes down from the last committed entry, as far as the entries are stored and intact. */
  async *descend(): AsyncGenerator<Entry, void, undefined> {
    let next = this.proven.log.recovered.committed;
    do {
      await this.#reopenIfDue();
      const top = next;
      for await (const entry of descendEntryChain(
        readingAhead(this.#database),
        top,
        this.#decode,
      )) {
        yield entry;
        next = parentPosition(entry.header);
        if (this.#mappedBytes >= MAPPED_BYTES_MAX) break;
      }
      if (next === top) return;
    } while (this.#mappedBytes >= MAPPED_BYTES_MAX);
  }

  /** Yields the entries above `index` in batches, the uncommitted ones last. `descend` must have reached that index. */
  async *ascend(index: number): AsyncGenerator<readonly Entry[], void, undefined> {
    const { committed: to } = this.proven.log.recovered;
    for (let from = index + 1; from <= to.index;) {
      await this.#reopenIfDue();
      const bounds = { from: from as LogIndex, to, ...BATCH };
      const entries = await readEntryChain(readingAhead(this.#database), bounds, this.#decode);
      yield entries;
      from += entries.length;
    }
    yield this.proven.chain.tail;
  }

  async delete(): Promise<void> {
    await this.#database.close();
    await rm(this.#path, { recursive: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#database.close();
  }
}

/** Each read goes through another thread, so a long scan takes many rows at once. */
function readingAhead(database: NodeDatabase): LogReader {
  return {
    iterator: (range) => {
      const rows = database.iterator({ ...range, highWaterMarkBytes: READ_AHEAD.bytes });
      return { nextv: () => rows.nextv(READ_AHEAD.rows), close: () => rows.close() };
    },
  };
}

function unsupported(path: string, what: string): BackupError {
  const reason = `${what}. Only the key-value and etcd services of the protocol tangaroa have a history`;
  return new BackupError('unsupported', path, reason);
}

/** @throws BackupError, DiskError */
export async function requireNodeLog(path: string): Promise<void> {
  const kind = await sourceKindOf(path);
  if (kind === 'backup')
    throw new BackupError(
      'unsupported',
      path,
      'is a backup, which has no history: name the directory of a node',
    );
  if (kind === null)
    throw new BackupError(
      'unreadable',
      path,
      `${(await exists(path)) ? "has no folder 'log'" : 'does not exist'}: name the directory of a node that has run, or a copy of its log`,
    );
  // An operator may have moved the folders of a node to other disks. A copy from another party has no key.
  await requireRegularFiles(path, { followsFolders: await exists(join(path, NODE_KEY_FILE)) });
}

async function copyNode(path: string, scratch: ScratchDirectory): Promise<StoppedNode> {
  const genesis = await readGenesis(join(path, GENESIS_FILE_NAME));
  if (genesis.document.protocol === 'raft')
    throw unsupported(path, 'belongs to a plain Raft cluster, whose log proves nothing');
  const [from, to] = [join(path, 'log'), join(scratch.path, 'log')];
  const isCopied = await copyLiveDatabase(from, to, (bytes) => scratch.require(bytes)).catch(
    (error: unknown) => {
      throw toDiskError(from, error);
    },
  );
  // Opening repairs a damaged copy, which writes all of it again.
  const repairBytes = spaceToRewrite(await directorySize(from));
  const mayNeedRepair = async (): Promise<boolean> =>
    !isCopied || (await checkDatabase(to, { hasJournals: true })).damage !== null;
  if (!(await scratch.fits(repairBytes)) && (await mayNeedRepair()))
    await scratch.require(repairBytes);
  if (!isCopied) await copyDatabase(from, to);
  return openCopiedNode(path, scratch.path, genesis);
}
