/** A node's process, assembled for a step (rung) of the ablation: `node.js DIRECTORY RUNG`. */
import process from 'node:process';
import { makeLog } from '../../src/platform/log.ts';
import { collectSeldom } from '../../src/platform/heap.ts';
import { startNode } from '../../src/server/node.ts';
import { rungOf } from './rungs.ts';

const [directory = '', rung = ''] = process.argv.slice(2);
const { compose } = rungOf(rung);
collectSeldom();
const node = await startNode({ directory }, { log: makeLog({ level: 'info' }), compose });
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void node.stop());
await node.stopped;
