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
  const ports = readdirSync(path.join(REPO_ROOT, 'examples'), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.js'))
    .flatMap((file) => read(`examples/${file}`).match(/(?<=port = ')\d+/gu) ?? []);
  expect(ports).toHaveLength(4);
  const ranges = [DEFAULT_NODE_PORT, ...ports.map(Number)].map(rangeOf);
  expect(ranges).toEqual([...new Set(ranges)]);
});
