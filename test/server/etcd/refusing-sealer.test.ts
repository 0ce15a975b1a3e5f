import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { SealingKeyFileState } from '../../../src/client/sealing/sealer.ts';
import { RefusingSealer } from '../../../src/server/etcd/refusing-sealer.ts';
import { createSealingKeyFile, openSealer } from '../../../src/storage/sealing-files.ts';

test('W21: a key that arrives at a node with a remote port refuses writes, and opens nothing', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-sealer-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const [key, value] = [utf8('acme/a'), utf8('secret')];
  let files: readonly SealingKeyFileState[] = [];
  const onFound = vi.fn<() => void>();
  const sealer = new RefusingSealer(() => files, onFound);
  expect(sealer.seal(key, value)).toBe(value);
  expect(onFound).not.toHaveBeenCalled();

  files = [await createSealingKeyFile(directory, 'acme/')];
  expect(() => sealer.seal(key, value)).toThrow('write through a gateway');
  expect(sealer.seal(utf8('other'), value)).toBe(value);
  const sealed = openSealer(directory).seal(key, value);
  expect(sealer.open(key, sealed)).toBe(sealed);
  expect(sealer.keyFor(key)).toBeUndefined();
  expect(onFound).toHaveBeenCalledOnce();
});
