/** The program of `hanging-files.test.ts`. It embeds a node with a counter, and answers the test's calls. */
import assert from 'node:assert';
import process from 'node:process';
import { startNode } from '../../dist/library/index.js';

/** @type {import('../../dist/library/index.js').Machine} */
const machine = {
  name: 'counter',
  apply(_, { state }) {
    const count = String(Number(Buffer.from(state.get('count') ?? '0').toString()) + 1);
    state.put('count', count);
    return count;
  },
};
/** @type {string[]} */
const codes = [];

async function start() {
  const options = { store: process.argv[2] ?? '', machine };
  const node = await startNode(options, { log: (_, code) => void codes.push(code) });
  return { node, client: await node.client() };
}

/** @type {Awaited<ReturnType<typeof start>> | undefined} */
let running;

/** @param {string} name */
async function call(name) {
  if (name === 'codes') return codes;
  if (name === 'start') return ((running = await start()), 'started');
  const { node, client } = running ?? assert.fail('no node runs');
  if (name === 'stop') return (await Promise.all([client.close(), node.stop()]), 'stopped');
  const answer = await client.propose('', { timeoutMs: 60_000 });
  return Number(answer.text());
}

process.on('message', (/** @type {[number, string]} */ [id, name]) => {
  void call(name)
    .catch((/** @type {NodeJS.ErrnoException} */ error) => error.code ?? String(error))
    .then((result) => process.send?.([id, result]));
});
