/** Nodes with busy admin ports: Prometheus scrapes each of them, and ten dashboards are open. */
import { basename, join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { BenchSubject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { withCompanionProcess } from './process-cluster.ts';
import { tangaroaStarter } from './tangaroa.ts';

const SCRAPER = fileURLToPath(compiledModuleUrl('cluster/scraper'));
const NODES = 4;

export const monitoredSubject: BenchSubject = {
  id: `watched:${NODES}`,
  label: `monitored Tangaroa, ${NODES} nodes`,
  nodes: NODES,
  start: async (directory, nodes, context) => {
    const ports = await findFreePorts('127.0.0.1', nodes);
    /** `node` is the node's directory, which is named `node1`, `node2` and so on. */
    const portOf = (node: string) => String(ports[Number(basename(node).slice('node'.length)) - 1]);
    const start = tangaroaStarter({ argsOf: (node) => ['start', node, '--admin', portOf(node)] });
    const cluster = await start(directory, nodes, context);
    const args = [SCRAPER, ...ports.map(String)];
    const logFile = join(directory, 'scraper.log');
    const scraper = context.children.spawn('scraper', process.execPath, args, { logFile });
    return withCompanionProcess(cluster, scraper);
  },
};
