/** The lab and the simulator call an attack by one name. Both still accept the names of earlier releases. */
const FORMER_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    'claim-commit': 'commit-early',
    'dear-requests': 'expensive-requests',
    'false-word': 'false-acknowledgement',
    'far-terms': 'absurd-terms',
    flood: 'leader-flood',
    forger: 'forged-forward',
    ghost: 'dead-leader',
    incite: 'suspect-flood',
    kingmaker: 'contradict',
    lie: 'wrong-results',
    poison: 'poisoned-fetch',
    relabel: 'forged-certificates',
    replay: 'replayed-frames',
    resignations: 'inflate',
    rewrite: 'rewrite-history',
    starve: 'idle',
    'two-faced': 'equivocate',
    unelected: 'false-leader',
    withheld: 'withheld-certificate',
  }),
);

/** Returns other names as they are. */
export function currentAttackName(name: string): string {
  return FORMER_NAMES.get(name) ?? name;
}
