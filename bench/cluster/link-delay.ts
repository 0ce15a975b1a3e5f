/** Clusters with distant nodes and clients: every link leads through a relay. */
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { BenchSubject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { withCompanionProcess } from './process-cluster.ts';
import type {
  ProcessSupervisor,
  SupervisedProcess,
} from '../../scripts/lib/processes/supervisor.ts';

const RELAY = fileURLToPath(compiledModuleUrl('cluster/relay'));

/** Starts a relay for the target ports, and returns the relay's port for each of them. */
export async function startRelay(
  targets: readonly number[],
  { directory, children }: { directory: string; children: ProcessSupervisor },
): Promise<{ relay: SupervisedProcess; ports: readonly number[] }> {
  const ports = await findFreePorts('127.0.0.1', targets.length);
  const routes = ports.map((port, at) => `${port}:${targets[at]}`);
  const relay = children.spawn('relay', process.execPath, [RELAY, ...routes], {
    logFile: join(directory, 'relay.log'),
    ipc: true,
  });
  const ended = relay.ended.then((how) => {
    throw new Error(`the relay ${how}`);
  });
  await Promise.race([once(relay.process, 'message'), ended]);
  // From here on, the cluster watches for the end of the relay.
  ended.catch(() => undefined);
  return { relay, ports };
}

/**
 * The delay applies in each direction, between any two nodes and between clients and nodes. It begins after the
 * cluster's warm-up, whose thousands of single puts would take minutes with it.
 */
export function withLinkDelay(subject: BenchSubject, delayMs: number): BenchSubject {
  return {
    ...subject,
    start: async (directory, nodes, context) => {
      let relay = null as SupervisedProcess | null;
      const cluster = await subject.start(directory, nodes, {
        ...context,
        relayPorts: async (targets) => {
          const started = await startRelay(targets, { ...context, directory });
          ({ relay } = started);
          return started.ports;
        },
      });
      if (relay === null) throw new Error(`${subject.label} cannot be put behind a relay`);
      const beforeTurn = () => new Promise((resolve) => relay?.process.send(delayMs, resolve));
      return withCompanionProcess({ ...cluster, beforeTurn }, relay);
    },
  };
}
