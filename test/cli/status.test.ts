import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { invocationOf } from '../../src/cli/invocation.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import { TangaroaError } from '../../src/client/errors.ts';
import type { NodeReport } from '../../src/client/status.ts';
import { buildClusterStatus, type ClusterStatus } from '../../src/cli/cluster/status.ts';
import { plainStyle } from '../../src/cli/output/style.ts';
import { memberListNotes } from '../../src/cli/output/members.ts';
import {
  briefStatusTable,
  statusJson,
  statusNotes,
  statusTable,
} from '../../src/cli/output/status.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { describeConfigChanges } from '../../src/health/configuration-changes.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { run } from './fake-world.ts';
import { IDS, configurationWithVoters, report, unansweredReport } from './status-fixtures.ts';

const RUN = invocationOf('tangaroa');

const view = (reports: readonly NodeReport[]) =>
  buildClusterStatus('tangaroa', [configurationWithVoters(IDS)], reports);

describe('status', () => {
  test('says which nodes lag, by how much, and which cannot be reached', () => {
    const cluster = view([
      report(IDS[0] as NodeId, { applied: 1234, disk: { log: 1e8, state: 3e7, snapshots: 2e7 } }),
      report(IDS[1] as NodeId, { applied: 1234 }),
      report(IDS[2] as NodeId, { applied: 1233, disk: { log: 2.5e9 } }),
      unansweredReport(IDS[3] as NodeId),
    ]);
    expect(statusNotes(cluster, RUN)).toEqual([
      'quorum: 3 of 4 nodes answer; n1 leads',
      'no other voter may fail: 3 of 4 are healthy, and all are needed',
      'n3 lags 1 log entry behind: applied 1,233 of 1,234',
      'n4 cannot be reached: connection refused',
    ]);
    expect(statusTable(cluster, plainStyle).split('\n')).toEqual([
      'node  address  role         epoch  term  accepted  prepared  committed  applied  links  last heard  state digest     disk  joined  key               health           removable',
      'n1    h:0      leader           0     3     1,234     1,234      1,234    1,234    2/3   40 ms ago  abcdef012345  143 MiB       0  0101010101010101  up               no',
      'n2    h:1      follower         0     3     1,234     1,234      1,234    1,234    2/3   40 ms ago  abcdef012345        -       0  0202020202020202  up               no',
      'n3    h:2      follower         0     3     1,233     1,233      1,233    1,233    2/3   40 ms ago  abcdef012345  2.3 GiB       0  0303030303030303  up               no',
      'n4    h:3      unreachable      -     -         -         -          -        -      -    12 s ago  -                   -       0  0404040404040404  silent for 12 s  no',
      '',
    ]);
  });

  test('names the flag for a cluster that is changing to TLS, and only then', () => {
    const said = (code: 'no-tls' | 'closed-before-tls'): readonly string[] => {
      const missing = [{ node: IDS[0]!, address: 'h:0', reason: 'in any words', code }];
      const detail = { outcome: 'not-applied', retryable: true, missing } as const;
      const error = new TangaroaError('unreachable', 'unavailable', detail);
      return statusNotes(view(IDS.map((id) => ({ node: id, ok: false, error }))), RUN);
    };
    const sentences = said('no-tls');
    expect(sentences).toContain('n1 cannot be reached: in any words');
    expect(sentences.filter((text) => text.includes('--plain'))).toHaveLength(1);
    expect(said('closed-before-tls').join()).not.toContain('--plain');
  });

  test('G9: a node that others consider dead is FAULTY, but a silent one is not', () => {
    const rowOf = (dead: readonly string[]): string => {
      const reports = IDS.map((id) => (id === 'n4' ? unansweredReport(id) : report(id, { dead })));
      const present = { ...configurationWithVoters(IDS), deadAfterMs: 12_000 };
      return statusTable(buildClusterStatus('tangaroa', [present], reports), plainStyle);
    };
    expect(rowOf(['n4'])).toMatch(/^n4 .* FAULTY +no$/mu);
    expect(rowOf([])).toMatch(/^n4 .* silent for 12 s +no$/mu);
  });

  test('G10: the status says which node votes instead of a convicted one, and what to do', () => {
    const all = configurationWithVoters([...IDS, 'n5']);
    const [n1, n2, n3, n4, n5] = all.voters as [NodeId, NodeId, NodeId, NodeId, NodeId];
    const before = { ...all, voters: IDS, standbys: [n5] };
    const after = { ...all, voters: [n1, n2, n3, n5], suspended: [n4], epoch: 1 as Epoch };
    const evidence = [{ id: '7f3a', culprit: n4, epoch: 0, index: 7 }];
    const reports = all.voters.map((id) => report(id, { evidence }));
    const cluster = buildClusterStatus('tangaroa', [before, after], reports);
    expect(statusTable(cluster, plainStyle)).toMatch(/^n4 .* suspended .* FAULTY /mu);
    expect(statusNotes(cluster, RUN)).toContain(
      'n4 is convicted (7f3a), and n5 votes in its place; find out why, then let n4 become a standby with a new key: ' +
        'tangaroa member rotate-key n4; or remove it: tangaroa member remove n4',
    );
    const [what, votes] = describeConfigChanges(before, after);
    expect([what, votes]).toEqual([
      'n5 has replaced n4 as a voter',
      'n1, n2, n3 and n5 vote; f is 1',
    ]);
    // After two replacements, the configurations do not say which node replaced which.
    const later = { ...all, voters: [n1, n2, n5, 'n6' as NodeId], suspended: [n3, n4] };
    expect(describeConfigChanges(before, later)).toEqual(['n1, n2, n5 and n6 vote; f is 1']);
  });

  test('G10: the list of nodes says what to do about a convicted node that nobody replaces', () => {
    const all = configurationWithVoters([...IDS, 'n5', 'n6']);
    const [n4, n5, n6] = all.voters.slice(3) as [NodeId, NodeId, NodeId];
    const present = {
      ...all,
      voters: IDS,
      standbys: [n5, n6],
      deadAfterMs: 12_000,
      replacesConvicted: true,
    };
    const told = (culprits: readonly NodeId[], configuration = present): string => {
      const evidence = culprits.map((culprit) => ({ id: '7f3a', culprit, epoch: 0, index: 7 }));
      const reports = all.voters.map((id) => report(id, { evidence }));
      return memberListNotes(buildClusterStatus('tangaroa', [configuration], reports), RUN).join(
        '\n',
      );
    };
    expect(told([])).toContain(
      'n5 and n6 may replace a voter that is silent for 12 s, or is convicted',
    );
    const convicted = told([n4, n5]);
    expect(convicted).toContain('give it another key: tangaroa member rotate-key n4');
    expect(convicted).toContain('n5 cannot replace a voter');
    expect(convicted).toContain('tangaroa member remove n5');
    // While f nodes are suspended, no further voter is replaced because of evidence.
    const { voters, standbys } = present;
    const full = {
      ...present,
      voters: [...voters.slice(0, 3), n5] as NodeId[],
      standbys: standbys.slice(1),
      suspended: [n4],
    };
    expect(told([n4], full)).toMatch(/n6 may replace a voter that is silent for 12 s$/u);
  });

  test("V1, execution 18: the status shows evidence against a node's present key, not against a stolen old one", () => {
    const before = configurationWithVoters(IDS);
    const members = before.members.map((member) =>
      member.id === 'n4' ? { ...member, publicKey: new Uint8Array(32).fill(99) } : member,
    );
    const history = [before, { ...before, members, epoch: 1 as Epoch }];
    const toldOf = (epoch: number): readonly [row: string, sentences: string] => {
      const evidence = [{ id: '7f3a', culprit: 'n4', epoch, index: 7 }];
      const reports = IDS.map((id) => report(id, { evidence }));
      const cluster = buildClusterStatus('tangaroa', history, reports);
      return [statusTable(cluster, plainStyle), statusNotes(cluster, RUN).join()];
    };
    const [honest, liar] = [toldOf(0), toldOf(1)];
    expect(honest[0]).toMatch(/^n4 .* up +no$/mu);
    expect(honest[1]).not.toContain('evidence');
    expect(liar[0]).toMatch(/^n4 .* FAULTY +no$/mu);
    expect(liar[1]).toContain('evidence that n4 signed contradictions');
  });

  test('a table that is too wide for the terminal has fewer columns, but all lines', () => {
    const tableOf = (address: string, width: number): readonly string[] => {
      const reports = IDS.map((id) => (id === 'n4' ? unansweredReport(id) : report(id)));
      const cluster = buildClusterStatus(
        'tangaroa',
        [configurationWithVoters(IDS, () => address)],
        reports,
      );
      return briefStatusTable(cluster, { style: plainStyle, isTerminal: true, columns: width })
        .split('\n')
        .slice(0, -1);
    };
    for (const [address, titles] of [
      ['10.0.0.1:7101', 'node address role epoch term committed applied links health'],
      ['[2001:db8:85a3::8a2e:370:7334]:7101', 'node address role term committed health'],
    ] as const) {
      const lines = tableOf(address, 80);
      expect(lines).toHaveLength(5);
      expect(lines[0]?.split(/ +/u).join(' ')).toBe(titles);
      expect(Math.max(...lines.map((line) => line.length))).toBeLessThanOrEqual(80);
      expect(lines.slice(1).every((line) => line.includes(address))).toBe(true);
    }
    expect(tableOf('h:1', 10).slice(0, 2)).toEqual([
      'node  role         health',
      'n1    leader       up',
    ]);
  });

  test('scripts get the same columns, also with long addresses and a node down', () => {
    const titles = 'node address role epoch term accepted prepared committed applied links health';
    for (const address of ['127.0.0.1:7101', 'tangaroa-0.tangaroa.default.svc:7101']) {
      const reports = IDS.map((id) => (id === 'n4' ? unansweredReport(id) : report(id)));
      const cluster = buildClusterStatus(
        'tangaroa',
        [configurationWithVoters(IDS, () => address)],
        reports,
      );
      const lines = briefStatusTable(cluster, {
        style: plainStyle,
        isTerminal: false,
        columns: Infinity,
      }).split('\n');
      expect(lines[0]?.split(/ +/u).join(' ')).toBe(titles);
    }
  });

  test('three of four are a quorum, two are not', () => {
    const [a, b, c, d] = IDS as [NodeId, NodeId, NodeId, NodeId];
    expect(view([report(a), report(b), report(c), unansweredReport(d)]).hasQuorum).toBe(true);
    const two = view([report(a), report(b), unansweredReport(c), unansweredReport(d)]);
    expect(two.hasQuorum).toBe(false);
    expect(statusNotes(two, RUN)[0]).toBe(
      'no quorum: 2 of 4 nodes answer; other nodes reach n3, so writes may succeed',
    );
    const one = view([
      unansweredReport(a),
      unansweredReport(b),
      unansweredReport(c),
      report(d, { deafTo: IDS }),
    ]);
    expect(statusNotes(one, RUN)[0]).toBe(
      'no quorum: 1 of 4 nodes answer; writes from this machine will fail',
    );
  });

  test('in a Raft cluster, a majority is a quorum, and the status says what the cluster does not tolerate', () => {
    const five = ['n1', 'n2', 'n3', 'n4', 'n5'] as NodeId[];
    const answering = (count: number, protocol: ProtocolName): ClusterStatus =>
      buildClusterStatus(
        protocol,
        [configurationWithVoters(five)],
        five.map((id, at) => (at < count ? report(id) : unansweredReport(id))),
      );
    expect(answering(3, 'tangaroa').hasQuorum).toBe(false);
    expect(answering(2, 'raft').hasQuorum).toBe(false);
    const three = answering(3, 'raft');
    expect(three.hasQuorum).toBe(true);
    expect(statusJson(three)).toMatchObject({ protocol: 'raft', quorum: true, leader: 'n1' });
    expect(statusNotes(three, RUN).slice(0, 2)).toEqual([
      'quorum: 3 of 5 nodes answer; n1 leads',
      'the protocol is plain Raft: crash faults only, one lying node breaks it',
    ]);
    expect(memberListNotes(three, RUN).at(-1)).toMatch(
      /cannot be removed: plain Raft cannot change its members$/u,
    );
  });

  test('K6: the status shows how much of the state a node has downloaded', () => {
    const fetching = { index: 5_120, percent: 45 };
    const cluster = view(IDS.map((id) => report(id, id === 'n3' ? { applied: 9, fetching } : {})));
    expect(statusNotes(cluster, RUN).slice(1)).toEqual([
      'n3 is downloading the snapshot at entry 5,120 from its peers: 45 % done',
      'n3 lags 1 log entry behind: applied 9 of 10',
    ]);
  });

  test('the status names different states at one index', () => {
    const [a, b, c] = IDS as [NodeId, NodeId, NodeId];
    const diverged = view([report(a), report(b, { digest: 'ff' }), report(c, { digest: 'ee' })]);
    expect(statusNotes(diverged, RUN).join()).toContain('n1, n2 and n3 executed the same log');
  });

  test('N2: the status names a clock that differs by more than the allowed drift, even if some nodes report no time', () => {
    const clocks = [1e12, 1e12 + 9_000, undefined, 1e12 - 3_600_000];
    const cluster = view(IDS.map((id, at) => report(id, { clockMs: clocks[at] })));
    expect(statusNotes(cluster, RUN)[1]).toBe(
      "n4's clock is 60 min behind those of n1 and n2, according to each node's own report (allowed: 10 s)",
    );
    expect(statusJson(cluster)).toMatchObject({
      clocks: [{ node: 'n4', aheadMs: -3_600_000, others: ['n1', 'n2'] }],
    });
    const odd = ['1', -1.5, Infinity, {}];
    expect(view(IDS.map((id, at) => report(id, { clockMs: odd[at] }))).clocks).toEqual([]);
  });

  test('L1: the status names nodes whose certificates expire within 30 days, by their own clocks', () => {
    const [clockMs, day] = [Date.UTC(2027, 0, 1), 86_400_000];
    const ends = [clockMs + 31 * day, clockMs + 12 * day, clockMs - day, 9e15];
    const reports = IDS.map((id, at) => report(id, { clockMs, certificateEndMs: ends[at] }));
    expect(statusNotes(view(reports), RUN).slice(1)).toEqual([
      'the certificate of n2 expires in 12 days (2027-01-13)',
      'the certificate of n3 expired 1 day ago (2026-12-31)',
    ]);
  });

  test('the status says which release the nodes run, also in the middle of an upgrade', () => {
    const told = (...releases: readonly (string | undefined)[]): readonly string[] =>
      statusNotes(view(IDS.map((id, at) => report(id, { release: releases[at] }))), RUN);
    expect(told('0.4.0', undefined, '0.4.0', undefined)).toContain(
      'different releases: n1 and n3 run 0.4.0; n2 and n4 run an unknown one',
    );
    expect(told('0.4.0', '0.4.0', '0.4.0', '0.4.0')).toContain(
      'all nodes that answer run release 0.4.0',
    );
    expect(told().join()).not.toContain('release');
  });

  test('W1: the status names nodes that serve no etcd clients, and a client certificate that expires', () => {
    const clockMs = Date.UTC(2027, 0, 1);
    const ownClient = {
      cutOff: 'n1 and n2 (its certificate ended)',
      certificateEndMs: clockMs - 1,
    };
    const reports = IDS.map((id) => report(id, { clockMs, ...(id === 'n2' && { ownClient }) }));
    expect(statusNotes(view(reports), RUN).slice(1)).toEqual([
      'n2 cannot serve etcd clients, because other nodes refuse it: "n1 and n2 (its certificate ended)"',
      'the certificate of the client of n2 expired 0 days ago (2026-12-31)',
    ]);
  });

  test('suspicions appear once for each voter, and evidence once for each culprit, with the number of holders', () => {
    const [a, b, c] = IDS as [NodeId, NodeId, NodeId];
    const suspicions = [{ voter: 'n3', wanted: 4, reason: 'silent' }];
    const [one, two] = ['1', '2'].map((id) => ({ id, culprit: 'n4', epoch: 0, index: 7 }));
    const other = { id: '3', culprit: 'n3', epoch: 0, index: 8 };
    const cluster = view([
      report(a, { suspicions, evidence: [one, two] }),
      report(b, { suspicions, evidence: [two, other] }),
      report(c),
    ]);
    const sentences = statusNotes(cluster, RUN);
    expect(sentences.filter((text) => text === 'n3 asks for term 4: silent')).toHaveLength(1);
    expect(sentences.filter((text) => text.includes('evidence'))).toEqual([
      'n2 (1) says it holds evidence that n3 signed contradictions: tangaroa evidence list',
      'n1 (2), n2 (1) say they hold evidence that n4 signed contradictions: tangaroa evidence list',
    ]);
    const { nodes } = statusJson(cluster) as { nodes: readonly Record<string, unknown>[] };
    expect(nodes.map(({ evidence, culprits }) => [evidence, culprits])).toEqual([
      [2, ['n4']],
      [2, ['n4', 'n3']],
      [0, []],
      [undefined, undefined],
    ]);
  });
});

