import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { invocationOf } from '../../src/cli/invocation.ts';
import {
  readSealingStatus,
  sealingStatusNotes,
  unopenedValueNotes,
} from '../../src/cli/output/sealing.ts';
import { createSealingKeyFile, openSealer } from '../../src/storage/sealing-files.ts';
import { run } from './fake-world.ts';

const RUN = invocationOf('tangaroa');

let cwd = '';
beforeAll(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-seal-'));
  await run(['init', 'kv'], { cwd });
  // Other clusters may run at the default ports.
  rmSync(path.join(cwd, 'kv/clients'), { recursive: true });
});
afterAll(() => rmSync(cwd, { recursive: true }));

const seal = (...words: readonly string[]) => run(['seal', ...words, '-c', 'kv'], { cwd });
/** Only `--lost` makes a key without the cluster. */
const sealNew = (...words: readonly string[]) => seal('new', ...words, '--lost');

test('a note blames a missing sealing key only if it is missing', async () => {
  await run(['init', 'notes'], { cwd });
  await createSealingKeyFile(path.join(cwd, 'notes'), 'a/');
  const sealer = openSealer(path.join(cwd, 'notes'));
  const value = sealer.seal(Buffer.from('a/old'), Buffer.from('secret'));
  const items = ['a/new', 'b/new'].map((key) => ({ key: Buffer.from(key), value }));
  expect(unopenedValueNotes(sealer, items)).toEqual([
    expect.stringContaining('a/new was tampered with, or written for another key'),
    expect.stringContaining('b/new is forged or misplaced'),
  ]);
  expect(unopenedValueNotes(openSealer(cwd), items)).toEqual([
    expect.stringContaining('missing here'),
  ]);
});

test('no key is made without a client key that reaches the cluster', async () => {
  for (const flags of [[], ['--key=mistyped']]) {
    const { code, err } = await seal('new', 'acme/', ...flags);
    expect([code, err]).toEqual([
      EXIT_CODES.environment,
      expect.stringContaining('no sealing key was made'),
    ]);
  }
  expect(readdirSync(path.join(cwd, 'kv'))).not.toContain('sealing');
});

test('one command makes the key, and says what its owner has to do', async () => {
  const made = await sealNew('acme/');
  expect(made).toMatchObject({ code: 0 });
  expect(made.out).toMatch(/^kv\/sealing\/acme_\d{8}T\d{6}Z_[0-9a-f]{8}\.key\n$/u);
  expect(made.err).toContain('the cluster did not answer; this prefix may already');
  expect(made.err).toContain('machines without it still store plain values below acme/');
  expect(made.err).toContain('keep a copy offline: without it, the values are lost');
  const again = await sealNew('acme/');
  expect(again.code).toBe(EXIT_CODES.environment);
  expect(again.err).toContain(
    `${made.out.trim()} already has the sealing key for values below acme/`,
  );
});

test('a new key is first used an hour later, so that it can be distributed beforehand', async () => {
  const missing = await seal('rotate', 'beta/');
  expect(missing.code).toBe(EXIT_CODES.environment);
  expect(missing.err).toContain('there is no sealing key for values below beta/ here');
  await sealNew('beta/');
  const { out } = await seal('rotate', 'beta/', '--json');
  const { keys } = JSON.parse(out) as { readonly keys: readonly { readonly from: string }[] };
  const [first, second] = keys.map(({ from }) => Date.parse(from));
  expect(Number(second) - Number(first)).toBeGreaterThanOrEqual(3_600_000);
});

test('the values of all keys are only sealed on request', async () => {
  for (const words of [['new'], ['new', 'a/', '--all']])
    expect(await seal(...words)).toMatchObject({ code: EXIT_CODES.usage });
  expect((await sealNew('--all')).err).toContain('plain values of all keys');
  expect((await sealNew('x/*')).err).toContain('x/* is taken literally, not as a pattern');
  const names = readdirSync(path.join(cwd, 'kv/sealing')).map((name) => name.split('_')[0]);
  expect(names).toEqual(['acme', 'all', 'beta', 'beta', 'x']);
});

test('status reports prefixes where nodes accept plain values, except below a sealed prefix', () => {
  const told = (...sealed: readonly string[]) =>
    sealingStatusNotes(
      readSealingStatus({ directory: path.join(cwd, 'kv') }, { sealed }),
      RUN,
    ).join('\n');
  expect(told('acme/')).toContain("below x/*; to refuse them: tangaroa change set --sealed 'x/*'");
  expect(told('')).not.toContain('nodes still accept unsealed values');
});

test('the next step does not repeat a --key that names no key', async () => {
  const { code, err } = await sealNew('gamma/', '--key=an-unknown-form-of-secret');
  expect([code, err.includes('seal values'), err.includes('of-secret')]).toEqual([0, true, false]);
});
