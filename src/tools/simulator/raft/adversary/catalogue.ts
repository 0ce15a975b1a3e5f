/**
 * All attacks on plain Raft, by name. A single traitor with any of them breaks a cluster of a size at which Tangaroa
 * tolerates one. Tangaroa's certificates make the difference.
 */
import { assert } from '../../../../base/assert.ts';
import { CLIENTS } from './attacks/clients.ts';
import { FLOODS } from './attacks/floods.ts';
import { LEADERS } from './attacks/leaders.ts';
import { RULERS } from './attacks/rulers.ts';
import { VOTERS } from './attacks/voters.ts';
import type { RaftAttackKind } from './traitor.ts';

export const RAFT_ATTACKS: readonly RaftAttackKind[] = [
  ...LEADERS,
  ...RULERS,
  ...VOTERS,
  ...CLIENTS,
  ...FLOODS,
];

const BY_NAME = new Map(RAFT_ATTACKS.map((kind) => [kind.name, kind]));
assert(BY_NAME.size === RAFT_ATTACKS.length, 'an attack has a name of its own, or it never runs');

/** Returns an attack by its name; throws if it does not exist. */
export function raftAttackOf(name: string): RaftAttackKind {
  const kind = BY_NAME.get(name);
  if (kind !== undefined) return kind;
  throw new Error(`no attack ${name}: there are ${RAFT_ATTACKS.map((one) => one.name).join(', ')}`);
}

/** Attacks that are stronger in combination. */
export const RAFT_PLOTS: readonly (readonly string[])[] = [
  ['usurp'],
  ['two-faced'],
  ['usurp', 'yes-man'],
  ['forger', 'false-word'],
];
