/** L1, W1: the change that lists the first node on another machine. */
import { expect, test } from 'vitest';
import { toHex } from '../../../src/base/bytes.ts';
import { formatHint } from '../../../src/base/hint.ts';
import { editConfiguration, type Edit } from '../../../src/client/admin/edit.ts';
import type { RemoteDefaults } from '../../../src/client/admin/remote-defaults.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';

const keyOf = (digit: number): string => toHex(new Uint8Array(32).fill(digit));
const FAR = { id: 'n09', publicKey: keyOf(9), address: 'far.example:7101' };
const MOVE: Edit = { type: 'move-member', id: 'n00', address: '[2001:db8::1]:7101' };

function after(
  present: Configuration,
  edit: Edit,
  defaults: RemoteDefaults = { hasVotedMaintenance: true },
): Configuration {
  const edited = editConfiguration(present, edit, defaults);
  if (!edited.ok) throw new Error(formatHint(edited.reason));
  return edited.configuration;
}

const ROLES = { n00: 'writer', n01: 'writer:a/', n09: 'writer', shop: 'writer' } as const;
const LOCAL = Object.entries(ROLES).reduce(
  (present, [name, role], at) =>
    after(present, { type: 'add-client', name, role, publicKey: keyOf(at + 1) }),
  makeTestCluster(4).configuration,
);

function summary({ encrypted, clients }: Configuration): string {
  const roles = clients.filter(({ name }) => name in ROLES).map(({ role }) => role);
  return [encrypted ? 'encrypted' : 'plain', ...roles].join(' ');
}

test.for<Edit>([
  { type: 'add-member', ...FAR },
  { type: 'add-standby', ...FAR },
  { type: 'replace-member', id: 'n00', by: FAR },
])('L1, W1: $type encrypts, and makes readers of the nodes that could write all keys', (edit) => {
  expect(summary(after(LOCAL, edit))).toBe('encrypted reader writer:a/ reader writer');
});

test('L1, W1: the administrator can keep plain links, and older formats keep their writers', () => {
  expect(summary(after(LOCAL, MOVE, { unencrypted: true, hasVotedMaintenance: true }))).toBe(
    'plain reader writer:a/ writer writer',
  );
  expect(summary(after(LOCAL, MOVE, {}))).toBe('encrypted writer writer:a/ writer writer');
});

test('L1, W1: a cluster that stays on loopback, or has left it before, keeps its settings', () => {
  const remote = after(LOCAL, MOVE, { unencrypted: true });
  for (const next of [
    after(LOCAL, { type: 'add-member', ...FAR, address: 'localhost:7109' }),
    after(remote, { type: 'add-member', ...FAR }),
  ])
    expect(summary(next)).toBe('plain writer writer:a/ writer writer');
});
