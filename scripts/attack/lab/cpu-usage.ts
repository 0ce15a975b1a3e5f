/** How much CPU time attacker and honest nodes use. Only Linux provides these figures. */
import { sampleEndedChildrenCpuUs, sampleMachineCpu, sampleProcess } from '../../lib/host/proc.ts';

/** Average numbers of busy or idle cores; null if the system does not provide them. */
export interface CpuUsage {
  readonly all: number;
  /** Idle cores before the attack. */
  readonly idle: number | null;
  /** Idle cores during the attack. */
  readonly idleDuring: number | null;
  /** How much more the attacker used during the attack than before; negative if it used less. */
  readonly rogue: number | null;
  /** The cores that all honest nodes used before the attack. */
  readonly honest: number | null;
  /** The cores that all honest nodes used during the attack. */
  readonly honestDuring: number | null;
}

/** Counters at one moment, in microseconds of CPU time; null if the system does not provide them. */
export interface CpuSample {
  readonly atMs: number;
  /** All cores of the machine. */
  readonly busyUs: number | null;
  readonly attackerUs: number | null;
  /** All honest nodes. */
  readonly honestUs: number | null;
}

export function takeCpuSample(attackerUs: number | null, honestUs: number | null): CpuSample {
  const busyUs = sampleMachineCpu()?.busyUs ?? null;
  return { atMs: performance.now(), busyUs, attackerUs, honestUs };
}

/** The cores used before the attack, from `begin` to `attack`, and during it, from `attack` to `end`. */
export function cpuUsageOf(
  all: number,
  begin: CpuSample,
  attack: CpuSample,
  end: CpuSample,
): CpuUsage {
  const used = (
    of: keyof Omit<CpuSample, 'atMs'>,
    from: CpuSample,
    to: CpuSample,
  ): number | null => {
    const [fromUs, toUs] = [from[of], to[of]];
    return fromUs === null || toUs === null
      ? null
      : (toUs - fromUs) / 1_000 / (to.atMs - from.atMs);
  };
  const idle = (from: CpuSample, to: CpuSample): number | null => {
    const busy = used('busyUs', from, to);
    return busy === null ? null : Math.max(0, all - busy);
  };
  const [before, during] = [used('attackerUs', begin, attack), used('attackerUs', attack, end)];
  return {
    all,
    idle: idle(begin, attack),
    idleDuring: idle(attack, end),
    rogue: before === null || during === null ? null : during - before,
    honest: used('honestUs', begin, attack),
    honestDuring: used('honestUs', attack, end),
  };
}

/**
 * The CPU time in microseconds that a process has used since it started; null if there is no process, or no such
 * figure.
 */
export function processCpuTimeUs(pid: number | undefined): number | null {
  return pid === undefined ? null : (sampleProcess(pid)?.cpuUs ?? null);
}

/**
 * The CPU time in microseconds of these nodes, and of all child processes that have ended. So the count of a node does
 * not fall when it restarts. Null if one of the nodes does not run.
 */
export function cpuTimeAcrossRestartsUs(pids: readonly (number | undefined)[]): number | null {
  const times = [sampleEndedChildrenCpuUs(), ...pids.map(processCpuTimeUs)];
  return times.every((us) => us !== null) ? times.reduce((sum, us) => sum + us) : null;
}
