/**
 * A replicated counter, which each run increments: `node examples/counter/counter.js [FOLDER] [PORT]`. The first run
 * makes the cluster's files in the folder.
 */
import { openClient, readCluster, startNode } from 'tangaroa';
import { makeCluster } from '../make-cluster.js';

const text = new TextDecoder();

/** @type {import('tangaroa').Machine} */
const counter = {
  name: 'counter-1',
  apply(command, { state }) {
    const count = Number(text.decode(state.get(command) ?? undefined)) + 1;
    state.put(command, `${count}`);
    return `${count}`;
  },
};

const [folder = 'data/counter', port = '7601'] = process.argv.slice(2);
makeCluster(folder, ['--port', port]);

// Usually each node is a process on a machine of its own. Here one process runs all four.
const nodes = await Promise.all(
  ['node1', 'node2', 'node3', 'node4'].map((id) =>
    startNode({ store: `${folder}/${id}`, machine: counter }),
  ),
);

const client = openClient(await readCluster(folder));
const { result } = await client.propose('visits'); // exactly once, and the same on all nodes
console.log(`visit ${text.decode(result)}`);

await client.close();
await Promise.all(nodes.map((node) => node.stop()));
