/** Nodes with busy admin ports: Prometheus scrapes each of them, and ten dashboards are open. */
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../src/network/free-ports.ts';
import type { Subject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { withCompanion } from './companion.ts';
import { startTangaroa } from './tangaroa.ts';

const WATCHER = fileURLToPath(compiledModuleUrl('cluster/watcher'));
const NODES = 4;

export const watched: Subject = {
  id: `watched:${NODES}`,
  label: 'the same, watched',
  nodes: NODES,
  start: async (directory, nodes, context) => {
    const ports = await freePorts('127.0.0.1', nodes);
    /** @param node its directory, named `node1` and so on */
    const portOf = (node: string) => String(ports[Number(basename(node).slice('node'.length)) - 1]);
    const start = startTangaroa({ argsOf: (node) => ['start', node, '--admin', portOf(node)] });
    const cluster = await start(directory, nodes, context);
    const args = [WATCHER, ...ports.map(String)];
    const logFile = join(directory, 'watcher.log');
    const watcher = context.children.spawn('watcher', process.execPath, args, { logFile });
    return withCompanion(cluster, watcher);
  },
};
