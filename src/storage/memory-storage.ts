/**
 * Keeps a node's data in memory, for tests. The data is tied to the MemoryStore object with which the node is started.
 * Restarting with the same object is like restarting from disk. With another object the node has forgotten its
 * promises, so it needs a new key or a new cluster (A5).
 */
import { MemoryLevel } from 'memory-level';
import { equalBytes } from '../base/bytes.ts';
import type { Hash } from '../consensus/model/ids.ts';
import { EpochHistory } from '../crypto/epochs.ts';
import type { SnapshotPartStore } from '../replica/snapshots/ports.ts';
import { parseGenesis } from '../wire/genesis.ts';
import { nativeDigest, deriveKeyPair } from '../platform/native-crypto.ts';
import { DiskError } from './disk-error.ts';
import type { NodeStorage } from './node-storage.ts';
import { NodeKeys } from './node-keys.ts';

/** The files that a data directory would contain. */
export interface MemoryStore {
  /** The text of `genesis.json`. */
  readonly genesis: string;
  /** The 32-byte secret key of a node that the genesis lists. */
  readonly secretKey: Uint8Array;
}

const PATH = '(memory)';

interface Disk {
  readonly log: MemoryDatabase;
  readonly state: MemoryDatabase;
  readonly parts: MemoryParts;
  readonly keys: NodeKeys;
  writes: number;
  isInUse: boolean;
}

const disks = new WeakMap<MemoryStore, Disk>();

/**
 * Opens a node's data, which is empty the first time.
 *
 * @throws DiskError `genesis-invalid`, `key-not-listed`, `data-locked`
 */
export async function openInMemoryStorage(store: MemoryStore): Promise<NodeStorage> {
  const { genesis: text, secretKey } = store;
  const parsed = parseGenesis(text, nativeDigest);
  if (!parsed.ok)
    throw new DiskError('genesis-invalid', PATH, `invalid genesis document: ${parsed.reason}`);
  const { genesis } = parsed;
  // The caller may wipe or reuse its array.
  const own = deriveKeyPair(new Uint8Array(secretKey));
  const { members } = genesis.configuration;
  const member = members.find((each) => equalBytes(each.publicKey, own.publicKey));
  if (member === undefined)
    throw new DiskError('key-not-listed', PATH, 'the genesis document lists no node with this key');
  const disk: Disk = disks.get(store) ?? {
    log: new MemoryDatabase(),
    state: new MemoryDatabase(),
    parts: new MemoryParts(),
    keys: NodeKeys.inMemory(member.id, own),
    writes: 0,
    isInUse: false,
  };
  if (disk.isInUse) throw new DiskError('data-locked', PATH, 'another node uses this store');
  disks.set(store, disk);
  disk.isInUse = true;
  const { log, state, parts, keys } = disk;
  await Promise.all([log.open(), state.open()]);
  const close = async (): Promise<void> => {
    await Promise.all([log.close(), state.close()]);
    disk.isInUse = false;
  };
  return {
    path: PATH,
    genesis,
    self: member.id,
    keys,
    known: new EpochHistory(genesis.entry),
    log,
    state,
    mark: {
      get writes() {
        return disk.writes;
      },
      advance: (count) => void (disk.writes = count),
    },
    measureDisk: () => Promise.resolve(null),
    openParts: () => Promise.resolve(parts),
    damage: { log: null, state: null },
    forgetDamage: () => Promise.resolve(),
    saveEpochs: () => Promise.resolve(),
    reassign: () => state.clear(),
    retire: () => Promise.resolve(),
    close,
    [Symbol.asyncDispose]: close,
  };
}

class MemoryParts implements SnapshotPartStore {
  readonly #parts = new Map<Hash, Uint8Array>();

  has(digest: Hash): boolean {
    return this.#parts.has(digest);
  }

  read(digest: Hash): Promise<Uint8Array | null> {
    return Promise.resolve(this.#parts.get(digest) ?? null);
  }

  write(digest: Hash, bytes: Uint8Array): Promise<void> {
    this.#parts.set(digest, bytes);
    return Promise.resolve();
  }

  keep(digests: ReadonlySet<Hash>): Promise<void> {
    for (const digest of this.#parts.keys()) if (!digests.has(digest)) this.#parts.delete(digest);
    return Promise.resolve();
  }
}

/**
 * An encoding that copies keys and values. A record is often a small view of a large buffer, and storing the view would
 * keep the whole buffer in memory.
 */
const COPIED = {
  name: 'copied',
  format: 'view',
  encode: (bytes: Uint8Array): Uint8Array => new Uint8Array(bytes),
  decode: (bytes: Uint8Array): Uint8Array => bytes,
} as const;

class MemoryDatabase extends MemoryLevel<Uint8Array, Uint8Array> {
  constructor() {
    super({ storeEncoding: 'view', keyEncoding: COPIED, valueEncoding: COPIED });
  }
}
