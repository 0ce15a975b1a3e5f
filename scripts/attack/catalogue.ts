/** Every attack of the lab, by its name. */
import type { Described, Group, LabAttack } from './attack.ts';
import { currentAttackName, GROUPS } from './attack.ts';
import { BAD_BOSS } from './attacks/bad-boss.ts';
import { CORRUPTION } from './attacks/corruption.ts';
import { DISRUPTIVE_FOLLOWER } from './attacks/disruptive-follower.ts';
import { BY_CLIENTS } from './attacks/floods-by-clients.ts';
import { BY_MEMBERS } from './attacks/floods-by-members.ts';
import { BY_STRANGERS } from './attacks/floods-by-strangers.ts';
import { IMPERSONATION } from './attacks/impersonation.ts';
import { LEAKY_FOLLOWER } from './attacks/leaky-follower.ts';
import { untilOver } from './rogue/pace.ts';

/** The control: shows how much the figures vary without an attack. */
const NOBODY: Described = {
  name: 'nobody',
  tries: 'nothing: there is no attack, and any difference between the phases is noise',
  holds: 'there is nothing to defend against',
  by: 'outsider',
  act: async ({ stop, did }) => {
    did('nothing');
    await untilOver(stop);
  },
};

const BY_GROUP: Readonly<Record<Exclude<Group, 'script'>, readonly Described[]>> = {
  control: [NOBODY],
  'leaky-follower': LEAKY_FOLLOWER,
  'disruptive-follower': DISRUPTIVE_FOLLOWER,
  'bad-boss': BAD_BOSS,
  impersonation: IMPERSONATION,
  corruption: CORRUPTION,
  exhaustion: [...BY_STRANGERS, ...BY_CLIENTS, ...BY_MEMBERS],
};

export const ATTACKS: readonly LabAttack[] = GROUPS.flatMap((group) =>
  BY_GROUP[group].map((attack) => ({ ...attack, group })),
);

/** @throws RangeError if there is no such attack */
export function attackNamed(name: string): LabAttack {
  const attack = ATTACKS.find((one) => one.name === currentAttackName(name));
  if (attack === undefined) throw new RangeError(`there is no attack '${name}'`);
  return attack;
}

/**
 * The attacks in a list of names and groups, separated by blanks, or `all`. Each attack appears once, in the
 * catalogue's order.
 *
 * @throws RangeError that lists the valid groups
 */
export function attacksFor(names: string): readonly LabAttack[] {
  const chosen = new Set(
    names
      .split(' ')
      .filter((name) => name !== '')
      .flatMap(attacksOf),
  );
  return ATTACKS.filter((attack) => chosen.has(attack));
}

function attacksOf(name: string): readonly LabAttack[] {
  const found = ATTACKS.filter((one) =>
    [one.name, one.group, 'all'].includes(currentAttackName(name)),
  );
  if (found.length > 0) return found;
  throw new RangeError(
    `there is no attack '${name}': --list names them; all of them are 'all', groups are ${GROUPS.join(', ')}; a script is named by its path, such as ./${name}.mjs`,
  );
}
