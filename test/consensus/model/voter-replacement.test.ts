/** G9, G10: tests which voters a standby may replace, and what becomes of them. */
import { describe, expect, test } from 'vitest';
import { memberOf, type Configuration } from '../../../src/consensus/model/configuration.ts';
import {
  configurationChangeProblem,
  leaveJointConfiguration,
  type VoterReplacement,
} from '../../../src/consensus/model/change.ts';
import {
  applyVoterReplacement,
  voterReplacementProblem,
} from '../../../src/consensus/model/voter-replacement.ts';
import type { Epoch, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { SilentVoterStatement } from '../../../src/consensus/model/statement.ts';
import { checkConfiguration } from '../../../src/wire/configuration-check.ts';
import { signedReady } from '../../support/changes.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import { makeEvidence } from '../../support/valid-evidence.ts';

const cluster = makeTestCluster(6, {
  learners: 2,
  adapt: (configuration) => ({ ...configuration, deadAfterMs: 1_000 }),
});
const present = cluster.configuration;

type Dead = Extract<VoterReplacement, { type: 'dead' }>;
const [n00, n01, n02, n03, n04, n05] = cluster.nodes as [
  NodeId,
  NodeId,
  NodeId,
  NodeId,
  NodeId,
  NodeId,
];
const at = { index: 10, timestamp: 50_000 };
const ready = (id: NodeId): VoterReplacement['ready'] =>
  signedReady(cluster, id, { committed: 10 as LogIndex, timeMs: at.timestamp });

/** The statements of these voters that a node is silent. */
function silentOf(
  node: NodeId,
  signers: readonly NodeId[],
  fields: Partial<SilentVoterStatement> = {},
): Dead['silent'] {
  const statement = { kind: 'silent', epoch: present.epoch, node, timeMs: at.timestamp } as const;
  return signers.map((id) => cluster.signer(id).sign({ ...statement, ...fields }));
}

const good: Dead = { type: 'dead', silent: silentOf(n03, [n00, n01, n02]), ready: ready(n04) };

test('G9: the dead voter and the standby swap roles', () => {
  expect(voterReplacementProblem(present, good, at)).toBeNull();
  expect(applyVoterReplacement(present, good, n01)).toEqual({
    ...present,
    epoch: 1,
    voters: [n00, n01, n02, n04],
    standbys: [n03, n05],
    first: n01,
  });
});

test.each<[string, Partial<Dead>, Partial<Configuration>, RegExp]>([
  ['if nodes never count as dead', {}, { deadAfterMs: null }, /does not replace dead voters/u],
  ['while the voters change', {}, { target: [n00, n01, n02] }, /changing already/u],
  ['if it is not a voter', { silent: silentOf(n05, [n00, n01, n02]) }, {}, /no voter is dead/u],
  ['if some voters receive its messages', { silent: silentOf(n03, [n00, n01]) }, {}, /no quorum/u],
  [
    'if it was silent in another epoch',
    { silent: silentOf(n03, [n00, n01, n02], { epoch: 1 as Epoch }) },
    {},
    /no quorum/u,
  ],
  [
    'if it was silent at another time',
    { silent: silentOf(n03, [n00, n01, n02], { timeMs: 39_999 }) },
    {},
    /no quorum/u,
  ],
  [
    'for a standby that is not ready',
    { ready: signedReady(cluster, n04, { timeMs: at.timestamp, linked: false }) },
    {},
    /n04 is not connected/u,
  ],
])('G9: a node is not replaced %s', (_, exchange, configuration, reason) => {
  const fault = voterReplacementProblem(
    { ...present, ...configuration },
    { ...good, ...exchange },
    at,
  );
  expect(fault).toMatch(reason);
});

test('G9, execution 17: an attacker who cuts links can swap only listed voters and standbys', () => {
  const listed = [...present.voters, ...present.standbys].sort();
  let configuration = present;
  for (let round = 0; round < 12; round++) {
    const { epoch, voters, standbys } = configuration;
    const [dead, fresh] = [voters[round % 4] as NodeId, standbys[round % 2] as NodeId];
    const others = voters.filter((id) => id !== dead);
    const silent = silentOf(dead, others, { epoch });
    const signed = ready(fresh);
    const exchange: Dead = {
      ...good,
      silent,
      ready: { ...signed, statement: { ...signed.statement, epoch } },
    };
    expect(voterReplacementProblem(configuration, exchange, at)).toBeNull();
    // A standby that is a voter already would count twice, and fewer nodes would decide.
    const twice = { ...exchange, ready: { ...exchange.ready, signer: others[0] as NodeId } };
    expect(voterReplacementProblem(configuration, twice, at)).toMatch(/is not a standby/u);
    configuration = applyVoterReplacement(configuration, exchange, n00);
    expect(configuration.voters).toHaveLength(4);
    expect([...configuration.voters, ...configuration.standbys].sort()).toEqual(listed);
  }
});

describe('G10: a convicted voter', () => {
  const evidence = makeEvidence(n03, cluster.signer(n03));
  const exchange: VoterReplacement = { type: 'convicted', evidence, ready: ready(n04) };
  const strict: Configuration = { ...present, deadAfterMs: null, replacesConvicted: true };
  const after = applyVoterReplacement(strict, exchange, n01);

  test('G10, execution 22: loses its vote to a standby, and does not become a standby', () => {
    expect(voterReplacementProblem(strict, exchange, at)).toBeNull();
    expect(after).toEqual({
      ...strict,
      epoch: 1,
      voters: [n00, n01, n02, n04],
      standbys: [n05],
      suspended: [n03],
      first: n01,
    });
    expect(checkConfiguration(after)).toBeNull();
  });

  test.each<[string, Partial<Configuration>, VoterReplacement, RegExp]>([
    [
      'if an administrator has switched this off',
      { replacesConvicted: false },
      exchange,
      /does not replace voters that are proven faulty/u,
    ],
    ['while the voters change', { target: [n00, n01, n02] }, exchange, /changing already/u],
    [
      'if f nodes are suspended already',
      { suspended: [n05], standbys: [n04] },
      exchange,
      /1 nodes are suspended/u,
    ],
    [
      'if it has no vote',
      {},
      { ...exchange, evidence: { ...evidence, culprit: n05 } },
      /no voter is convicted/u,
    ],
    [
      'without a standby that is ready',
      {},
      { ...exchange, ready: signedReady(cluster, n04, { timeMs: 39_999 }) },
      /n04 has a clock/u,
    ],
  ])('keeps its vote %s', (_, configuration, given, reason) => {
    expect(voterReplacementProblem({ ...strict, ...configuration }, given, at)).toMatch(reason);
  });

  test('returns only under another key that administrators have signed', () => {
    const clients = after.clients.map((client) => ({ ...client, role: 'admin' as const }));
    const suspended = { ...after, clients };
    const next = { ...suspended, epoch: 2 as Epoch };
    const standbys = [n03, n05];
    expect(configurationChangeProblem(suspended, { ...next, suspended: [], standbys })).toMatch(
      /only with a new key/u,
    );
    const target = [n00, n01, n02, n03];
    expect(configurationChangeProblem(suspended, { ...next, suspended: [], target })).toMatch(
      /only with a new key/u,
    );
    const members = next.members.map((each) =>
      each.id === n03 ? { ...each, publicKey: new Uint8Array(32).fill(9) } : each,
    );
    expect(
      configurationChangeProblem(suspended, { ...next, suspended: [], standbys, members }),
    ).toBeNull();
    const gone = next.members.filter(({ id }) => id !== n03);
    expect(
      configurationChangeProblem(suspended, { ...next, suspended: [], members: gone }),
    ).toBeNull();
    // Other changes do not end the suspension.
    const joint = { ...suspended, target: [n00, n01, n02, n05], standbys: [] };
    expect(leaveJointConfiguration(joint, n00)).toMatchObject({ suspended: [n03] });
    expect(memberOf(leaveJointConfiguration(joint, n00), n03)).not.toBeNull();
  });
});
