/** The most memory that one of several processes has used. Only Linux provides this figure. */
import { sampleProcess } from '../../lib/host/proc.ts';

export class PeakMemory {
  /** Null if no sample had a figure. */
  bytes: number | null = null;

  /** The system forgets the peak of a process that ends. So sample often if processes may restart. */
  sample(pids: readonly number[]): void {
    for (const pid of pids) {
      const peakBytes = sampleProcess(pid)?.peakBytes;
      if (peakBytes !== undefined) this.bytes = Math.max(this.bytes ?? 0, peakBytes);
    }
  }
}
