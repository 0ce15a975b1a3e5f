/**
 * Tests the configurations that result from an administrator's edits: nodes accept each one (G3), or the error says
 * what to do instead.
 */
import { describe, expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes.ts';
import { formatHint } from '../../../src/base/hint.ts';
import { editConfiguration, type Edit, type EditOptions } from '../../../src/client/admin/edit.ts';
import { configurationChangeProblem } from '../../../src/consensus/model/change.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';

const { configuration: PRESENT } = makeTestCluster(4, { administrators: 2 });
const KEY = toHex(new Uint8Array(32).fill(7));
const NEW = { id: 'n09', publicKey: KEY, address: 'h:9' };
const LEADER = 'n02' as NodeId;

/** The next configuration, after a check that every node would accept it. */
function after(edit: Edit, present = PRESENT, options: EditOptions = {}): Configuration {
  const edited = editConfiguration(present, edit, options, LEADER);
  if (!edited.ok) throw new Error(formatHint(edited.reason));
  expect(configurationChangeProblem(present, edited.configuration)).toBe(null);
  expect(edited.configuration.epoch).toBe(present.epoch + 1);
  return edited.configuration;
}

const refused = (edit: Edit, present = PRESENT, options: EditOptions = {}): string => {
  const edited = editConfiguration(present, edit, options, LEADER);
  return edited.ok ? 'nothing' : formatHint(edited.reason);
};

const idsOf = ({ members }: Configuration): string => members.map(({ id }) => id).join(' ');

test('W1: a replacement lists its client as a reader, or with the role that it names', () => {
  const publicKey = toHex(new Uint8Array(32).fill(8));
  const edit = { type: 'replace-member', id: 'n00', by: NEW } as const;
  const own = ({ clients }: Configuration) => clients.find(({ name }) => name === 'n09');
  expect(own(after(edit))).toBeUndefined();
  expect(own(after({ ...edit, client: { publicKey } }))?.role).toBe('reader');
  expect(own(after({ ...edit, client: { publicKey, role: 'writer' } }))?.role).toBe('writer');
  const listed = after({ type: 'add-client', name: 'n09', publicKey, role: 'writer:a/' });
  expect(own(after({ ...edit, client: { publicKey } }, listed))).toEqual(own(listed));
  expect(refused({ ...edit, client: { publicKey: KEY } }, listed)).toContain('already a client');
});

describe('voters', () => {
  test('adding, removing or replacing one sets the target voters, and the leader stays', () => {
    const added = after({ type: 'add-member', ...NEW });
    expect(added).toMatchObject({ voters: PRESENT.voters, first: LEADER });
    expect(added.target).toEqual([...PRESENT.voters, 'n09']);
    const replaced = after({ type: 'replace-member', id: 'n00', by: NEW });
    expect(replaced.target).toEqual(['n01', 'n02', 'n03', 'n09']);
    expect(idsOf(replaced)).toBe('n00 n01 n02 n03 n09');
    const removed = after({ type: 'remove-member', id: 'n00' }, PRESENT, { allowFaults: 0 });
    expect(removed.target).toEqual(['n01', 'n02', 'n03']);
  });

  test('a change after which fewer faults are tolerated is refused, and the error says how to allow it', () => {
    expect(refused({ type: 'remove-member', id: 'n00' })).toBe(
      'it would leave 3 voters: the tolerated faults fall from 1 to 0; add one first, or allow it (allowFaults: 0)',
    );
  });

  test('other changes are allowed while a change of voters is in progress', () => {
    const joint = after({ type: 'remove-member', id: 'n00' }, PRESENT, { allowFaults: 0 });
    expect(after({ type: 'lead', id: null }, joint).target).toEqual(joint.target);
    expect(after({ type: 'remove-client', name: 'bob' }, joint).target).toEqual(joint.target);
    expect(refused({ type: 'add-member', ...NEW }, joint)).toMatch(
      /are changing already, .* tangaroa change show --wait 1h, .* tangaroa change cancel$/u,
    );
  });

  test('a new key waits for the next voters, and is dropped when the change is cancelled', () => {
    const rotated = after({ type: 'rotate-key', id: 'n01', publicKey: KEY });
    expect(rotated.target).toEqual(PRESENT.voters);
    expect(rotated.members[1]?.nextKey).toEqual(new Uint8Array(32).fill(7));
    const back = after({ type: 'cancel' }, rotated);
    expect(back).toMatchObject({ target: null, members: PRESENT.members });
  });

  test('a node that lost its log returns under its name, with another key and address', () => {
    const by = { id: 'n01', publicKey: KEY, address: 'h:9' };
    const next = after({ type: 'replace-member', id: 'n01', by });
    expect(next.target).toEqual(PRESENT.voters);
    const { publicKey } = PRESENT.members[1] ?? {};
    expect(next.members[1]).toEqual({
      id: 'n01',
      publicKey,
      address: 'h:9',
      nextKey: new Uint8Array(32).fill(7),
    });
  });

  test.each<[Edit, string]>([
    [{ type: 'add-member', ...NEW, id: 'n01' }, 'tangaroa member replace n01'],
    [
      {
        type: 'add-member',
        ...NEW,
        id: 'n01',
        publicKey: toHex(PRESENT.members[1]?.publicKey ?? new Uint8Array()),
      },
      'n01 is listed already, with this key: tangaroa change show',
    ],
    [{ type: 'add-member', ...NEW, id: 'N!' }, "'N!' is not a valid name for a node"],
    [
      { type: 'add-member', ...NEW, address: '127.0.0.1:7001' },
      'the address 127.0.0.1:7001 is listed twice',
    ],
    [{ type: 'add-member', ...NEW, publicKey: 'ab' }, "'ab' is not a public key"],
    [
      { type: 'move-member', id: 'n00', address: '127.0.0.1:7001' },
      'the address 127.0.0.1:7001 is listed twice',
    ],
    [{ type: 'move-member', id: 'n01', address: '127.0.0.1:7001' }, 'the settings are the same'],
    [
      { type: 'remove-member', id: 'n7' },
      "there is no node 'n7'; choose one of n00, n01, n02, n03",
    ],
    [{ type: 'lead', id: 'n7' }, "there is no voter 'n7'"],
    [{ type: 'cancel' }, 'no change of voters is under way'],
    [{ type: 'set', administrators: 3 }, '3 must sign a change, but only 2 are listed'],
  ])('%j is refused', (edit, reason) => {
    expect(refused(edit)).toContain(reason);
  });
});

describe('standbys', () => {
  const present = after({ type: 'add-standby', ...NEW });

  test('a new standby is a member at once, and the first one also sets the time after which voters count as dead', () => {
    expect(present).toMatchObject({ standbys: ['n09'], target: null, deadAfterMs: 120_000 });
    const again = { ...NEW, id: 'n08', address: 'h:8', publicKey: toHex(new Uint8Array(32)) };
    const two = after({ type: 'add-standby', ...again, deadAfterMs: 9_000 }, present);
    expect(two).toMatchObject({ standbys: ['n08', 'n09'], deadAfterMs: 9_000 });
    expect(after({ type: 'set', deadAfterMs: null }, two)).toMatchObject({ deadAfterMs: null });
    expect(two.replacesConvicted).toBe(false);
    const strict = after({ type: 'set', replacesConvicted: true }, two);
    expect(strict).toMatchObject({ replacesConvicted: true, deadAfterMs: 9_000 });
  });

  test('a standby can be removed at once, or become a voter', () => {
    expect(after({ type: 'remove-member', id: 'n09' }, present)).toMatchObject({
      standbys: [],
      members: PRESENT.members,
    });
    const voting = after({ type: 'replace-member', id: 'n00', by: NEW }, present);
    expect(voting.target).toEqual(['n01', 'n02', 'n03', 'n09']);
    expect(refused({ type: 'remove-member', id: 'n09' }, voting)).toContain(
      'is about to become a voter',
    );
    expect(idsOf(after({ type: 'cancel' }, voting))).toBe('n00 n01 n02 n03 n09');
    const other = { ...NEW, publicKey: toHex(new Uint8Array(32).fill(8)) };
    expect(refused({ type: 'add-member', ...other }, present)).toContain('already');
  });

  test('a standby gets a new key at once, with or without its disk, and stays a standby', () => {
    const by = { ...NEW, publicKey: toHex(new Uint8Array(32).fill(8)) };
    expect(refused({ type: 'add-standby', ...by }, present)).toContain('member replace n09');
    for (const edit of [
      { type: 'replace-member', id: 'n09', by },
      { type: 'rotate-key', id: 'n09', publicKey: by.publicKey },
    ] as const) {
      const next = after(edit, present);
      expect(next).toMatchObject({ standbys: ['n09'], target: null, voters: PRESENT.voters });
      expect(toHex(next.members.at(-1)!.publicKey)).toBe(by.publicKey);
    }
    expect(refused({ type: 'replace-member', id: 'n09', by: NEW }, present)).toContain(
      'this key already',
    );
    const joining = after({ type: 'add-member', ...NEW });
    expect(refused({ type: 'add-member', ...by }, joining)).toContain(
      'first run tangaroa change cancel',
    );
  });
});

describe('G10: a suspended node', () => {
  const voters = PRESENT.voters.slice(0, 3);
  const present: Configuration = { ...PRESENT, voters, suspended: ['n03' as NodeId] };

  test('becomes a standby with another key, with or without its disk, or is replaced by another standby', () => {
    const rotated = after({ type: 'rotate-key', id: 'n03', publicKey: KEY }, present);
    expect(rotated).toMatchObject({ suspended: [], standbys: ['n03'], target: null });
    expect(rotated.members[3]).toMatchObject({
      id: 'n03',
      nextKey: null,
      address: '127.0.0.1:7003',
    });
    expect(toHex(rotated.members[3]!.publicKey)).toBe(KEY);
    const back = { ...NEW, id: 'n03' };
    expect(
      after({ type: 'replace-member', id: 'n03', by: back }, present).members[3],
    ).toMatchObject({ id: 'n03', address: 'h:9' });
    const other = after({ type: 'replace-member', id: 'n03', by: NEW }, present);
    expect(other).toMatchObject({ suspended: [], standbys: ['n09'] });
    expect(idsOf(other)).toBe('n00 n01 n02 n09');
  });

  test('can be removed at once, and other changes leave it suspended', () => {
    const removed = after({ type: 'remove-member', id: 'n03' }, present);
    expect(removed).toMatchObject({ suspended: [], target: null });
    const joint = after({ type: 'add-member', ...NEW }, present);
    expect(after({ type: 'cancel' }, joint)).toMatchObject({ suspended: ['n03'] });
  });

  test('does not return under the key with which it contradicted itself', () => {
    const publicKey = toHex(present.members[3]!.publicKey);
    const edit: Edit = { type: 'rotate-key', id: 'n03', publicKey };
    expect(refused(edit, present)).toContain('it can rejoin only with a new one');
  });
});

describe('clients', () => {
  test('can be added, removed, and given another role', () => {
    const added = after({ type: 'add-client', name: 'anna', publicKey: KEY, role: 'reader' });
    expect(added.clients.map(({ name }) => name).join(' ')).toBe('alice anna bob carol dora');
    expect(added.clients[1]).toMatchObject({ role: 'reader', listed: 1 });
    const role = after({ type: 'set-role', name: 'anna', role: 'admin' }, added);
    expect(role.clients[1]).toMatchObject({ role: 'admin', listed: 1 });
    const gone = after({ type: 'remove-client', name: 'anna' }, role);
    expect(gone.clients).toEqual(PRESENT.clients);
  });

  test('can get another key, or be replaced by another client with the same role', () => {
    const role = PRESENT.clients.find(({ name }) => name === 'bob')?.role;
    for (const name of ['bob', 'anna']) {
      const by = { name, publicKey: KEY };
      const { clients } = after({ type: 'replace-client', name: 'bob', by });
      expect(clients).toHaveLength(PRESENT.clients.length);
      expect(clients.find((client) => toHex(client.publicKey) === KEY)).toMatchObject({
        name,
        role,
      });
    }
    const taken = { name: 'alice', publicKey: KEY };
    expect(refused({ type: 'replace-client', name: 'bob', by: taken })).toContain('already');
  });

  test('the error names a client that exists already, or does not exist', () => {
    const twice: Edit = { type: 'add-client', name: 'bob', publicKey: KEY, role: 'reader' };
    expect(refused(twice)).toContain("there is already a client 'bob'");
    expect(refused({ type: 'remove-client', name: 'b' })).toContain(
      'the clients are alice, bob, carol, dora',
    );
  });
});

test('`encrypted: null` from JavaScript keeps the encryption', () => {
  const edit = { type: 'set', deadAfterMs: 600_000, encrypted: null } as unknown as Edit;
  expect(after(edit, { ...PRESENT, encrypted: true }).encrypted).toBe(true);
});

test('A11: an edit raises the version of the state machine, and version 1 adds no field', () => {
  const switched = after({ type: 'set', machineVersion: 2 });
  expect(switched.machineVersion).toBe(2);
  expect(refused({ type: 'set', machineVersion: 1 }, switched)).toContain('under a higher number');
  expect(refused({ type: 'set', machineVersion: 2 }, switched)).toContain('nothing to change');
  expect(refused({ type: 'set', machineVersion: 2.5 })).toContain('machineVersion');
  const other = after({ type: 'set', deadAfterMs: 600_000, machineVersion: 1 });
  expect(other).not.toHaveProperty('machineVersion');
});
