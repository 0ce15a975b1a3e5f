/** R3: tests that a valid receipt proves its content, and that the error of an invalid one gives the reason. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { toHex, utf8 } from '../../src/base/bytes.ts';
import { formatEpochs, parseEpochs } from '../../src/client/epochs.ts';
import { parseGenesis } from '../../src/client/portable.ts';
import {
  verifyReceipt,
  type ReceiptDemands,
  type ReceiptVerdict,
} from '../../src/client/receipt-proof.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { ClusterId, Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import { errorResult } from '../../src/machine/error-result.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';
import { decodeReceipt, encodeReceipt, type Receipt } from '../../src/wire/receipt.ts';
import { formatReceipt } from '../../src/wire/receipt-file.ts';
import { fakeEd25519, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { makeReceipt, type ReceiptPlan } from '../support/valid-receipt.ts';
import { FakeCluster } from './fake-cluster.ts';
import { verifyReceiptIndependently, type KnownVoters } from './receipt-by-hand.ts';

const NOW_MS = 1_797_790_169_000 + 60_000;
const DEPS = {
  digest: portableDigest,
  ed25519: fakeEd25519,
  clock: { wallMs: (): number => NOW_MS },
};
const cluster = new FakeCluster();
const { genesis } = cluster;
const { clusterId } = genesis;

const textOf = (receipt: Receipt, of: ClusterId = clusterId): string =>
  formatReceipt({ clusterId: of, receipt });
const make = (plan: ReceiptPlan = {}): Receipt => makeReceipt(genesis, fakeEd25519, plan);

function verify(
  receipt: Receipt | string,
  demands: ReceiptDemands = {},
  epochs: readonly EpochProof[] = [],
): ReceiptVerdict {
  const text = typeof receipt === 'string' ? receipt : textOf(receipt);
  return verifyReceipt(text, genesis, DEPS, epochs, demands);
}

function reasonOf(...given: Parameters<typeof verify>): string {
  const verdict = verify(...given);
  return verdict.ok ? 'holds' : `${verdict.fault}: ${verdict.reason}`;
}

describe('a receipt', () => {
  test('proves to anybody with the genesis document what was done, when, and with what result', () => {
    expect(verify(make())).toEqual({
      ok: true,
      receipt: {
        command: { type: 'put', key: utf8('greeting'), value: utf8('kia ora') },
        answer: { revision: 5_124n << 32n, index: 5_124n, verified: true, node: null },
        clusterId,
        client: 'alice',
        index: 5_124n,
        timeMs: 1_797_790_169_000,
        epoch: 0,
        signers: ['n1', 'n2', 'n3'],
        replaced: [],
        voters: 4,
      },
    });
  });

  const [one, two] = make().signatures;
  const { commands } = make({ command: { type: 'put', key: utf8('greeting'), value: 5n } });
  const elsewhere = makeReceipt(
    { ...genesis, clusterId: 'ab'.repeat(32) as ClusterId },
    fakeEd25519,
  );

  test.each<[string, Receipt, string]>([
    [
      'R3, 1: of another command',
      { ...make(), commands },
      'command does not match its signed request',
    ],
    [
      'R3, 2: of two voters',
      make({ signers: ['n1', 'n4'] }),
      '2 of 4 voters have signed it, but 3',
    ],
    ['R3, 2: of a voter twice', { ...make(), signatures: [one!, two!, two!] }, 'out of order'],
    [
      'R3, 2: of an unknown signer',
      make({ signers: ['n1', 'n2', 'n9'] }),
      'n9 is not a voter of epoch 0',
    ],
    [
      'R3, 2: by one key',
      make({ secretOf: () => testSecretKey(0) }),
      'bad read-reply signature of n2',
    ],
    [
      'that says no',
      make({ result: errorResult('forbidden') }),
      'did not execute the command: forbidden',
    ],
    [
      'that answers otherwise',
      make({ result: { type: 'delete', existed: true } }),
      'cannot read the answer',
    ],
    ['of another cluster, passed off as one of this', elsewhere, 'bad read-reply signature of n1'],
    [
      'of an epoch that is not known',
      make({ epoch: 1 }),
      'get the current epochs.json of the cluster',
    ],
  ])('%s proves nothing', (_, receipt, reason) => {
    expect(reasonOf(receipt)).toMatch(/^(?:not-proven|unreadable): /u);
    expect(reasonOf(receipt)).toContain(reason);
  });

  test('is invalid with any bit changed', async () => {
    const bytes = encodeReceipt(make());
    await fc.assert(
      fc.property(fc.nat(8 * bytes.length - 1), (bit) => {
        const changed = bytes.slice();
        changed[bit >> 3]! ^= 1 << (bit & 7);
        const decoded = decodeReceipt(changed);
        if (decoded.ok) expect(verify(decoded.value)).toMatchObject({ fault: 'not-proven' });
      }),
      { numRuns: 2_000 },
    );
  });

  test('is not checked if it belongs to another cluster', () => {
    expect(reasonOf(textOf(elsewhere, 'ab'.repeat(32) as ClusterId))).toBe(
      `other-cluster: it belongs to cluster abababababababab…, but the genesis document describes cluster ${clusterId.slice(0, 16)}…`,
    );
  });

  test('does not exist in plain Raft', () => {
    const raft = new FakeCluster(4, 'raft').genesis;
    const text = textOf(makeReceipt(raft, fakeEd25519), raft.clusterId);
    expect(verifyReceipt(text, raft, DEPS)).toMatchObject({
      fault: 'not-proven',
      reason: 'nodes of a Raft cluster sign nothing',
    });
  });
});

describe('R3, 3: in later epochs', () => {
  const changed = new FakeCluster();
  changed.enter({
    voters: ['n1', 'n2', 'n4'] as NodeId[],
    members: genesis.configuration.members.filter(({ id }) => id !== 'n3'),
  });
  const epochs = changed.node(1).epochs.proofsAfter(0 as Epoch);
  const end = epochs[0]!.entry.header;
  const before = { index: end.index - 1, timeMs: end.timestamp };

  test('an old receipt is valid with the keys of its time, and only for decisions of that time', () => {
    expect(reasonOf(make(before), {}, epochs)).toBe('holds');
    const reason = `not-proven: entry ${end.index} lies after the end of epoch 0, whose voters have signed it`;
    expect(reasonOf(make({ ...before, index: end.index }), {}, epochs)).toBe(reason);
    expect(reasonOf(make({ ...before, timeMs: end.timestamp + 1 }), {}, epochs)).toBe(
      reason.replace(String(end.index), String(end.index - 1)),
    );
  });

  test('the proofs of the epochs must be valid, too', () => {
    const forged = epochs.map((proof) => ({
      ...proof,
      certificate: { ...proof.certificate, responses: proof.certificate.responses.slice(1) },
    }));
    expect(reasonOf(make(), {}, forged)).toMatch(/^not-proven: the proof of epoch 1 is invalid: /u);
  });
});

test('a receipt of a put of 200 bytes has at most 2 KB', () => {
  const command = { type: 'put', key: utf8('key'), value: new Uint8Array(200) } as const;
  expect(textOf(make({ command })).length).toBeLessThan(2_000);
});

test('R3, 4: it must be about the key that the verifier names, and as recent as the verifier demands', () => {
  expect(reasonOf(make(), { key: 'greeting', minIndex: 5_124n, maxAgeMs: 60_000 })).toBe('holds');
  expect(reasonOf(make(), { key: 'greetings' })).toBe(
    'not-proven: it is not about the requested key',
  );
  const scan = { type: 'scan', start: utf8('greeting'), end: null, limit: 5 } as const;
  const page = { type: 'scan', items: [], next: null } as const;
  expect(reasonOf(make({ command: scan, result: page }), { key: 'greeting' })).toMatch(
    /the requested key/u,
  );
  expect(reasonOf(make(), { minIndex: 5_125n })).toBe(
    'not-proven: it is from entry 5124, but entry 5125 or later was required',
  );
  expect(reasonOf(make(), { maxAgeMs: 59_000 })).toBe(
    'not-proven: it is 1 min old, but the maximum age is 59 s',
  );
  const dayBefore = { ...DEPS, clock: { wallMs: () => NOW_MS - 86_400_000 } };
  expect(verifyReceipt(textOf(make()), genesis, dayBefore, [], { maxAgeMs: 60_000 })).toMatchObject(
    { reason: expect.stringContaining('its age is unknown') as string },
  );
  const { clock: _, ...timeless } = DEPS;
  expect(() => verifyReceipt('', genesis, timeless, [], { maxAgeMs: 5 })).toThrow('a clock');
  expect(() => verify(make(), { minIndex: 5 } as unknown as ReceiptDemands)).toThrow(
    'verifyReceipt: demands.minIndex must be a bigint',
  );
});

test('R3, 4: NaN does not turn off the maximum age', () => {
  expect(() => verify(make(), { maxAgeMs: NaN })).toThrow('demands.maxAgeMs is NaN');
  expect(reasonOf(make(), { maxAgeMs: Infinity })).toBe('holds');
  for (const time of [NaN, Date.now]) {
    const deps = { ...DEPS, clock: { wallMs: () => time as number } };
    expect(() => verifyReceipt(textOf(make()), genesis, deps, [], { maxAgeMs: 5 })).toThrow(
      'deps.clock.wallMs() must return',
    );
  }
});

/** Files with which anybody can test another implementation. */
describe('test vectors', () => {
  const at = (name: string): URL => new URL(`../fixtures/receipts/${name}`, import.meta.url);
  const real = new FakeCluster(4, 'tangaroa', { ed25519: portableEd25519 });
  const voters = Object.fromEntries(
    real.genesis.configuration.members.map(({ id, publicKey }) => [id, toHex(publicKey)]),
  );
  real.enter({ first: 'n2' as NodeId });
  const proofs = real.node(1).epochs.proofsAfter(0 as Epoch);
  const get = { type: 'get', key: utf8('greeting') } as const;
  const found = { value: utf8('kia ora'), revision: { index: 1, order: 0 } };
  const fileOf = (plan: ReceiptPlan): string =>
    `${textOf(makeReceipt(real.genesis, portableEd25519, plan), real.genesis.clusterId)}\n`;
  const files: Readonly<Record<string, string>> = {
    'genesis.json': formatGenesis(real.genesis.document),
    'epochs.json': formatEpochs(proofs),
    'put.json': fileOf({ epoch: 1 }),
    'get.json': fileOf({
      command: get,
      result: { type: 'get', found },
      index: 1,
      timeMs: 0,
      signers: ['n1', 'n2', 'n4'],
    }),
  };

  test('have not changed', () => {
    if (process.env['UPDATE_VECTORS'] === '1')
      for (const [name, text] of Object.entries(files)) writeFileSync(at(name), text);
    for (const [name, text] of Object.entries(files))
      expect(existsSync(at(name)) ? readFileSync(at(name), 'utf8') : null).toBe(text);
  });

  test('are valid for the library, and for an implementation that follows the manual', () => {
    const deps = { ...DEPS, ed25519: portableEd25519 };
    const parsed = parseGenesis(files['genesis.json']!, portableDigest);
    if (!parsed.ok) throw new Error(parsed.reason);
    const known = parseEpochs(files['epochs.json']!, parsed.genesis, deps);
    if (!known.ok) throw new Error(known.reason);
    const { header } = known.epochs[0]!.entry;
    const epochs: readonly KnownVoters[] = [
      { voters, endsAt: header.index, endsAtMs: header.timestamp },
      { voters, endsAt: Infinity, endsAtMs: Infinity },
    ];
    for (const name of ['put.json', 'get.json']) {
      const text = files[name]!;
      const verdict = verifyReceipt(text, parsed.genesis, deps, known.epochs);
      if (!verdict.ok) throw new Error(verdict.reason);
      const { index, timeMs } = verdict.receipt;
      expect(verifyReceiptIndependently(text, epochs)).toMatchObject({
        index: Number(index),
        timeMs,
      });
    }
  });
});

test('R3: a receipt names the signers whose keys have been replaced since', () => {
  const real = new FakeCluster(4, 'tangaroa', { ed25519: portableEd25519 });
  const publicKey = portableEd25519.publicKey(testSecretKey(77));
  const { members } = real.genesis.configuration;
  real.enter({
    members: members.map((each) => (each.id === 'n2' ? { ...each, publicKey } : each)),
  });
  const proofs = real.node(1).epochs.proofsAfter(0 as Epoch);
  const receipt = makeReceipt(real.genesis, portableEd25519, { index: 1, timeMs: 0 });
  const text = textOf(receipt, real.genesis.clusterId);
  expect(
    verifyReceipt(text, real.genesis, { ...DEPS, ed25519: portableEd25519 }, proofs),
  ).toMatchObject({
    receipt: { replaced: ['n2'] },
  });
});

test.for(['key', 'minIndex', 'maxAgeMs'])(
  'an undefined %s is refused, and skips no check',
  (name) => {
    expect(() => verify(make(), { [name]: undefined })).toThrow(`demands.${name} is undefined`);
  },
);
