/** A change that does less than its caller meant causes a warning or an error. */
import { describe, expect, test } from 'vitest';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { toHex } from '../../../src/base/bytes.ts';
import type { Edit } from '../../../src/client/admin/edit.ts';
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

  test('pass through a promise, and send nothing until they are read', async () => {
    const { cluster, client, warnings } = open();
    const steps = await Promise.resolve(client.change(REMOVE));
    await cluster.clock.advance(500);
    expect(cluster.present.epoch).toBe(0);
    expect(await cluster.until(steps.next())).toMatchObject({ value: { type: 'epoch' } });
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
    ['parameters.electionTimeout', { ...LIMIT, parameters: { electionTimeout: 3_000 } }],
    ['deadAfter', { ...STANDBY, deadAfter: 600_000 }],
    ['replaceConvicted', { ...STANDBY, replaceConvicted: false }],
  ])('the unknown %s causes a warning', async (name, edit) => {
    const { cluster, client, warnings } = open();
    await cluster.until(client.prepareChange(edit as Edit));
    expect(warnings).toEqual([
      expect.stringMatching(`^TANGAROA_UNKNOWN_SETTING: .* field ${name},`),
    ]);
  });

  test('a change with an unknown one warns, and takes effect', async () => {
    const { cluster, client, warnings } = open();
    const edit = { type: 'set', deadAfterMs: 600_000, seal: ['a/'] } as const;
    await cluster.until(client.change(edit).next());
    expect([cluster.present.deadAfterMs, warnings.length]).toEqual([600_000, 1]);
  });

  test.each<object>([
    { ...LIMIT, sealed: ['a/'], parameters: { electionTimeoutMs: 2_000 }, other: undefined },
    { ...STANDBY, deadAfterMs: 600_000, replacesConvicted: false, rack: 7 },
  ])('a correct $type causes none', async (edit) => {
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
