/** The steps of the ablation as subjects of the benchmark, in order. */
import { tangaroaStarter } from '../cluster/tangaroa.ts';
import type { BenchSubject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { ABLATION_STEPS } from './steps.ts';

/** With four nodes, a majority and a quorum are both three. */
const NODES = 4;
const PROGRAM = compiledModuleUrl('ablation/node');
const DRIVER = compiledModuleUrl('ablation/driver');

export const ABLATION_SUBJECTS: readonly BenchSubject[] = ABLATION_STEPS.map(
  ({ id, name, genesis }) => ({
    id: `${id}:${NODES}`,
    label: name,
    nodes: NODES,
    start: tangaroaStarter({
      protocol: genesis,
      program: PROGRAM,
      argsOf: (nodeDirectory) => [nodeDirectory, id],
      driver: DRIVER,
      extraTarget: { step: id },
    }),
  }),
);
