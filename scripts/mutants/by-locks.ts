/** Mutants of the client library's locks, which the checker `locks` detects in lock seeds. */
import type { Mutant } from './mutant.ts';

const SEEDS = {
  rule: 'C15',
  seeds: 6,
  fixed: { mode: { name: 'locks' }, nodes: 4, traitors: 0, without: ['changes', 'snapshots'] },
} as const;

export const LOCK_MUTANTS: readonly Mutant[] = [
  {
    ...SEEDS,
    name: 'lock-without-guard',
    why: 'the guarded writes of two holders never interleave',
    edits: [
      [
        'guard: transactions.guard(acquired.token),',
        "guard: { type: 'exists', key: transactions.key, exists: true },",
      ],
    ],
  },
  {
    ...SEEDS,
    name: 'renewal-without-guard',
    // In few seeds does a renewal arrive after another holder has taken over.
    seeds: 30,
    why: "a former holder does not renew its successor's lock",
    edits: [['if: [this.guard(token), { key', 'if: [{ key']],
  },
  {
    ...SEEDS,
    name: 'release-without-id',
    why: "a former holder does not free its successor's lock",
    edits: [['if: [{ key: this.#tokenKey, value: id }],', '']],
  },
];
