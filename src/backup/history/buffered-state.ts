/** Collects the writes of many entries in memory, because a write to LevelDB costs more than executing a small entry. */
import { ByteWriter } from '../../base/writer.ts';
import type {
  DatabaseBatch,
  DatabaseIterator,
  DatabaseKeyRange,
  DatabaseSnapshot,
  MachineDatabase,
} from '../../machine/database.ts';
import { WriteOverlay } from '../../machine/overlay.ts';

/** A scan sorts the keys in memory, and each write keeps the buffer of its entry. So the bounds are low. */
const WRITES_MAX = 4_096;
const BYTES_MAX = 4_194_304;

/** For a replay, which answers no queries, and may lose its writes. */
export class BufferedState implements MachineDatabase {
  readonly #database: MachineDatabase;
  #pending: WriteOverlay;
  #bytes = 0;

  constructor(database: MachineDatabase) {
    this.#database = database;
    this.#pending = this.#emptyOverlay();
  }

  #emptyOverlay(): WriteOverlay {
    return new WriteOverlay(this.#database, 0, new ByteWriter(0));
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    return this.#pending.getSync(key);
  }

  iterator(range: DatabaseKeyRange): DatabaseIterator {
    return this.#pending.iterator(range);
  }

  snapshot(): DatabaseSnapshot {
    throw new Error('a replay answers no queries');
  }

  batch(): DatabaseBatch {
    return {
      put: (key, value) => {
        this.#bytes += key.length + value.length;
        this.#pending.put(key, value);
      },
      del: (key) => this.#pending.delete(key),
      write: async () => {
        if (this.#pending.count >= WRITES_MAX || this.#bytes >= BYTES_MAX) await this.flush();
      },
    };
  }

  async flush(): Promise<void> {
    await this.#pending.write(this.#database);
    this.#pending = this.#emptyOverlay();
    this.#bytes = 0;
  }

  open(): Promise<void> {
    return this.#database.open();
  }

  close(): Promise<void> {
    return this.#database.close();
  }
}
