import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { getAttackByName } from '../../scripts/adversary/catalogue.ts';
import { getRaftAttackByName } from '../../scripts/adversary/raft/catalogue.ts';
import { limits } from '../../src/base/limits.ts';
import { ATTACK_GROUPS, applicableProtocols } from '../../scripts/attack/attack.ts';
import { LAB_ATTACKS, attackNamed, selectAttacks } from '../../scripts/attack/catalogue.ts';
import { RULES } from '../docs/rules.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const read = (path: string): string => readFileSync(root + path, 'utf8');
const protocol = read('docs/specification/protocol.md');
const sections = new Set([...protocol.matchAll(/^## (\d+)\./gmu)].map(([, section]) => section));

test('all names of attacks and groups are different', () => {
  const names = [...LAB_ATTACKS.map(({ name }) => name), ...ATTACK_GROUPS, 'all'];
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
  for (const name of names) expect(name).toMatch(/^[a-z]+(-[a-z]+)*$/u);
});

test.each(ATTACK_GROUPS)('the group %s has attacks', (group) => {
  expect(selectAttacks(group).length).toBeGreaterThan(0);
  for (const attack of selectAttacks(group)) expect(attack.group).toBe(group);
});

describe.each(LAB_ATTACKS)('$name', (attack) => {
  test('cites existing rules or limits', () => {
    const cited = [...attack.holds.matchAll(/\b([A-Z]\d+)\b/gu)].map(([, rule]) => rule);
    const places = [...attack.holds.matchAll(/\bsection (\d+)/gu)].map(([, section]) => section);
    expect(cited.filter((rule) => !RULES.includes(rule ?? ''))).toEqual([]);
    expect(places.filter((section) => !sections.has(section))).toEqual([]);
    const bounds = (attack.holds.match(/\w+/gu) ?? []).filter((word) =>
      Object.hasOwn(limits, word),
    );
    if (attack.group !== 'control')
      expect(cited.length + places.length + bounds.length).toBeGreaterThan(0);
  });

  test('is known to the simulator, with all its parts, if members make it', () => {
    if (attack.by !== 'leader' && attack.by !== 'follower') return;
    const { tangaroa, raft = [] } = attack;
    const named = (deeds: readonly unknown[]) => deeds.filter((deed) => typeof deed === 'string');
    expect(tangaroa.length).toBeGreaterThan(0);
    expect(getAttackByName(attack.name).name).toBe(attack.name);
    if (raft.length > 0) expect(getRaftAttackByName(attack.name).name).toBe(attack.name);
    named(tangaroa).forEach(getAttackByName);
    named(raft).forEach(getRaftAttackByName);
  });

  test('can be found, and attacks a protocol', () => {
    expect(attackNamed(attack.name)).toBe(attack);
    expect(selectAttacks(attack.name)).toEqual([attack]);
    expect(applicableProtocols(attack)).toContain('tangaroa');
  });
});

test('selectAttacks finds all attacks, and refuses unknown names', () => {
  expect(selectAttacks('all')).toEqual(LAB_ATTACKS);
  const named = selectAttacks('equivocate nobody equivocate').map(({ name }) => name);
  expect(named).toEqual(['nobody', 'equivocate']);
  expect(() => selectAttacks('nonsense')).toThrow(
    /there is no attack 'nonsense': --list names them/u,
  );
  expect(() => selectAttacks('nonsense')).toThrow(RangeError);
  expect(() => attackNamed('all')).toThrow(RangeError);
});

test('an attack of the simulator has the same name in the lab', () => {
  for (const attack of LAB_ATTACKS)
    for (const [first] of 'tangaroa' in attack ? [attack.tangaroa, attack.raft ?? []] : [])
      if (typeof first === 'string') expect(first).toBe(attack.name);
});
