/** A change that does less than its caller meant causes a warning or an error. */
import { describe, expect, test } from 'vitest';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { toHex } from '../../../src/base/bytes.ts';
import type { Edit } from '../../../src/client/admin/edit.ts';
import { findInvalidArgument } from '../../../src/client/argument-checks.ts';
import { portableEd25519 } from '../../../src/crypto/ed25519.ts';
import { ADMIN_KEY } from '../fake-cluster.ts';
import { ReconfigurableFakeCluster } from '../reconfigurable-cluster.ts';

const REMOVE: Edit = { type: 'remove-client', name: 'alice' };
const LIMIT = { type: 'set', limits: [{ prefix: 'a/', bytes: 1e9 }] };
const publicKey = toHex(portableEd25519.publicKey(testSecretKey(77)));
const STANDBY = { type: 'add-standby', id: 'n9', publicKey, address: 'n9.invalid:7101' };

function open() {
  const cluster = new ReconfigurableFakeCluster({});
  const warnings: string[] = [];
  const warn = (code: string, text: string): void => void warnings.push(`${code}: ${text}`);
  return { cluster, warnings, client: cluster.client({ secretKey: ADMIN_KEY }, { warn }) };
}

describe('the steps of a change', () => {
  test('cause one warning if no loop begins, even after the client has closed', async () => {
    const { cluster, client, warnings } = open();
    client.change(REMOVE);
    client.submitChange('text');
    client.followChange();
    await client.close();
    await cluster.clock.advance(5_000);
    expect(warnings.map((text) => text.split('(')[0])).toEqual([
      'TANGAROA_NO_LOOP: change',
      'TANGAROA_NO_LOOP: submitChange',
      'TANGAROA_NO_LOOP: followChange',
    ]);
  });

  test('cannot be awaited', async () => {
    const { cluster, client, warnings } = open();
    for (const steps of [client.change(REMOVE), client.submitChange('text'), client.followChange()])
      await expect(Promise.resolve(steps)).rejects.toMatchObject({
        code: 'invalid-argument',
        message: expect.stringContaining('for await (const step of client.') as string,
      });
    await cluster.clock.advance(5_000);
    expect([cluster.present.epoch, warnings]).toEqual([0, []]);
  });

  test('send nothing until they are read, and then pass through a promise', async () => {
    const { cluster, client, warnings } = open();
    const steps = client.change(REMOVE);
    await cluster.clock.advance(500);
    expect(cluster.present.epoch).toBe(0);
    expect(await cluster.until(steps.next())).toMatchObject({ value: { type: 'epoch' } });
    expect(await Promise.resolve(steps)).toBe(steps);
    await cluster.clock.advance(5_000);
    expect(warnings).toEqual([]);
  });

  test('can be declined without a warning', async () => {
    const { cluster, client, warnings } = open();
    await client.change(REMOVE).return?.();
    await cluster.clock.advance(5_000);
    expect([cluster.present.epoch, warnings]).toEqual([0, []]);
  });
});

describe('the settings of an edit', () => {
  test.each<[string, object]>([
    ['seal', { ...LIMIT, seal: ['a/'] }],
    ['electionTimeout', { ...LIMIT, parameters: { electionTimeout: 3_000 } }],
    ['parameters', { ...LIMIT, parameters: 3_000 }],
    ['encrypted', { ...LIMIT, encrypted: 'no' }],
    ['deadAfter', { ...STANDBY, deadAfter: 600_000 }],
    ['deadAftrMs', { ...STANDBY, deadAftrMs: 600_000 }],
    ['replaceConvicted', { ...STANDBY, replaceConvicted: false }],
    ['deadAfterMs', { ...STANDBY, type: 'add-member', deadAfterMs: 600_000 }],
    ['limits', { ...LIMIT, type: 'add-client', name: 'shop', publicKey, role: 'writer' }],
    [
      'by.role',
      { ...REMOVE, type: 'replace-client', by: { name: 'b', publicKey, role: 'reader' } },
    ],
  ])('%s is not dropped', async (name, edit) => {
    const { cluster, client } = open();
    const change = async () => client.change(edit as Edit).next();
    for (const call of [change, () => client.prepareChange(edit as Edit)])
      expect(await cluster.failureOf(call())).toMatchObject({
        code: 'invalid-argument',
        message: expect.stringContaining(name) as string,
      });
    expect(cluster.present.epoch).toBe(0);
  });

  test.each([{ authority: 'ca.pem' }, { ca: null, own: { certificate: 'a.pem', key: 'a.pem' } }])(
    'nor is a field of tls.files (%#)',
    (files) => {
      const problem = findInvalidArgument('startNode', [{ store: 'none', tls: { files } }]);
      expect(problem).toMatch(/options\.tls\.files.* has an unknown field/u);
    },
  );

  test.each<object>([
    { ...LIMIT, sealed: ['a/'], parameters: { electionTimeoutMs: 2_000 }, other: undefined },
    { ...STANDBY, deadAfterMs: 600_000, replacesConvicted: false, rack: 7, deadline: 1 },
  ])('a correct $type is accepted', async (edit) => {
    const { cluster, client, warnings } = open();
    await cluster.until(client.prepareChange(edit as Edit));
    expect(warnings).toEqual([]);
  });

  test.each<object>([
    { ...LIMIT, administrators: NaN },
    { ...LIMIT, deadAfterMs: NaN },
    { ...LIMIT, parameters: { clockDriftMs: NaN } },
    { ...LIMIT, limits: [{ prefix: '', bytes: NaN }] },
    { ...LIMIT, sealed: 'a/' },
    { ...LIMIT, unsealed: 'a/' },
    { ...STANDBY, deadAfterMs: NaN },
    { type: 'remove-member', id: 'n4' },
  ])('NaN turns no bound off, and a text is no list (%#)', async (edit) => {
    const { cluster, client } = open();
    const prepared = client.prepareChange(edit as Edit, { allowFaults: NaN });
    expect(await cluster.failureOf(prepared)).toMatchObject({ code: 'invalid-argument' });
  });
});
