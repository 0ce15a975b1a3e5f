/** Tests that proof and suspicion have separate tables, and that `watch` reports each piece once. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { ClusterEvidence } from '../../src/cli/cluster/evidence.ts';
import { buildClusterStatus } from '../../src/cli/cluster/status.ts';
import { toJson } from '../../src/cli/output/encode.ts';
import { evidenceTables, evidenceListJson } from '../../src/cli/output/evidence.ts';
import { EvidenceWatchFormatter } from '../../src/cli/output/evidence-watch.ts';
import { plainStyle } from '../../src/cli/output/style.ts';
import type { EvidenceReport, HeldEvidence } from '../../src/client/admin/evidence.ts';
import type { NodeReport } from '../../src/client/status.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import {
  IDS,
  configurationWithVoters,
  report as reportOf,
  unansweredReport,
  type NodeReportOverrides,
} from './status-fixtures.ts';

/** The report of a node that receives messages from all its peers. */
const report = (node: string, said: NodeReportOverrides = {}): NodeReport =>
  reportOf(node, { deafTo: [], ...said });

function held(id: string, culprit = 'n4', heldBy = ['n1', 'n2']): HeldEvidence {
  const subject = { culprit, epoch: 0, term: 7, kind: 'append-entries', index: 1_412 };
  const hashes = ['a', 'b'].map((digit) => digit.repeat(64));
  return { ...subject, id: id.padEnd(64, '0'), hashes, heldBy } as unknown as HeldEvidence;
}

function view(nodes: readonly NodeReport[], more: Partial<EvidenceReport> = {}): ClusterEvidence {
  const cluster = buildClusterStatus('tangaroa', [configurationWithVoters(IDS)], nodes);
  return { signs: true, proven: [], unproven: [], cluster, ...more };
}

const calm = IDS.map((id) => report(id));

describe('list', () => {
  test('shows proof in one table, and mere claims in another', () => {
    const suspicions = [{ voter: 'n3', wanted: 4, reason: 'silent' }];
    const nodes = [
      report('n1', { suspicions, deafTo: ['n4'] }),
      report('n2', { suspicions: [...suspicions, { voter: 'n2', wanted: 5, reason: 'stalled' }] }),
      report('n3', { deafTo: ['n4'], applied: 9 }),
      unansweredReport('n4'),
    ];
    const text = evidenceTables(view(nodes, { proven: [held('8f3a90c2b41d5e66')] }), plainStyle);
    expect(text.split('\n')).toEqual([
      'PROOF: pairs of signed statements that no honest node makes; verified here',
      'id                culprit  epoch  term  index  signed twice   held by',
      '8f3a90c2b41d5e66  n4           0     7  1,412  AppendEntries  n1, n2',
      '',
      'SUSPICION: unverified claims, never proof; a slow network looks the same',
      'about  what is said                                                                 by',
      'n2     asks for term 5: a request was not executed in time, or the leader was slow  n2',
      'n3     asks for term 4: the leader was silent                                       n1, n2',
      'n4     is silent: last message 12 s ago                                             n1, n3',
      'n3     lags 1 log entry behind                                                      n3',
      'n4     cannot be reached: connection refused                                        this command',
      '',
    ]);
  });

  test('says if there is no evidence, and that there never is any in plain Raft', () => {
    expect(evidenceTables(view(calm), plainStyle)).toBe(
      'PROOF: none\nNo node that answers holds evidence.\n\nSUSPICION: none\nNo node is suspected.\n',
    );
    expect(evidenceTables(view(calm, { signs: false }), plainStyle)).toMatch(
      /^PROOF: none, ever\nThe protocol is plain Raft: its nodes sign nothing/u,
    );
  });

  test('lists unproven evidence and diverged states separately (V2)', () => {
    const unproven = [
      {
        node: 'n2' as NodeId,
        id: held('ab').id,
        reason: 'the node lists this evidence, but does not return it',
      },
      { node: 'n3' as NodeId, id: null, reason: 'it lists evidence without an id' },
    ];
    const nodes = [report('n1', { digest: 'x' }), ...calm.slice(1)];
    const text = evidenceTables(view(nodes, { unproven }), plainStyle);
    const proof = text.slice(0, text.indexOf('NOT PROVEN'));
    expect(proof).toBe('PROOF: none\nNo node that answers holds evidence.\n\n');
    expect(text).toContain(
      'n2        ab00000000000000  the node lists this evidence, but does not return it',
    );
    expect(text).toContain('n3        -                 it lists evidence without an id');
    expect(text).toMatch(/DIVERGENCE: [^\n]*never proof\nn1: keep their data/u);
  });

  test('is one object as JSON, with 64-bit numbers as strings', () => {
    const nodes = [
      report('n1', { suspicions: [{ voter: 'n3', wanted: 4, reason: 'silent' }] }),
      ...calm.slice(1, 3),
      unansweredReport('n4'),
    ];
    expect(
      JSON.parse(toJson(evidenceListJson(view(nodes, { proven: [held('8f')] })))),
    ).toMatchObject({
      signs: true,
      evidence: [
        {
          id: '8f'.padEnd(64, '0'),
          culprit: 'n4',
          epoch: '0',
          term: '7',
          index: '1412',
          heldBy: ['n1', 'n2'],
        },
      ],
      unproven: [],
      suspicions: [
        { type: 'wants-term', about: 'n3', wanted: '4', reason: 'silent', by: ['n1'] },
        { type: 'unreachable', about: 'n4', reason: 'connection refused', by: [] },
      ],
      diverged: [],
      nodes: 4,
      answering: 3,
    });
  });
});

