/** A11: mutants that seeds with versions of a state machine detect. */
import type { Mutant } from './mutant.ts';

const VERSIONS = { mode: { name: 'versions' }, nodes: 4 } as const;

export const VERSION_MUTANTS: readonly Mutant[] = [
  {
    name: 'switch-one-entry-early',
    rule: 'A11',
    why: 'a replay executes the last command before a switch with the former version',
    edits: [
      [
        'const configuration = options.epochs.configurationOf(entry.header.epoch);',
        `const own = options.epochs.configurationOf(entry.header.epoch);
         const end = options.epochs.endAbove(entry.header.index)?.entry;
         const next = end?.header.index === entry.header.index + 1 ? end.content : null;
         const configuration = next?.kind === 'configuration' ? { ...own, machineVersion: next.configuration.machineVersion ?? 1 } : own;`,
      ],
    ],
    seeds: 20,
    fixed: { ...VERSIONS, traitors: 0 },
  },
  {
    name: 'speculation-across-switch',
    rule: 'A11, C7',
    why: 'a switch that is only prepared has no effect on speculative execution',
    edits: [
      [
        'const outcomes = await machine.execute(toEntryToExecute(entry, configuration, roleOf));',
        `const last = this.#prepared.at(-1)?.content;
         const { machineVersion } = last?.kind === 'configuration' ? last.configuration : configuration;
         const outcomes = await machine.execute({ ...toEntryToExecute(entry, configuration, roleOf), machineVersion });`,
      ],
    ],
    seeds: 20,
    fixed: { ...VERSIONS, traitors: 0 },
  },
  {
    name: 'epoch-without-version',
    rule: 'A11',
    why: 'a node signs nothing in an epoch whose version it lacks',
    edits: [['requireVersionInForce(program, epochs);', '']],
    seeds: 20,
    fixed: { ...VERSIONS, traitors: 0 },
  },
  {
    name: 'one-voter-vouches-for-a-version',
    rule: 'A11',
    why: 'a liar cannot make an administrator sign a switch that halts the cluster',
    edits: [['if (hasQuorum && ignoreOldNodes === true) return;', 'if (ready.size > 0) return;']],
    seeds: 20,
    fixed: { ...VERSIONS, traitors: 1 },
  },
];
