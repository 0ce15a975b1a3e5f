import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createDirectoryAtomically, temporaryFileName } from '../../src/platform/make-directory.ts';

test('remains of a killed command do no harm, even if it had the same process id', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-test-'));
  try {
    mkdirSync(join(directory, temporaryFileName('new')));
    writeFileSync(join(directory, temporaryFileName('new'), 'old.key'), '');
    await createDirectoryAtomically(directory, 'last', async (workshop) =>
      writeFileSync(join(workshop, 'last'), ''),
    );
    expect(readdirSync(directory)).toEqual(['last']);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

test("the root of a new disk counts as empty, and keeps the file system's own folder", async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-test-'));
  const fill = async (workshop: string): Promise<void> => writeFileSync(join(workshop, 'last'), '');
  try {
    mkdirSync(join(directory, 'lost+found'));
    await createDirectoryAtomically(directory, 'last', fill);
    expect(readdirSync(directory).toSorted()).toEqual(['last', 'lost+found']);
    await expect(createDirectoryAtomically(directory, 'last', fill)).rejects.toThrow(
      'is not empty',
    );
  } finally {
    rmSync(directory, { recursive: true });
  }
});
