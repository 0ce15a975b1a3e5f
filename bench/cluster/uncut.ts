/** Nodes that make no snapshots, and so keep their whole log. The comparison shows what snapshots cost. */
import type { Subject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { startTangaroa } from './tangaroa.ts';

const PROGRAM = compiledModuleUrl('cluster/uncut-node');
const NODES = 4;

export const uncut: Subject = {
  id: `uncut:${NODES}`,
  label: 'without snapshots',
  nodes: NODES,
  start: startTangaroa({ program: PROGRAM }),
};
