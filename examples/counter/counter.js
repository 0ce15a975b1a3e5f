/**
 * A replicated counter, which each run increments: `node examples/counter/counter.js [FOLDER] [PORT]`. The first run
 * makes the cluster's files in the folder. With `--upgrade`, the cluster first switches to version 2 of the counter.
 */
import { parseArgs } from 'node:util';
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

/**
 * Version 2 also stores the time of the last visit. It reads the records of version 1, which stays unchanged.
 *
 * @type {import('tangaroa').Machine}
 */
const timedCounter = {
  name: counter.name,
  apply(command, { state, now }) {
    const [visits, last] = text.decode(state.get(command) ?? undefined).split(' ');
    const count = Number(visits) + 1;
    state.put(command, `${count} ${new Date(now).toISOString()}`);
    return `${count}, after one at ${last ?? 'an unknown time'}`;
  },
};

const { values, positionals } = parseArgs({
  options: { upgrade: { type: 'boolean' } },
  allowPositionals: true,
});
const [folder = 'data/counter', port = '7601'] = positionals;
makeCluster(folder, ['--port', port]);

// Usually each node is a process on a machine of its own. Here one process runs all four.
const nodes = await Promise.all(
  ['node1', 'node2', 'node3', 'node4'].map((id) =>
    startNode({ store: `${folder}/${id}`, machine: { 1: counter, 2: timedCounter } }),
  ),
);

if (values.upgrade) {
  // The same as `tangaroa change set --machine-version 2`. The cluster keeps the version.
  const admin = openClient(await readCluster(folder, 'admin'));
  if ((await admin.configuration()).machineVersion !== 2)
    for await (const { type } of admin.change({ type: 'set', machineVersion: 2 }))
      if (type === 'done') console.log('version 2 is in force');
  await admin.close();
}

const client = openClient(await readCluster(folder));
const { result } = await client.propose('visits'); // exactly once, and the same on all nodes
console.log(`visit ${text.decode(result)}`);

await client.close();
await Promise.all(nodes.map((node) => node.stop()));
