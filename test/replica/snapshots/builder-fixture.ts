/** A node's state in memory, and its snapshots. */
import { expect } from 'vitest';
import { compareBytes, utf8 } from '../../../src/base/bytes.ts';
import { ZERO_HASH, type Hash, type LogIndex } from '../../../src/consensus/model/ids.ts';
import { nativeDigest as digest } from '../../../src/platform/native-crypto.ts';
import { SnapshotRangeTracker } from '../../../src/replica/snapshots/snapshot-layout.ts';
import type { SnapshotSizeSettings } from '../../../src/replica/snapshots/ports.ts';
import { SnapshotBuilder } from '../../../src/replica/snapshots/snapshot-builder.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import { MemoryPartStore } from './memory-parts.ts';
import type { DueSnapshot } from '../../../src/replica/snapshots/schedule.ts';

const { genesis } = makeTestCluster();
/** With these sizes, parts are small, and the log outruns a snapshot after ten entries. */
export const sizes: SnapshotSizeSettings = {
  spacingBytesMin: 10 * genesis.payload.length,
  spacingOfState: 0,
  partBytesMin: 60,
  partBytesMax: 240,
};

/** A state, and a node that takes snapshots of it. */
export class SnapshotBuilderFixture {
  readonly state = new Map<string, string>();
  readonly layout = new SnapshotRangeTracker();
  readonly parts = new MemoryPartStore();
  /** The keys that were read for snapshots. */
  read: string[] = [];
  roundMs = 2;
  /** Called with the length of each pause. */
  onRest: (ms: number) => void = () => undefined;
  #nowMs = 0;
  #index = 1;
  readonly #onBuilt = new Map<number, (snapshot: Hash | undefined) => void>();
  /** The indexes of the finished snapshots, and the number of frozen states. */
  readonly built: number[] = [];
  frozen = 0;
  readonly builder = new SnapshotBuilder({
    digest,
    sizes,
    parts: this.parts,
    layout: this.layout,
    clock: {
      now: () => ({ monotonicMs: this.#nowMs, wallMs: 0 }),
      defer: queueMicrotask,
      every: (ms, callback) => {
        this.onRest(ms);
        return clearImmediate.bind(null, setImmediate(callback));
      },
    },
    log: (_, code, text) => expect.unreachable(`${code}: ${text}`),
    onUnreadable: (error) => expect.unreachable(String(error)),
    onBuilt: (own) => {
      this.built.push(own?.position.index ?? 0);
      this.#onBuilt.get(own?.position.index ?? 0)?.(own?.snapshot);
    },
    openState: () => {
      this.frozen++;
      const then = [...this.state].map(([key, value]) => [utf8(key), utf8(value)] as const);
      then.sort(([a], [b]) => compareBytes(a, b));
      const close = (): Promise<void> => Promise.resolve();
      return {
        iterator: ({ gte, lt }) => {
          const left = then.filter(
            ([key]) => compareBytes(gte, key) <= 0 && compareBytes(key, lt) < 0,
          );
          this.read.push(...left.map(([key]) => Buffer.from(key).toString()));
          const nextv = () => {
            this.#nowMs += this.roundMs;
            return Promise.resolve(left.splice(0, 3));
          };
          return { nextv, close };
        },
        close: async () => void this.frozen--,
      };
    },
  });

  write(key: string, value: string | null): void {
    this.layout.written(utf8(key));
    if (value === null) this.state.delete(key);
    else this.state.set(key, value);
  }

  /** Takes a snapshot for a backup, or one that is due. */
  async takeSnapshot(isOrdered = true): Promise<Hash | undefined> {
    const cut = new Promise<Hash | undefined>((resolve) => this.#onBuilt.set(this.#index, resolve));
    this.apply(isOrdered ? 'backup' : 'mark');
    return cut;
  }

  /** Applies the next entry, after which a snapshot is due if it has a cause. Returns its index. */
  apply(cause?: DueSnapshot['cause'], isWorthwhile = (): boolean => true): LogIndex {
    const header = { ...genesis.header, index: this.#index++ as LogIndex };
    this.builder.applied({ ...genesis, header }, ZERO_HASH, cause ? { cause, isWorthwhile } : null);
    return header.index;
  }

  /** The snapshot that a node would take if it had just started. */
  async takeFreshSnapshot(): Promise<Hash | undefined> {
    const other = new SnapshotBuilderFixture();
    for (const [key, value] of this.state) other.state.set(key, value);
    other.#index = this.#index;
    return other.takeSnapshot();
  }
}
