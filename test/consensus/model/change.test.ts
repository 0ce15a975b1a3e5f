/** G3, G7: tests which configuration may follow another one. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import {
  configurationChangeProblem,
  joiningMembers,
  leaveJointConfiguration,
  whyNextVotersNotReady,
  whyNodeNotReady,
} from '../../../src/consensus/model/change.ts';
import type { Configuration, Member } from '../../../src/consensus/model/configuration.ts';
import type { Epoch, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { ReadyToVoteStatement } from '../../../src/consensus/model/statement.ts';
import { nextConfiguration, signedReady } from '../../support/changes.ts';
import { itemAt, makeTestCluster, nodeName } from '../../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4, { administrators: 2 });
const present = cluster.configuration;
const [n00, n01, n02, n03] = cluster.nodes as [NodeId, NodeId, NodeId, NodeId];
const otherKey = new Uint8Array(32).fill(9);

function withMember(id: NodeId, fields: Partial<Member>): readonly Member[] {
  return present.members.map((each) => (each.id === id ? { ...each, ...fields } : each));
}

describe('G3: changes that administrators may make', () => {
  const faultOf = (fields: Partial<Configuration>): string | null =>
    configurationChangeProblem(present, nextConfiguration(cluster, fields));

  test('target, standbys, clients, first leader and addresses, in one step', () => {
    const [alice, , ...others] = present.clients;
    const fresh = { ...alice!, name: 'zoe', id: 'ee'.repeat(32) as never, listed: 1 as Epoch };
    const fields = {
      target: [n00, n01, n02],
      first: n02,
      clients: [...others, fresh],
      members: withMember(n01, { address: '127.0.0.1:9000' }),
    };
    expect(faultOf(fields)).toBeNull();
    expect(faultOf({})).toBeNull();
  });

  test.each<[string, Partial<Configuration>, RegExp]>([
    ['other voters', { voters: [n00, n01, n02] }, /name new voters as its target/u],
    [
      'a new key of a voter',
      { members: withMember(n02, { publicKey: otherKey }) },
      /n02 is a voter/u,
    ],
    [
      'a timeout that falls by more than a factor of four',
      {
        parameters: {
          ...present.parameters,
          electionTimeoutMs: present.parameters.electionTimeoutMs / 4 - 1,
        },
      },
      /electionTimeoutMs is \d+, and one change may/u,
    ],
    [
      'a timeout that grows by more than that',
      {
        parameters: {
          ...present.parameters,
          requestTimeoutMs: present.parameters.requestTimeoutMs * 4 + 1,
        },
      },
      /take several steps/u,
    ],
    [
      'no administrator',
      { clients: present.clients.filter(({ role }) => role !== 'admin') },
      /no administrator would remain/u,
    ],
    [
      'a client with the epoch, and so the id, of another one (C1)',
      {
        clients: [
          ...present.clients,
          { ...itemAt(present.clients, 0), id: 'ee'.repeat(32) as never },
        ],
      },
      /alice is wrongly marked as listed in epoch 0/u,
    ],
  ])('not %s', (_, fields, reason) => {
    expect(faultOf(fields)).toMatch(reason);
  });

  test('a drift of a second, and not less', () => {
    const driftOf = (clockDriftMs: number) => ({
      parameters: { ...present.parameters, clockDriftMs },
    });
    const before = { ...present, ...driftOf(2_000) };
    expect(
      configurationChangeProblem(before, nextConfiguration(cluster, driftOf(1_000))),
    ).toBeNull();
    expect(configurationChangeProblem(before, nextConfiguration(cluster, driftOf(999)))).toContain(
      'below 1000',
    );
  });

  test('G10: every suspended node returns only with another key, also if one change releases several', () => {
    const [n04, n05] = [nodeName(4), nodeName(5)];
    const member = (id: NodeId, digit: number): Member => ({
      id,
      publicKey: new Uint8Array(32).fill(digit),
      address: `${id}:1`,
      nextKey: null,
    });
    const suspended = [n04, n05];
    const strict = {
      ...present,
      suspended,
      members: [...present.members, member(n04, 4), member(n05, 5)],
    };
    const release = (...keys: readonly [number, number]): string | null =>
      configurationChangeProblem(strict, {
        ...strict,
        epoch: 1 as Epoch,
        suspended: [],
        standbys: suspended,
        members: [...present.members, member(n04, keys[0]), member(n05, keys[1])],
      });
    expect(release(6, 7)).toBeNull();
    expect(release(4, 7)).toMatch(/^n04 signed contradictory statements/u);
    expect(release(6, 5)).toMatch(/^n05 signed contradictory statements/u);
  });
});

describe('G7: the transition to the next voters', () => {
  const n04 = nodeName(4);
  const newcomer = { id: n04, publicKey: otherKey, address: '127.0.0.1:7004', nextKey: null };
  const nextKey = new Uint8Array(32).fill(8);
  /** Here n00 leaves, n01 gets a new key, and n04 joins, which was a standby. */
  const joint: Configuration = {
    ...present,
    target: [n01, n02, n03, n04],
    standbys: [n04],
    members: [...withMember(n01, { nextKey }), newcomer],
  };
  const at = { index: 2_000, timestamp: 50_000 };
  const statement: ReadyToVoteStatement = {
    kind: 'ready',
    epoch: present.epoch,
    committed: 2_000 as LogIndex,
    linked: true,
    timeMs: 50_000,
  };
  const ready = (...ids: readonly NodeId[]) => ids.map((id) => signedReady(cluster, id, statement));

  test('makes the target the voters, with their next keys, and removes everything else of the change', () => {
    expect(leaveJointConfiguration(joint, n02)).toEqual({
      ...present,
      epoch: 1,
      voters: [n01, n02, n03, n04],
      target: null,
      standbys: [],
      first: n02,
      members: [
        { ...itemAt(joint.members, 1), publicKey: nextKey, nextKey: null },
        ...joint.members.slice(2),
      ],
    });
  });

  test('G7, execution 8: needs every joining node and every new key, even if others vouch for them', () => {
    expect(joiningMembers(joint)).toEqual([n01, n04]);
    expect(whyNextVotersNotReady(joint, ready(n01, n02, n03), at)).toBe('n04 is not ready');
    expect(whyNextVotersNotReady(joint, ready(n02, n03, n04), at)).toBe('n01 is not ready');
    expect(whyNextVotersNotReady(joint, ready(n01, n02, n04), at)).toBeNull();
  });

  test('needs a quorum of the target, in which old voters do not count', () => {
    expect(whyNextVotersNotReady(joint, ready(n00, n01, n04), at)).toMatch(
      /no quorum of the new voters/u,
    );
  });

  test('does not count a node that lacks entries or links, or a statement from another epoch or time', () => {
    const { clockDriftMs } = present.parameters;
    const why = (fields: Partial<ReadyToVoteStatement>): string | null =>
      whyNodeNotReady({ ...statement, ...fields }, joint, at);
    const lowest = at.index - limits.readyLagMax;
    expect(why({ committed: lowest as LogIndex })).toBeNull();
    expect(why({ committed: (lowest - 1) as LogIndex })).toBe('is 1025 entries behind');
    expect(why({ linked: false })).toMatch(/not connected/u);
    expect(why({ epoch: 1 as Epoch })).toBe('is in epoch 1');
    for (const apart of [clockDriftMs, -clockDriftMs]) {
      expect(why({ timeMs: at.timestamp + apart })).toBeNull();
      expect(why({ timeMs: at.timestamp + apart + Math.sign(apart) })).toMatch(/clock 10001 ms/u);
    }
    const late = signedReady(cluster, n04, { ...statement, linked: false });
    expect(whyNextVotersNotReady(joint, [...ready(n01, n02, n03), late], at)).toBe(
      'n04 is not ready',
    );
  });
});

test('A11: a change may skip versions of the state machine, but neither lowers nor drops one', () => {
  const faultOf = (fields: Partial<Configuration>): string | null =>
    configurationChangeProblem(
      { ...present, machineVersion: 3 },
      nextConfiguration(cluster, fields),
    );
  expect([faultOf({ machineVersion: 3 }), faultOf({ machineVersion: 7 })]).toEqual([null, null]);
  for (const fields of [{ machineVersion: 2 }, {}])
    expect(faultOf(fields)).toContain('versions only rise');
});
