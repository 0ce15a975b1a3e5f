/**
 * G3: tests the summary that an administrator reads before signing another administrator's change. The author may try
 * to hide something in the change, so the summary must omit nothing.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { diffConfigurations, formatConfigChange } from '../../src/cli/output/changed-fields.ts';
import type { ClientRecord, Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { toHex } from '../../src/base/bytes.ts';
import { describeConfigChanges } from '../../src/health/configuration-changes.ts';
import { configurationWithVoters } from './status-fixtures.ts';

const ALL = configurationWithVoters(['n1', 'n2', 'n3', 'n4', 'n5', 'n6']);
const [n1, n2, n3, n4, n5, n6] = ALL.voters as [NodeId, NodeId, NodeId, NodeId, NodeId, NodeId];
const client = (name: string, digit: string): ClientRecord => ({
  id: digit.repeat(64) as never,
  name,
  role: 'writer',
  listed: 0 as never,
  publicKey: new Uint8Array(32).fill(Number(digit)),
});
const PRESENT: Configuration = {
  ...ALL,
  voters: [n1, n2, n3, n4],
  standbys: [n5],
  suspended: [n6],
  clients: [client('shop', '7')],
};
const without = (id: NodeId) => ALL.members.filter((member) => member.id !== id);
const withKey = (id: NodeId, key: 'publicKey' | 'nextKey') =>
  ALL.members.map((each) =>
    each.id === id ? { ...each, [key]: new Uint8Array(32).fill(0xab) } : each,
  );
const KEY = 'ab'.repeat(8);

test.each<[string, Partial<Configuration>, Partial<Configuration>, readonly string[]]>([
  ['a suspended node leaves', {}, { suspended: [], members: without(n6) }, ['n6 leaves']],
  [
    'a suspended node returns',
    {},
    { suspended: [], standbys: [n5, n6], members: withKey(n6, 'publicKey') },
    ['n6 stands by', `n6 has the key ${KEY}`],
  ],
  [
    'a standby gets a key of somebody else',
    {},
    { members: withKey(n5, 'publicKey'), administrators: 2 },
    [`n5 has the key ${KEY}`, '2 administrators must sign a change'],
  ],
  [
    'other nodes are to vote than the last change said',
    { target: [n1, n2, n3, n5] },
    { target: [n1, n2, n4, n6] },
    ['n6 is to vote', 'n3 is to leave', 'the next voters are n1, n2, n4 and n6'],
  ],
  [
    'a node is to vote with another key than the last change said',
    { target: [n1, n2, n3, n4] },
    { target: [n1, n2, n3, n4], members: withKey(n2, 'nextKey') },
    [`n2 will have the key ${KEY}`, 'the next voters are n1, n2, n3 and n4'],
  ],
  [
    'a client keeps its key under another name',
    {},
    { clients: [client('till', '7')] },
    ['client shop is removed', 'client till has the key of shop, and is writer'],
  ],
])('%s', (_, before, after, said) => {
  const present = { ...PRESENT, ...before };
  expect(describeConfigChanges(present, { ...present, ...after, first: n1 })).toEqual(said);
});

const TWO = { anna: client('anna', '7'), ben: client('ben', '8') };
const key = (digit: number | null) => digit && new Uint8Array(32).fill(digit);

/** Everything that administrators may change, apart from four fixed voters. */
const CHOICES = {
  next: fc.option(fc.subarray([n1, n2, n3, n4, n5, n6], { minLength: 1 })),
  n5: fc.constantFrom('standbys', 'suspended', null),
  n6: fc.constantFrom('standbys', 'suspended', null),
  keyOfN5: fc.constantFrom(0xaa, 0xbb),
  nextKeyOfN2: fc.constantFrom(null, 0xcc, 0xdd),
  addressOfN3: fc.constantFrom('h:1', 'h:2'),
  clients: fc.subarray([TWO.anna, TWO.ben]),
  nameOfAnna: fc.constantFrom('anna', 'carl'),
  deadAfterMs: fc.constantFrom(null, 1_000, 2_000),
  replacesConvicted: fc.boolean(),
  administrators: fc.constantFrom(1, 2),
  limits: fc.constantFrom([], [{ prefix: 'a/', bytes: 1 }], [{ prefix: 'a/', bytes: 2_048 }]),
  sealed: fc.constantFrom([], [''], ['a/']),
};
const choices = fc.record(CHOICES);
type Choices = typeof choices extends fc.Arbitrary<infer T> ? T : never;

