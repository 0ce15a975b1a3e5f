/** A node with a custom state machine: `node custom-node.mjs DIRECTORY`. Its queries `leak-…` have real leaks. */
import process from 'node:process';
import { Rejected, startNode } from 'tangaroa';

const text = new TextDecoder();
/** @type {unknown[]} */
const leaked = [];

/** @param {import('tangaroa').Reader} state */
async function firstRow(state) {
  for await (const [, value] of state.list('')) return value;
  return '';
}

/** @type {import('tangaroa').Machine} */
const machine = {
  name: 'soak-1',
  apply(command, { state }) {
    const name = text.decode(command);
    if (name === 'reject') throw new Rejected('no');
    if (name === 'throw') throw new Error('a bug');
    if (name === 'scan') return firstRow(state);
    state.put('key', command);
    return command;
  },
  query(query, state) {
    const name = text.decode(query);
    if (name === 'throw') throw new Error('a bug');
    if (name === 'scan') return firstRow(state);
    if (name === 'leak-heap') leaked.push(Array.from({ length: 32 }, Math.random));
    if (name === 'leak-buffers') leaked.push(new ArrayBuffer(256));
    if (name === 'leak-handles') setInterval(() => undefined, 3_600_000);
    return state.get('key') ?? '';
  },
};

await startNode({ store: process.argv[2] ?? '', machine });
