/** A10: tests whose names of state machines stop a node, and whose do not. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { equalBytes } from '../../../src/base/bytes.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { NodeId, PublicKey } from '../../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { compareMachineNames } from '../../../src/server/machine/other-machine.ts';
import { epochsAfter, memberOf, nextProof } from '../../../scripts/lib/fixtures/handshakes.ts';

const names = (prefix: string, length: number) =>
  Array.from({ length }, (_, at) => `${prefix}${at}` as NodeId);

/** The node `self` runs `own-1`. The cluster has the voters v0, v1 …, and the standbys s0 to s2. */
function start(count: number, self = 's0', ownKey = self) {
  const voters = names('v', count);
  const members = [...names('s', 3), ...voters].map((id) => ({
    ...memberOf(id),
    address: `${id}:1`,
  }));
  const knownEpochs = epochsAfter({ voters, members, standbys: names('s', 3) });
  const reassigned: string[] = [];
  let conclude: (() => Promise<never>) | undefined;
  const { publicKey } = memberOf(self, ownKey);
  const pairOf = (key?: PublicKey) => (key && equalBytes(key, publicKey) ? ({} as never) : null);
  const reassign = (name: string) => Promise.resolve(void reassigned.push(name));
  const { onPeer } = compareMachineNames('own-1', {
    data: { self: self as NodeId, path: 'dir', keys: { pairOf }, reassign },
    started: knownEpochs.configuration,
    knownEpochs,
    host: { abort: (given) => void (conclude ??= given) },
  });
  return {
    voters,
    members,
    reassigned,
    hear: (id: string, name: string) => onPeer(id as NodeId, memberOf(id).publicKey, name),
    change: (change: Partial<Configuration>) => knownEpochs.add(nextProof(knownEpochs, change)),
    isStopped: () => conclude !== undefined,
    conclude: () => conclude?.(),
  };
}

test.each([
  [1, 1],
  [1, 2],
  [2, 3],
  [2, 4],
  [2, 5],
  [3, 6],
  [3, 7],
])('A10: %i of %i voters stop a node, and get its data', async (needed, count) => {
  const node = start(count);
  for (const id of node.voters.slice(0, needed)) {
    expect(node.isStopped()).toBe(false);
    node.hear(id, 'other-1');
  }
  await expect(node.conclude()).rejects.toMatchObject({
    code: 'other-machine',
    message: expect.stringMatching(
      /"other-1", not "own-1", according to v0\b.*\. Start it with the program/u,
    ) as string,
  });
  expect(node.reassigned).toEqual(['other-1']);
});

test.each([4, 7, 10])(
  'A10: f liars of %i voters stop no node, even with all standbys',
  async (count) => {
    const liars = [...names('v', faultsTolerated(count)), 's1', 's2'];
    const claims = fc.tuple(
      fc.constantFrom(...names('v', count), ...liars),
      fc.constantFrom('own-1', 'other-1', 'key-value'),
    );
    await fc.assert(
      fc.property(fc.array(claims, { minLength: 30 }), (all) => {
        const node = start(count);
        for (const [id, name] of all) node.hear(id, liars.includes(id) ? name : 'own-1');
        return !node.isStopped();
      }),
      { numRuns: 20 },
    );
  },
);

test('A10: a liar cannot keep a wrong node running, or choose the name that it stores', async () => {
  const node = start(4);
  node.hear('v0', 'own-1');
  node.hear('v1', 'key-value');
  node.hear('v0', 'invented');
  expect(node.isStopped()).toBe(false);
  node.hear('v2', 'key-value');
  await expect(node.conclude()).rejects.toThrow('Start it with tangaroa start');
  expect(node.reassigned).toEqual(['key-value']);
});

test.each([
  ['a voter', 'v3', false],
  ['a voter that replaces itself with a new key', 'new', true],
])('A10: %s', (_, key, isStopped) => {
  const node = start(4, 'v3', key);
  for (const id of ['v0', 'v1', 'v2']) node.hear(id, 'other-1');
  expect(node.isStopped()).toBe(isStopped);
});

test("A10: a standby's name counts once it has a vote, also if this node has one by then", () => {
  const node = start(4);
  for (const id of ['v0', 's1']) node.hear(id, 'other-1');
  expect(node.isStopped()).toBe(false);
  node.change({
    voters: ['s0', 's1', 'v0', 'v1'] as NodeId[],
    standbys: ['s2', 'v2', 'v3'] as NodeId[],
  });
  expect(node.isStopped()).toBe(true);
});

test('A10: the lie of a replaced key does not add to that of a later liar', () => {
  const node = start(4);
  node.hear('v0', 'other-1');
  node.change({
    members: node.members.map((each) => (each.id === 'v0' ? memberOf('v0', 'new') : each)),
  });
  node.hear('v1', 'other-1');
  expect(node.isStopped()).toBe(false);
});
