/** The steps of the ablation as subjects of the benchmark, in order. */
import { startTangaroa } from '../cluster/tangaroa.ts';
import type { Subject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { RUNGS } from './rungs.ts';

/** With four nodes, a majority and a quorum are both three (`rungs.ts`). */
const NODES = 4;
const PROGRAM = compiledModuleUrl('ablation/node');
const DRIVER = compiledModuleUrl('ablation/driver');

export const subjects: readonly Subject[] = RUNGS.map(({ id, name, genesis }) => ({
  id: `${id}:${NODES}`,
  label: name,
  nodes: NODES,
  start: startTangaroa({
    protocol: genesis,
    program: PROGRAM,
    argsOf: (nodeDirectory) => [nodeDirectory, id],
    driver: DRIVER,
    hint: { rung: id },
  }),
}));
