/**
 * A simulated node's data directory: its log, its state machine's data, its snapshot parts, and a separate counter of
 * log writes.
 */
import type { Random } from '../../../../src/base/random.ts';
import type { HashFunction, Hash } from '../../../../src/consensus/model/ids.ts';
import type { Position } from '../../../../src/consensus/model/position.ts';
import type { LogWriteCounter } from '../../../../src/storage/write-counter.ts';
import { entryKey, positionOfKey } from '../../../../src/storage/log-records.ts';
import { CrashPointTrigger } from './crash-point-trigger.ts';
import { SimDisk, type DiskImage, type SimDiskOptions } from './disk.ts';
import { SimSnapshotDisk } from './snapshot-disk.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';

interface Backup {
  readonly log: DiskImage;
  readonly state: DiskImage;
  readonly parts: ReadonlyMap<Hash, Uint8Array>;
  readonly writes: number;
}

export class SimDataDirectory {
  readonly log: SimDisk;
  readonly state: SimDisk;
  readonly parts: SimSnapshotDisk;
  /**
   * The counter of log writes, with which a node detects that its log has lost writes. In the simulator, the counter
   * itself never loses an update.
   */
  readonly mark: LogWriteCounter & { writes: number } = {
    writes: 0,
    advance(writes: number): void {
      this.writes = writes;
    },
  };
  /** Counts the completed writes to the log, the state and the snapshots. */
  readonly afterWrites: CrashPointTrigger = new CrashPointTrigger();
  #backup: Backup | null = null;
  #willRollBack = false;

  constructor(
    scheduler: VirtualTimeScheduler,
    { syncMs, readTiming, digest }: SimDiskOptions & { readonly digest: HashFunction },
  ) {
    const onWritten = (): void => this.afterWrites.touch();
    this.log = new SimDisk(scheduler, { syncMs, readTiming, onWritten });
    this.state = new SimDisk(scheduler, { syncMs: () => 0, readTiming, onWritten });
    const hasFailed = (): boolean => this.log.failure !== null;
    this.parts = new SimSnapshotDisk({ scheduler, syncMs, digest, hasFailed, onWritten });
  }

  hasEntry(position: Position): boolean {
    return this.log.level.getSync(entryKey(position)) !== undefined;
  }

  /** Simulates a power failure. */
  crash(random: Random): void {
    this.log.crash(random);
    this.state.crash(random);
    this.parts.close();
  }

  close(): void {
    this.log.close();
    this.state.close();
    this.parts.close();
  }

  /** Deletes the state, and with `withParts` also the snapshot parts. No process may be using the directory. */
  async loseState(withParts: boolean): Promise<void> {
    await this.state.load([]);
    if (withParts) this.parts.load(new Map());
  }

  /** D6: removes or damages one entry that `isDamaged` selects. No process may be using the directory. */
  async damageLog(isDamaged: (entry: Position) => boolean, random: Random): Promise<void> {
    const image = await this.log.image();
    const entries = image.filter(([key]) => {
      const position = positionOfKey(key);
      return position !== null && isDamaged(position);
    });
    // Do not damage the log of a node that has never written, because it could then not prove that it has made no
    // promises.
    if (entries.length === 0 || this.mark.writes === 0) return;
    const [key, value] = random.pick(entries);
    const at = random.below(value.length);
    const flipped = value.map((byte, i) => (i === at ? byte ^ (1 << random.below(8)) : byte));
    const isGone = random.chance(1, 2);
    const rest = image.filter((each) => each[0] !== key);
    await this.log.load(isGone ? rest : [...rest, [key, flipped]]);
  }

  async backUp(): Promise<void> {
    this.#backup = {
      log: await this.log.image(),
      state: await this.state.image(),
      parts: this.parts.files,
      writes: this.mark.writes,
    };
  }

  /** Makes the next start use the last backup, if there is one. */
  rollBack(): void {
    this.#willRollBack = this.#backup !== null;
  }

  get willRollBack(): boolean {
    return this.#willRollBack;
  }

  async restore(): Promise<void> {
    this.#willRollBack = false;
    if (this.#backup === null) return;
    this.mark.writes = this.#backup.writes;
    await this.log.load(this.#backup.log);
    await this.state.load(this.#backup.state);
    this.parts.load(this.#backup.parts);
  }
}
