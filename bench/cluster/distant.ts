/** Clusters with distant nodes and clients: every link leads through a relay. */
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../src/network/free-ports.ts';
import type { Subject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import type { Child, Children } from './children.ts';
import { withCompanion } from './companion.ts';

const RELAY = fileURLToPath(compiledModuleUrl('cluster/relay'));

/**
 * @param targets ports that processes listen at
 * @returns the ports at which these are reached from afar
 */
export async function startRelay(
  targets: readonly number[],
  { delayMs, directory, children }: { delayMs: number; directory: string; children: Children },
): Promise<{ relay: Child; ports: readonly number[] }> {
  const ports = await freePorts('127.0.0.1', targets.length);
  const lines = ports.map((port, at) => `${port}:${targets[at]}`);
  const relay = children.spawn('relay', process.execPath, [RELAY, String(delayMs), ...lines], {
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

/** @param delayMs in each direction, between any two nodes and between clients and nodes */
export function distant(subject: Subject, delayMs: number): Subject {
  return {
    ...subject,
    start: async (directory, nodes, context) => {
      let relay: Child | null = null;
      const cluster = await subject.start(directory, nodes, {
        ...context,
        reach: async (targets) => {
          const started = await startRelay(targets, { ...context, delayMs, directory });
          ({ relay } = started);
          return started.ports;
        },
      });
      if (relay === null) throw new Error(`${subject.label} cannot be put behind a relay`);
      return withCompanion(cluster, relay);
    },
  };
}
