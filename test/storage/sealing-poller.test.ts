import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { expect, onTestFinished, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { createSealingKeyFile, openSealer } from '../../src/storage/sealing-files.ts';
import { SealingFolderPoller } from '../../src/storage/sealing-poller.ts';
import { useTempDirectory } from './fixtures.ts';

let directory: string;
useTempDirectory((fresh) => (directory = fresh));

async function open() {
  vi.useFakeTimers({ toFake: ['performance', 'setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  const poller = new SealingFolderPoller(directory);
  const sealer = openSealer(directory, poller);
  while (poller.version === 0) await new Promise(setImmediate);
  return { poller, keyId: () => sealer.keyFor(utf8('acme/a'))?.id };
}

test('a node reads the sealing keys only after a change', async () => {
  const { keyId } = await open();
  expect(keyId()).toBeUndefined();
  const { keys } = await createSealingKeyFile(directory, 'acme/');
  vi.advanceTimersByTime(500);
  await expect.poll(keyId).toBe(keys[0]?.id);
  const reads = vi.spyOn(fs, 'readdirSync');
  syncBuiltinESMExports();
  onTestFinished(() => (reads.mockRestore(), syncBuiltinESMExports()));
  // No poll can end during this call, as on a disk that hangs.
  vi.advanceTimersByTime(60_000);
  expect([keyId(), reads.mock.calls]).toEqual([keys[0]?.id, []]);
});

test('a key that arrives while the program blocks the timer seals its next value', async () => {
  const { poller, keyId } = await open();
  expect(keyId()).toBeUndefined();
  poller.stop();
  const { keys } = await createSealingKeyFile(directory, 'acme/');
  vi.advanceTimersByTime(1_000);
  expect(keyId()).toBe(keys[0]?.id);
});

test('a node reads a file again after an error that leaves it unchanged', async () => {
  const changes = { version: 0 };
  vi.useFakeTimers({ toFake: ['performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const sealer = openSealer(directory, changes);
  const { keys } = await createSealingKeyFile(directory, 'acme/');
  changes.version++;
  const opens = vi.spyOn(fs, 'openSync').mockImplementationOnce(() => {
    throw Object.assign(new Error('too many open files'), { code: 'EMFILE' });
  });
  syncBuiltinESMExports();
  onTestFinished(() => (opens.mockRestore(), syncBuiltinESMExports()));
  const seal = () => sealer.seal(utf8('acme/a'), utf8('secret'));
  expect(seal).toThrow('cannot be sealed');
  vi.advanceTimersByTime(1_000);
  expect(seal).not.toThrow();
  expect(sealer.keyFor(utf8('acme/a'))?.id).toBe(keys[0]?.id);
});
