/** Runs the cluster of the election: `node examples/election/start.js [FOLDER] [PORT]`. */
import { startNode } from 'tangaroa';
import { makeCluster } from '../make-cluster.js';

const [folder = 'data/election', port = '7701'] = process.argv.slice(2);

makeCluster(folder, ['--port', port]);
const nodes = await Promise.all(
  ['node1', 'node2', 'node3', 'node4'].map((id) => startNode({ store: `${folder}/${id}` })),
);
console.log('The cluster is ready for candidates. Ctrl-C stops it.');

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => Promise.all(nodes.map((node) => node.stop())));