function configurationOf({ next: target, clients, nameOfAnna, ...chosen }: Choices): Configuration {
  const { n5: fifth, n6: sixth, keyOfN5, nextKeyOfN2, addressOfN3, ...settings } = chosen;
  const inList = (list: string): NodeId[] =>
    [n5, n6].filter((id, at) => [fifth, sixth][at] === list && target?.includes(id) !== true);
  const lists = { standbys: inList('standbys'), suspended: inList('suspended') };
  const voters = [n1, n2, n3, n4];
  const ids = [...voters, ...(target ?? []), ...lists.standbys, ...lists.suspended];
  const members = ALL.members
    .filter(({ id }) => ids.includes(id))
    .map((member) => ({
      ...member,
      ...(member.id === n5 && { publicKey: key(keyOfN5) as never }),
      ...(member.id === n3 && { address: addressOfN3 }),
      nextKey:
        member.id === n2 && target?.includes(n2) === true ? (key(nextKeyOfN2) as never) : null,
    }));
  const named = clients.map((each) => (each === TWO.anna ? { ...each, name: nameOfAnna } : each));
  return { ...ALL, ...settings, ...lists, voters, target, members, clients: named };
}

test('every difference between two configurations is reported', async () => {
  const names = fc.constantFrom(...(Object.keys(CHOICES) as (keyof Choices)[]));
  await fc.assert(
    fc.property(choices, choices, names, (all, other, name) => {
      const before = configurationOf(all);
      const after = configurationOf({ ...all, [name]: other[name] });
      const isSame = JSON.stringify(before) === JSON.stringify(after);
      expect(describeConfigChanges(before, after).join() === 'nothing changes').toBe(isSame);
    }),
    { numRuns: 5_000 },
  );
});

test('G3: a key that moves to the name of another administrator is named', () => {
  const ben = { ...TWO.ben, role: 'admin' } as const;
  const before = { ...PRESENT, clients: [ben, client('till', '7')] };
  const after = { ...PRESENT, clients: [{ ...client('ben', '7'), role: ben.role }] };
  expect(describeConfigChanges(before, after)).toEqual([
    'client till is removed',
    'client ben has the key of till, and is admin',
  ]);
  expect(diffConfigurations(before, after)).toContainEqual({
    field: 'clients.ben.publicKey',
    before: '08'.repeat(16),
    after: '07'.repeat(16),
  });
});

/**
 * Yields all copies of a value in which one part differs, with the text of that part. It is generic, so it also covers
 * new fields.
 */
function* alterations(value: unknown): Generator<readonly [unknown, string]> {
  if (value instanceof Uint8Array)
    yield [value.map(() => 0x5a), toHex(value.map(() => 0x5a)).slice(0, 16)];
  else if (typeof value === 'boolean') yield [!value, String(!value)];
  else if (typeof value === 'number') yield [value + 4_321, String(value + 4_321)];
  else if (typeof value !== 'object' || value === null) yield ['other', 'other'];
  else
    for (const [name, inner] of Object.entries(value)) {
      // Nobody signs the id of a client: it follows from the other fields.
      if (name === 'id' && 'role' in value) continue;
      for (const [altered, text] of alterations(inner))
        yield [Object.assign(Array.isArray(value) ? [] : {}, value, { [name]: altered }), text];
    }
}

test('G3: any difference in any field is shown with its new value, whatever else changes', async () => {
  await fc.assert(
    fc.property(choices, choices, (one, other) => {
      const [before, meant] = [configurationOf(one), configurationOf(other)];
      const expected = JSON.stringify(diffConfigurations(before, meant));
      for (const [altered, text] of alterations(meant)) {
        const shown = JSON.stringify(diffConfigurations(before, altered as Configuration));
        expect(shown).not.toBe(expected);
        if (text !== 'true' && text !== 'false') expect(shown).toContain(text);
      }
    }),
    { numRuns: 40 },
  );
});

const tableOf = (before: Configuration, after: Configuration): string =>
  formatConfigChange(before, after, (_, text) => text);

test("the table has the user's terms, and no row for what every change has", () => {
  const added = { ...client('acme.app', '8'), listed: 1 as never };
  const limits = [{ prefix: '', bytes: 2 ** 30 }];
  const after = {
    ...PRESENT,
    epoch: 1 as never,
    first: n2,
    clients: [added],
    limits,
    deadAfterMs: 5,
  };
  expect(
    tableOf({ ...PRESENT, epoch: 0 as never }, after)
      .replaceAll(/ {2,}/gu, '|')
      .split('\n'),
  ).toEqual([
    'what changes|now|after the change',
    `key of client acme.app|-|${'08'.repeat(16)}`,
    'role of client acme.app|-|writer',
    `key of client shop|${'07'.repeat(16)}|-`,
    'role of client shop|writer|-',
    'silence until a standby takes over|-|5ms',
    'total space limit|-|1GiB',
    "it applies only as the cluster's change number 1, after which n2 leads",
    '',
  ]);
});

test('G3: the table hides no difference, either', async () => {
  await fc.assert(
    fc.property(choices, choices, (one, other) => {
      const [before, meant] = [configurationOf(one), configurationOf(other)];
      const expected = tableOf(before, meant);
      for (const [altered] of alterations(meant))
        expect(tableOf(before, altered as Configuration)).not.toBe(expected);
    }),
    { numRuns: 10 },
  );
});
