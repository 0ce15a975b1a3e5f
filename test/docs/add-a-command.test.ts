/**
 * Raises the constant that "Add a command" of CONTRIBUTING.md names, in a copy of the build. A put with `ttlMs` stands
 * for the new command, which only the new format version can decode.
 *
 * @module-tag long
 */
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { expect, onTestFinished, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { run } from '../../scripts/lib/run.mjs';
import { NEWEST_FORMAT_VERSION } from '../../src/wire/service.ts';

const NEXT_VERSION = NEWEST_FORMAT_VERSION['key-value'] + 1;

const PROGRAM = `
  import { startTestCluster } from './dist/library/index.js';
  import { portableDigest as digest, portableEd25519 as ed25519, verifyReceipt } from './dist/client/index.js';
  const cluster = await startTestCluster({ nodes: 1 });
  const { receipt } = await cluster.client().put('a', 'b', { ttlMs: 600_000, receipt: true });
  await cluster.stop();
  const verdict = verifyReceipt(receipt, cluster.genesis, { digest, ed25519, clock: { wallMs: Date.now } });
  console.log(cluster.genesis.document.edition, verdict.ok ? 'verified' : verdict.reason);
`;

function replaceIn(file: string, pattern: RegExp, replacement: string): void {
  const text = readFileSync(file, 'utf8');
  expect(text).toMatch(pattern);
  writeFileSync(file, text.replace(pattern, replacement));
}

test('one constant raises the format version for nodes and clients', async () => {
  const copy = mkdtempSync(path.join(tmpdir(), 'tangaroa-next-format-'));
  onTestFinished(() => rmSync(copy, { recursive: true, force: true }));
  for (const name of ['dist', 'package.json'])
    cpSync(path.join(REPO_ROOT, name), path.join(copy, name), {
      recursive: true,
      // Other tests write into these folders meanwhile.
      filter: (file) => !/\.(?:map|ts)$|dist\/(?:mutants|findings|playground)/u.test(file),
    });
  symlinkSync(path.join(REPO_ROOT, 'node_modules'), path.join(copy, 'node_modules'));

  const recipe = readFileSync(path.join(REPO_ROOT, 'docs/CONTRIBUTING.md'), 'utf8');
  const [, constant, file] = /Raise `(\w+)` in\s+`([\w/-]+)\.ts`/u.exec(recipe) ?? [];
  const built = (module = ''): string => path.join(copy, 'dist', `${module}.js`);
  replaceIn(built(file), new RegExp(`(?<=const ${constant} = )\\d+`, 'u'), `${NEXT_VERSION}`);
  replaceIn(
    built('key-value/value'),
    /: EXPIRES\.after\)/u,
    `: version < ${NEXT_VERSION} ? EXPIRES.at : EXPIRES.after)`,
  );

  writeFileSync(path.join(copy, 'program.js'), PROGRAM);
  const { output } = await run(process.execPath, [path.join(copy, 'program.js')]);
  expect(output.trim()).toBe(`${NEXT_VERSION} verified`);
});
