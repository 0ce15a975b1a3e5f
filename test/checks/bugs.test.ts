/** Containment hides no bug from the checks. */
import { closeSync, openSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { reportBug } from '../../src/base/bug.ts';
import { createJsonLog } from '../../src/platform/log.ts';
import { failOnBugs } from '../../scripts/lib/protocol/bugs.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { takeBugs } from '../support/bugs.ts';

const ERROR = new TypeError('x is undefined');
const TEXT = 'a bug made a query fail: x is undefined';

test.fails('a contained bug fails its test', () => {
  expect(() => reportBug(undefined, 'a query', ERROR)).not.toThrow();
});

test('a contained bug fails a run that ends well', async () => {
  const run = failOnBugs(() => Promise.resolve(reportBug(undefined, 'a query', ERROR)));
  await expect(run).rejects.toMatchObject({ message: TEXT, cause: ERROR });
  expect(takeBugs()).toHaveLength(1);
});

test("a bug in a node's log fails the test of a real cluster", { tags: ['long'] }, async () => {
  const cluster = await RealCluster.make();
  const file = openSync(path.join(cluster.cwd, 'node1.log'), 'a');
  reportBug(createJsonLog({ level: 'error' }, file), 'a query', ERROR);
  closeSync(file);
  takeBugs();
  await expect(cluster[Symbol.asyncDispose]()).rejects.toThrow(TEXT);
});