test('the command waits for each node as long as --timeout', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-status-'));
  const cluster = path.join(directory, 'c');
  const ask = vi.spyOn(TangaroaClient.prototype, 'statusAll').mockResolvedValue([]);
  await run(['init', cluster]);
  await run(['status', '--cluster', cluster, '--timeout', '7s']);
  expect(ask.mock.lastCall).toMatchObject([{ timeoutMs: 7_000 }]);
  ask.mockRestore();
  rmSync(directory, { recursive: true });
});

test('nodes answer at different moments, so one lags only if it lacks the same entries a moment later', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-status-'));
  const cluster = path.join(directory, 'c');
  const answers = (...applied: readonly number[]): readonly NodeReport[] =>
    applied.map((index, at) => report(`node${at + 1}` as NodeId, { applied: index }));
  const ask = vi.spyOn(TangaroaClient.prototype, 'statusAll');
  ask.mockResolvedValueOnce(answers(20, 20, 17, 12));
  ask.mockResolvedValueOnce(answers(31, 30, 20, 13));
  await run(['init', cluster]);
  const { out, err } = await run(['status', '--cluster', cluster]);
  expect((out + err).match(/^.* lags .*$/gmu)).toEqual([
    'node4 lags 8 log entries behind: applied 12 of 20',
  ]);
  ask.mockRestore();
  rmSync(directory, { recursive: true });
});
