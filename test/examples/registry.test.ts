import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { Folder } from './folder.ts';

const FILES = path.join(REPO_ROOT, 'examples/registry');
const CLUSTER = 'data/registry';

test('companies publish their own packages, and read all of them', { tags: 'long' }, async () => {
  using folder = new Folder();
  const [port] = await findFreePorts('127.0.0.1', 1);
  await folder.start(/open to acme/u, [path.join(FILES, 'start.js'), CLUSTER, `${port}`]);
  /** Runs the program, and returns its output or its error. */
  const run = async (line: string): Promise<string> => {
    const asked = folder.run(path.join(FILES, 'registry.js'), ...line.split(' '));
    const failed = ({ stderr }: { readonly stderr: string }): string => `failed: ${stderr}`;
    return (await asked.catch(failed)).trim();
  };
  folder.write('parser', 'the parser');
  folder.write('large', 'x'.repeat(9_000));

  expect(await run('acme publish acme/parser@1.0 parser')).toBe('published acme/parser@1.0');
  expect(await run('acme publish acme/parser@1.0 large')).toContain('is published already');
  expect(await run('beta show acme/parser@1.0')).toBe('the parser');
  const foreign = 'failed: beta may only change packages of its own.';
  expect(await run('beta publish acme/parser@1.1 parser')).toBe(foreign);
  expect(await run('beta withdraw acme/parser@1.0')).toBe(foreign);

  const full =
    'failed: acme has used up its quota. Withdraw a version, or ask an administrator for more.';
  expect(await run('acme publish acme/large@1.0 large')).toBe(full);
  expect(await run('beta publish beta/parser@1.0 parser')).toBe('published beta/parser@1.0');
  await folder.tangaroa('change', 'set', '--limit', 'acme/=1MiB', '--cluster', CLUSTER);
  expect(await run('acme publish acme/large@1.0 large')).toBe('published acme/large@1.0');
  expect(await run('acme withdraw acme/parser@1.0')).toBe('withdrew acme/parser@1.0');
  expect(await run('gamma list')).toBe('acme/large@1.0\nbeta/parser@1.0');
  expect(await run('gamma list acme')).toBe('acme/large@1.0');

  expect(await run('delta list')).toMatch(/^failed: [^\n]*one of acme, admin, beta, gamma$/u);
  expect(await run('acme publish acme/x@1.0 missing')).toMatch(/^failed: [^\n]*missing[^\n]*$/u);
  expect(await run('acme show parser')).toContain('"parser" is no name such as acme/parser@1.0');
  expect(await run('acme')).toContain('usage: registry.js');
  await folder.stop();
});
