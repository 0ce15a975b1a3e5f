import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { Folder } from './folder.ts';

const FILE = path.join(REPO_ROOT, 'examples/counter/counter.js');

test('the replicated counter makes its cluster, and continues after a restart', async () => {
  using folder = new Folder();
  const [port] = await findFreePorts('127.0.0.1', 1);
  expect(await folder.run(FILE, 'data/counter', `${port}`)).toBe('visit 1\n');
  expect(await folder.run(FILE)).toBe('visit 2\n');
});

test(
  'the counter keeps its count, and its version after an upgrade',
  { tags: 'long' },
  async () => {
    using folder = new Folder();
    const [port] = await findFreePorts('127.0.0.1', 1);
    expect(await folder.run(FILE, 'data/counter', `${port}`)).toBe('visit 1\n');
    expect(await folder.run(FILE, '--upgrade')).toBe(
      'version 2 is in force\nvisit 2, after one at an unknown time\n',
    );
    expect(await folder.run(FILE)).toMatch(/^visit 3, after one at 20\d\d-.*Z\n$/u);
    expect(await folder.run(FILE, '--upgrade')).toMatch(/^visit 4, after one at 20/u);
  },
);