describe('watch', () => {
  test('reports each piece once, as it appears', () => {
    const news = new EvidenceWatchFormatter();
    const [a, b] = [held('aa'), held('bb', 'n3')];
    expect(news.formatUpdates(view(calm), false)).toEqual({ out: '', err: '' });
    expect(news.formatUpdates(view(calm, { proven: [a] }), false).out).toBe(
      'aa00000000000000  n4 signed two AppendEntries of epoch 0, term 7 with different entries at index 1,412 (held by n1, n2)\n',
    );
    const both = news.formatUpdates(view(calm, { proven: [a, b] }), true);
    expect(JSON.parse(both.out)).toMatchObject({ id: b.id, culprit: 'n3' });
    expect(news.formatUpdates(view(calm, { proven: [a, b] }), true)).toEqual({ out: '', err: '' });
  });

  test('reports once when nodes fall silent, return, or name evidence that they cannot prove', () => {
    const news = new EvidenceWatchFormatter();
    const less = [...calm.slice(0, 3), unansweredReport('n4')];
    const unproven = [{ node: 'n2' as NodeId, id: null, reason: 'why' }];
    const told = [view(less), view(less, { unproven }), view(less, { unproven }), view(calm)].map(
      (each) => news.formatUpdates(each, false).err,
    );
    expect(told).toEqual([
      '3 of 4 nodes answer, not n4 (connection refused)\n',
      'n2 reports evidence that cannot be verified: why\n',
      '',
      '4 of 4 nodes answer\n',
    ]);
  });

  test('reports no more evidence against one faulty node than honest nodes keep', () => {
    const news = new EvidenceWatchFormatter();
    let lines = 0;
    for (let round = 0; round < 100; round++) {
      const proven = [0, 1, 2].map((i) => held(`${round}e${i}`));
      lines += news.formatUpdates(view(calm, { proven }), false).out.split('\n').length - 1;
    }
    expect(lines).toBe(4 * limits.evidencePerCulpritMax);
    const withNextKey = { ...held('dd'), epoch: 9 as never };
    expect(news.formatUpdates(view(calm, { proven: [withNextKey] }), false).out).toContain(
      'epoch 9',
    );
    expect(news.formatUpdates(view(calm, { proven: [held('cc', 'n3')] }), false).out).toContain(
      'n3 signed',
    );
  });
});
