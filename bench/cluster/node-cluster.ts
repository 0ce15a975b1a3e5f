/** A cluster of Node processes: the parts that Tangaroa, plain Raft and the steps of the ablation have in common. */
import { on } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { Cluster } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import type { Child, Children } from './children.ts';
import { makeCluster } from './process-cluster.ts';

const PRELOAD = compiledModuleUrl('cluster/preload').href;
const LOOP_DELAY_MS = 2_000;

interface LoopDelay {
  type: string;
  worstMs: number;
}

interface NodeProgram {
  name: string;
  program: URL;
  args: readonly string[];
}

/** @returns milliseconds, or null where it does not tell in time */
async function askLoopDelay({ process: node }: Child): Promise<number | null> {
  const answers = on(node, 'message', { signal: AbortSignal.timeout(LOOP_DELAY_MS) });
  try {
    node.send('loop-delay', () => undefined);
    for await (const [message] of answers as AsyncIterable<[LoopDelay]>)
      if (message.type === 'loop-delay') return message.worstMs;
  } catch {
    // The process has ended, or the time is over.
  }
  return null;
}

/**
 * Starts one process for each program. Each is preloaded with the monitor of its event loop.
 *
 * @param directory for the logs
 */
export function startNodeCluster(
  directory: string,
  programs: readonly NodeProgram[],
  { driver, target }: { driver: URL; target: unknown },
  children: Children,
): Cluster {
  return makeCluster({
    driver: driver.href,
    target,
    starts: programs.map(({ name, program, args }) => ({
      name,
      start: () =>
        children.spawn(
          name,
          process.execPath,
          ['--import', PRELOAD, fileURLToPath(program), ...args],
          { logFile: join(directory, `${name}.log`), ipc: true },
        ),
    })),
    loopDelay: askLoopDelay,
  });
}
