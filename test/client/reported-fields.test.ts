/** Tests that the report of `status` has its type whatever a node sends, and that an honest report stays as it is. */
import { expect, expectTypeOf, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { fetchStatus } from '../../src/client/status.ts';
import type { NodeQuerySender } from '../../src/client/reads/local-reads.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { parseStatusReport } from '../../src/wire/report.ts';
import { startTestCluster, type ReportedFields } from '../../src/library/index.ts';

async function received(json: string): Promise<ReportedFields> {
  const reads = { ask: async () => ({ index: 1, result: utf8(json) }) };
  return (await fetchStatus(reads as unknown as NodeQuerySender, 'n1' as NodeId, {})).report;
}

test('the report of a real node stays as it is', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  await cluster.client().put('a', '1');
  const json = JSON.stringify(cluster.nodes[0]?.status());
  const report = await received(json);
  expect(JSON.stringify(report)).toBe(json);
  expectTypeOf(report.core?.leader).toEqualTypeOf<string | null | undefined>();
  expect(report.core?.leader).toBe('node1');
});

test.each([
  ['that is catching up', { core: { role: 'repairing', leader: null, committed: 7 } }],
  ['of the first release', { links: [{ peer: 'n2', connected: false, lastHeardAgoMs: null }] }],
  ['of a later release', { state: 'paused', core: { lease: { ms: 5 } }, zones: [null, 'a'] }],
  ['with other buckets', { timings: { syncs: { counts: [1, 2], sumMs: 0.5 } } }],
  ['with a long text', { refused: [{ detail: `run \`tangaroa why\` ${'x'.repeat(5_000)}` }] }],
])('the report of a node %s stays as it is', async (_, report) => {
  expect(await received(JSON.stringify(report))).toStrictEqual(report);
});

test.each([
  [{ core: 'leader', links: {}, applied: [], disk: null, release: 7 }, {}],
  [{ core: { term: '3', leader: 5, role: null, epoch: 2 } }, { core: { epoch: 2 } }],
  [{ core: { accepted: '7', prepared: { index: '7' } } }, { core: { prepared: {} } }],
  [{ core: { dead: ['n2', null, 3, ['n3']] } }, { core: { dead: ['n2'] } }],
  [{ links: [null, { connected: 1, missing: { reason: {} } }] }, { links: [{ missing: {} }] }],
  [
    { timings: { syncs: { counts: [1, '2'] }, commits: 4 } },
    { timings: { syncs: { counts: [1] } } },
  ],
])('values of a wrong type are left out: %j', async (sent, kept) => {
  expect(await received(JSON.stringify(sent))).toStrictEqual(kept);
});

test('a field named __proto__ supplies no other fields', async () => {
  const report = await received('{"__proto__":{"release":7},"core":{"__proto__":{"term":"x"}}}');
  expect([report.release, report.core?.term]).toEqual([undefined, undefined]);
});

test('a report with too many values is refused, but characters in texts do not count', async () => {
  const list = `[${'{},'.repeat(limits.reportValuesMax)}0]`;
  await expect(received(`{"a":"\\\\","links":${list}}`)).rejects.toThrow(
    'n1 sent a malformed or oversized',
  );
  expect(await received(`{"a":"\\"${list}"}`)).toEqual({ a: `"${list}` });
});

test('the report of a node of the largest cluster stays as it is', async () => {
  const [node, voter, peer, culprit] = Array<string>(4).fill('n1');
  const many = Array<object>(2_000).fill({ node, voter, peer, culprit, missing: {} });
  const core = { evidence: many, suspicions: many, progress: many };
  const lists = { links: many, diverged: many, space: many, stuckVoters: many };
  const report = parseStatusReport({ core, ...lists, refused: many });
  expect(await received(JSON.stringify(report))).toEqual(report);
});

test('long lists and objects are truncated', async () => {
  const links = Array<object>(5_000).fill({});
  const report = await received(
    JSON.stringify({ links, disk: Object.fromEntries(links.entries()) }),
  );
  expect(report.links).toHaveLength(limits.evidencePerReportMax);
  expect(Object.keys(report.disk!)).toHaveLength(limits.reportFieldsMax);
});

test('an unknown field that is too deep to print is left out', async () => {
  const deep = '['.repeat(20_000) + ']'.repeat(20_000);
  expect(JSON.stringify(await received(`{"core":{"x":${deep},"term":1}}`))).toBe(
    '{"core":{"term":1}}',
  );
});
