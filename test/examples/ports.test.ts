/** Tests that the examples can run at once, and beside `npm start`. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { DEFAULT_NODE_PORT } from '../../src/cli/cluster/plan.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { read } from '../docs/pages.ts';

/** A program takes a few ports from its first one on, and those 1,000 above or below: 7101… and 8101…, for example. */
const rangeOf = (port: number): number => Math.floor((port % 1_000) / 100);

test('each example has default ports of its own', () => {
  const programs = readdirSync(path.join(REPO_ROOT, 'examples'), {
    recursive: true,
    encoding: 'utf8',
  })
    .filter((file) => file.endsWith('.js'))
    .map((file) => read(`examples/${file}`));
  // Running them would take the very ports, which a developer's own cluster may hold.
  const ports = programs.flatMap((text) => text.match(/(?<=\bport\s*=\s*['"]?)\d+/giu) ?? []);
  expect(ports).not.toEqual([]);
  const ranges = [DEFAULT_NODE_PORT, ...ports.map(Number)].map(rangeOf);
  expect(ranges).toEqual([...new Set(ranges)]);
});
