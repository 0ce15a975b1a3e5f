/** A cluster of Node processes: the parts that Tangaroa, plain Raft and the steps of the ablation have in common. */
import { on } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { RunningCluster } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import type { ControlRequest } from './preload.ts';
import { startProcessCluster } from './process-cluster.ts';
import type {
  ProcessSupervisor,
  SupervisedProcess,
} from '../../scripts/lib/processes/supervisor.ts';

const PRELOAD = compiledModuleUrl('cluster/preload').href;
const CONTROL_MS = 5_000;
/** V8 takes a pause for idleness. Its memory reducer would then shrink the heap, and discard the code of the warm-up. */
export const KEEP_WARM_FLAG = '--no-memory-reducer';

interface NodeProgram {
  name: string;
  program: URL;
  args: readonly string[];
}

/** Sends a request to `preload.ts`. Returns null if the process does not answer in time, or with no number. */
async function control(
  { process: node }: SupervisedProcess,
  type: ControlRequest,
): Promise<number | null> {
  // `AbortSignal.timeout` would let this process exit while it waits for a node that was killed.
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), CONTROL_MS);
  const answers = on(node, 'message', { signal: timeout.signal });
  try {
    node.send(type, () => undefined);
    for await (const [answer] of answers as AsyncIterable<[{ type: string; value?: number }]>)
      if (answer.type === type) return answer.value ?? null;
  } catch {
    // The process has ended, or the time is over.
  } finally {
    clearTimeout(timer);
  }
  return null;
}

/** Pauses or continues a process that has loaded `preload.ts`. A paused one sends no heartbeats and compacts nothing. */
export async function setProcessPaused(child: SupervisedProcess, isPaused: boolean): Promise<void> {
  if (isPaused) await control(child, 'stop-clock');
  // Windows lacks these signals. There, the stopped clock alone holds back the heartbeats.
  if (process.platform !== 'win32') child.process.kill(isPaused ? 'SIGSTOP' : 'SIGCONT');
  if (!isPaused) await control(child, 'start-clock');
}

/** Starts one process for each program, with `preload.ts`. The logs go to `directory`. */
export function startNodeCluster(
  directory: string,
  programs: readonly NodeProgram[],
  { driver, target }: { driver: URL; target: unknown },
  children: ProcessSupervisor,
): RunningCluster {
  return startProcessCluster({
    driver: driver.href,
    target,
    starts: programs.map(({ name, program, args }) => ({
      name,
      start: () =>
        children.spawn(
          name,
          process.execPath,
          [KEEP_WARM_FLAG, '--import', PRELOAD, fileURLToPath(program), ...args],
          { logFile: join(directory, `${name}.log`), ipc: true },
        ),
    })),
    loopDelay: (child) => control(child, 'loop-delay'),
    setPaused: setProcessPaused,
  });
}
