/**
 * Runs the cluster of the registry: `node examples/registry/start.js [FOLDER] [PORT]`. In reality, each company would
 * run one of its nodes.
 */
import { startNode } from 'tangaroa';
import { makeCluster } from '../make-cluster.js';

const [folder = 'data/registry', port = '7501'] = process.argv.slice(2);
const COMPANIES = ['acme', 'beta', 'gamma'];

makeCluster(folder, [
  ...['--port', port, '--client', 'admin:admin'],
  // Each company reads everything, and publishes under its own name.
  ...COMPANIES.flatMap((name) => ['--client', `${name}:reader,writer:${name}/`]),
  ...COMPANIES.flatMap((name) => ['--limit', `${name}/=8KiB`]),
]);

const nodes = await Promise.all(
  ['node1', 'node2', 'node3', 'node4'].map((id) => startNode({ store: `${folder}/${id}` })),
);
console.log(`The registry is open to ${COMPANIES.join(', ')}. Ctrl-C stops it.`);

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => Promise.all(nodes.map((node) => node.stop())));
