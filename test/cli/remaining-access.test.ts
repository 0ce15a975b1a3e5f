/** Tests the warnings about keys that keep their access after a change of nodes or clients. */
import { expect, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { DEFAULT_INVOCATION, formatHint } from '../../src/base/hint.ts';
import type { Role } from '../../src/base/role.ts';
import {
  accessCleanupInstructions,
  clientsOfRemovedNodes,
  missingCompactorWarnings,
} from '../../src/cli/output/remaining-access.ts';
import { editConfiguration, type Edit } from '../../src/client/admin/edit.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { makeTestCluster } from '../../scripts/lib/fixtures/crypto.ts';

const { configuration: BARE } = makeTestCluster(4);
const keyOf = (digit: number): string => toHex(new Uint8Array(32).fill(digit));
const NEW = { id: 'delta', publicKey: keyOf(7), address: 'h:9' };

function after(present: Configuration, edit: Edit): Configuration {
  const edited = editConfiguration(present, edit, { allowFaults: 0 });
  if (!edited.ok) throw new Error(formatHint(edited.reason));
  return edited.configuration;
}

function withClient(present: Configuration, name: string, role: Role, digit: number) {
  return after(present, { type: 'add-client', name, role, publicKey: keyOf(digit) });
}

/** Node n03 belongs to acme, which also has a client of its own. */
const SHARED = withClient(withClient(BARE, 'n03', 'writer:acme/', 1), 'acme', 'writer:acme/', 2);

/** Without the warning about the history, which has a test of its own. */
const said = (edit: Edit, before = SHARED, isEtcd = true): string =>
  accessCleanupInstructions({ before, after: after(before, edit), isEtcd, run: DEFAULT_INVOCATION })
    .filter((text) => !text.startsWith('no node may compact'))
    .join('\n');

test('W1: a replacement that brings no client is told to make one, and a reader that it cannot write', () => {
  const edit = { type: 'replace-member', id: 'n03', by: NEW } as const;
  const text = said(edit);
  expect(text).toMatch(/^client n03 can still write .*\n +tangaroa client remove n03\n/u);
  expect(text).toContain('tangaroa join DIRECTORY --client delta > delta-client.json');
  const client = { publicKey: keyOf(8) };
  expect(said({ ...edit, client })).toMatch(/client role delta reader,writer:PREFIX$/u);
  expect(said({ ...edit, client: { ...client, role: 'writer:d/' } })).not.toContain('client role');
});

test('W1: a cancelled replacement names the client that remains, and the one that is gone', () => {
  const edit = { type: 'replace-member', id: 'n02', by: NEW } as const;
  const joint = after(SHARED, { ...edit, client: { publicKey: keyOf(8) } });
  expect(said({ type: 'cancel' }, joint)).toMatch(
    /client remove delta\nn02 stays, but has no client/u,
  );
});

test('W1: a client remains if its node is removed, or replaced by one that has a client', () => {
  const left =
    'client n03 can still write with its key. To revoke it:\n  tangaroa client remove n03';
  expect(said({ type: 'remove-member', id: 'n03' })).toBe(left);
  expect(said({ type: 'remove-member', id: 'n03' }, SHARED, false)).toBe(left);
  const standby = after(withClient(SHARED, 'delta', 'writer', 3), { type: 'add-standby', ...NEW });
  expect(said({ type: 'replace-member', id: 'n03', by: NEW }, standby)).toBe(left);
  expect(said({ type: 'remove-member', id: 'n02' })).toBe('');
});

test('W1: a new node needs a client, unless it replaces a node that had none', () => {
  const needs = 'to serve etcd clients, delta also needs a client key';
  expect(said({ type: 'add-member', ...NEW })).toContain(needs);
  expect(said({ type: 'add-member', ...NEW }, BARE)).toMatch(
    /client add delta-client.json --role reader$/u,
  );
  expect(said({ type: 'add-member', ...NEW }, SHARED, false)).toBe('');
  expect(said({ type: 'replace-member', id: 'n02', by: NEW })).toBe('');
});

test('W1: the key of a client stays when its node gets another key', () => {
  const text = said({ type: 'rotate-key', id: 'n03', publicKey: keyOf(8) });
  expect(text).toContain('client n03 keeps its key. If that is lost, or may be stolen');
  expect(text).toContain('tangaroa client replace n03 n03-client.json');
  // The running node still has the key that the last command revokes.
  expect(text).toMatch(/copy DIRECTORY\/clients\/n03.key into .* owner, and restart n03: .*$/u);
  expect(said({ type: 'rotate-key', id: 'n02', publicKey: keyOf(8) })).toBe('');
});

test('W1, G10: the client of a convicted node stays, too', () => {
  const [n03] = SHARED.voters.slice(-1) as [NodeId];
  const voters = SHARED.voters.filter((id) => id !== n03);
  const before = { ...SHARED, voters, suspended: [n03] };
  expect(said({ type: 'remove-member', id: 'n03' }, before)).toContain('client remove n03');
  const rotated = said({ type: 'rotate-key', id: 'n03', publicKey: keyOf(8) }, before);
  expect(rotated).toContain('client n03 keeps its key.');
});

test('P1: removing a client lists the other clients that may write the same keys', () => {
  expect(said({ type: 'remove-client', name: 'acme' })).toBe(
    'client n03 can still write keys that begin with acme/. If it belongs to the same party, remove it, too:\n' +
      '  tangaroa client remove n03',
  );
  const by = { name: 'delta', publicKey: keyOf(7) };
  expect(said({ type: 'replace-client', name: 'acme', by })).toBe('');
  expect(said({ type: 'remove-client', name: 'acme' }, withClient(BARE, 'acme', 'writer', 1))).toBe(
    '',
  );
});

test('W1: the list of clients names those of nodes that have left', () => {
  const [id = ''] = BARE.voters;
  const present = withClient(BARE, id, 'writer', 1);
  const members = present.members.filter((member) => member.id !== id);
  expect(clientsOfRemovedNodes([BARE, present])).toEqual([]);
  expect(clientsOfRemovedNodes([BARE, present, { ...present, members }])).toEqual([id]);
});

test("P4: revoking the last node's access to all keys warns that no node compacts the history", () => {
  const ids = BARE.voters;
  const alone = withClient(withClient(BARE, ids[0] ?? '', 'writer', 1), ids[1] ?? '', 'reader', 2);
  const steps = (edit: Edit, before = alone): string =>
    accessCleanupInstructions({
      before,
      after: after(before, edit),
      isEtcd: true,
      run: DEFAULT_INVOCATION,
    }).join();
  const role = { type: 'set-role', name: ids[0] ?? '', role: 'writer:acme/' } as const;
  expect(steps(role)).toContain('no node may compact the history any more');
  expect(steps({ type: 'remove-client', name: role.name })).toContain('no node may compact');
  expect(steps({ ...role, role: 'writer:acme/,writer' })).toBe('');
  // The warning is not repeated by later changes, but by `status`.
  const shared = after(alone, role);
  expect(steps({ type: 'set-role', name: ids[1] ?? '', role: 'reader:acme/' }, shared)).toBe('');
  expect(missingCompactorWarnings(shared, DEFAULT_INVOCATION)).toHaveLength(1);
});
