import type {
  DatabaseBatch,
  DatabaseIterator,
  DatabaseSnapshot,
  MachineDatabase,
} from '../../src/machine/database.ts';
import type { MemoryDatabase } from '../../scripts/lib/fixtures/machine.ts';

/** A database with batches that a test controls. Everything else is that of the real one. */
export class FaultyDatabase implements MachineDatabase {
  readonly real: MachineDatabase;
  /** The number of written batches. */
  batches = 0;
  fault: 'none' | 'lost' | 'written-and-lost' = 'none';
  /** Batches wait until this resolves. */
  gate: Promise<void> = Promise.resolve();

  constructor(real: MemoryDatabase) {
    this.real = real;
  }
  open(): Promise<void> {
    return this.real.open();
  }
  close(): Promise<void> {
    return Promise.resolve();
  }
  getSync(...read: Parameters<MachineDatabase['getSync']>): Uint8Array | undefined {
    return this.real.getSync(...read);
  }
  iterator(...range: Parameters<MachineDatabase['iterator']>): DatabaseIterator {
    return this.real.iterator(...range);
  }
  snapshot(): DatabaseSnapshot {
    return this.real.snapshot();
  }
  batch(): DatabaseBatch {
    const batch = this.real.batch();
    const write = async (): Promise<void> => {
      this.batches++;
      await this.gate;
      if (this.fault === 'lost') throw new Error('disk full');
      await batch.write();
      if (this.fault === 'written-and-lost') throw new Error('disk gone');
    };
    return { put: (k, v) => batch.put(k, v), del: (k) => batch.del(k), write };
  }
}
