/** Successive configurations (G1 to G9), with every core but no host. */
import { describe, expect, test } from 'vitest';
import type { Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import { endsEpoch } from '../../../src/consensus/model/entry.ts';
import { EpochHistory } from '../../../src/crypto/epochs.ts';
import { whyNodeRemoved } from '../../../src/server/membership.ts';
import {
  cancellationOf,
  makeChange,
  epochOf,
  epochsOf,
  beginVoterChange,
  startedCluster,
} from './reconfiguration.ts';
import {
  idOf,
  makeConfiguration,
  makeRequest,
  TangaroaTestCluster,
} from '../../../scripts/lib/cores/cluster.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

const NEXT = [5, 6, 7, 8];
const isNext = (id: NodeId): boolean => NEXT.map(idOf).includes(id);

/** Four voters, and four nodes that will replace them. */
function moving(): TangaroaTestCluster {
  const cluster = startedCluster();
  beginVoterChange(cluster, NEXT);
  return cluster;
}

/** Its entries are as large as their requests. */
class FullSizeCluster extends TangaroaTestCluster {
  override depsOf(id: NodeId): ReturnType<TangaroaTestCluster['depsOf']> {
    const deps = super.depsOf(id);
    const encodeContent: typeof deps.encodeContent = (content) =>
      content.kind === 'batch'
        ? Buffer.concat(content.requests.map(({ bytes }) => bytes))
        : deps.encodeContent(content);
    return { ...deps, encodeContent };
  }
}

/** Expects that these nodes execute a request. */
function expectServing(cluster: TangaroaTestCluster, numbers: readonly number[], ms = 500): void {
  const digest = cluster.propose(numbers[0]!);
  cluster.run(ms);
  for (const number of numbers) expect(cluster.node(number).ordered).toContain(digest);
}

test('G6, execution 12: every node enters the next epoch, whose first leader orders new requests at once, but no waiting ones', () => {
  const cluster = startedCluster();
  const before = cluster.propose(2);
  cluster.settle();
  cluster.change(1, makeChange(cluster.configuration, { first: idOf(3) }));
  // The next configuration may not list the client, so the client has to ask again.
  const waiting = makeRequest();
  cluster.propose(1, waiting);
  cluster.run(200);
  expect(epochsOf(cluster)).toEqual([1, 1, 1, 1]);
  expect(cluster.leader?.id).toBe('n3');
  const after = [cluster.propose(2), cluster.propose(1, waiting)];
  cluster.run(200);
  for (const { ordered } of cluster.nodes) expect(ordered).toEqual([before, ...after]);
});

test('G5, M5: a node that was offline catches up through every epoch', () => {
  const cluster = startedCluster();
  cluster.crash(4);
  for (const first of [2, 3, 1]) {
    cluster.change(1, makeChange(cluster.node(1).configuration, { first: idOf(first) }));
    cluster.run(200);
    cluster.propose(1);
    cluster.run(200);
  }
  cluster.restart(4);
  cluster.run(3_000);
  expect(epochsOf(cluster)).toEqual([3, 3, 3, 3]);
  expect(cluster.node(4).ordered).toEqual(cluster.node(1).ordered);
  expect(cluster.node(4).ordered).toHaveLength(3);
});

test('M4: the proof of an epoch ends the candidacy of an earlier term, whose late votes would look like a fork', () => {
  const cluster = startedCluster();
  const status = () => cluster.node(2).core.status();
  cluster.passes = ({ to, message }) =>
    to !== 'n2' || status().term === 1 || message.kind === 'succession';
  cluster.node(1).step({ type: 'resign', now: cluster.now });
  cluster.run(3_000);
  expect(status()).toMatchObject({ term: 2, role: 'candidate' });
  cluster.change(3, makeChange(cluster.configuration, { first: idOf(3) }));
  cluster.run(1_000);
  expect(status()).toMatchObject({ term: 3, role: 'follower' });
});

test('M5: a node that is still fetching its epoch gets the proof of the next one ever more rarely', () => {
  const cluster = startedCluster();
  cluster.crash(4);
  for (const first of [2, 3]) {
    cluster.change(1, makeChange(cluster.node(1).configuration, { first: idOf(first) }));
    cluster.run(200);
  }
  cluster.passes = ({ message }) => message.kind !== 'entries';
  const proofsWithin = (ms: number): number => {
    const before = cluster.history.length;
    cluster.run(ms);
    return cluster.history
      .slice(before)
      .filter(({ from, message }) => from === 'n1' && message.kind === 'succession').length;
  };
  cluster.restart(4);
  // Pauses of 1, 2, 4, 8 and then always 16 heartbeat intervals.
  expect([proofsWithin(2_500), proofsWithin(8_000)]).toEqual([5, 5]);
  // A new link may lead to a new process, which has lost the proof.
  cluster.connect(1, 4);
  expect(proofsWithin(2_500)).toBe(5);
  cluster.passes = () => true;
  // F1: the timeout of the node's fetches has doubled up to 12.8 s.
  cluster.run(15_000);
  expect(epochsOf(cluster)).toEqual([2, 2, 2, 2]);
});

test('M5, S2: a candidate that has missed an epoch gets its proof, although the voters keep sending that of its term', () => {
  const cluster = startedCluster();
  cluster.crash(2);
  cluster.change(1, makeChange(cluster.configuration, { first: idOf(1) }));
  cluster.run(200);
  cluster.node(1).step({ type: 'resign', now: cluster.now });
  cluster.run(100);
  cluster.crash(1);
  cluster.run(1_000);
  cluster.restart(2);
  cluster.run(3_000);
  const request = cluster.propose(3);
  cluster.run(3_000);
  expect(cluster.node(2).ordered).toEqual([request]);
});

test('S1, G3: voters suspect a leader that ignores a change as `stalled`', () => {
  const cluster = startedCluster();
  cluster.passes = ({ to, message }) => !(to === 'n1' && message.kind === 'forward-change');
  for (const to of [2, 3, 4]) cluster.change(to, makeChange(cluster.configuration));
  cluster.run(3_000);
  expect(epochsOf(cluster)).toEqual([1, 1, 1, 1]);
});

test('G6: a crash during the transition to the next epoch loses nothing', () => {
  const cluster = startedCluster();
  const before = cluster.propose(1);
  cluster.change(1, makeChange(cluster.configuration));
  for (const number of [1, 2, 3, 4]) cluster.hold(number);
  cluster.settle();
  cluster.crash(1, 2, 3, 4);
  cluster.restart(1, 2, 3, 4);
  cluster.run(6_000);
  expect(new Set(epochsOf(cluster)).size).toBe(1);
  expectServing(cluster, [1, 2, 3, 4], 6_000);
  for (const { ordered } of cluster.nodes)
    expect(ordered.filter((digest) => digest === before).length).toBeLessThanOrEqual(1);
});

test('G6: a node that lost the proof of an epoch, but kept its state, gets the proof again', () => {
  const cluster = startedCluster();
  cluster.change(1, makeChange(cluster.configuration));
  cluster.run(200);
  const node = cluster.node(4);
  node.crash();
  node.applied.length = node.applied.findIndex(({ header }) => header.kind === 'configuration') + 1;
  node.disk.proofs.length = 0;
  node.disk.entries.clear();
  node.start();
  expect(epochOf(node)).toBe(0);
  expectServing(cluster, [1, 4], 2_000);
  expect(epochOf(node)).toBe(1);
});

test.each([1, 3, 4])(
  'G6: the epoch ends although all nodes crash, and %i of them have the next one in their state alone',
  (count) => {
    const cluster = startedCluster();
    cluster.watch = ({ id }, effect) => {
      const isProof =
        effect.type === 'store' && effect.records.some(({ type }) => type === 'epoch');
      if (isProof && Number(id.slice(1)) <= count) cluster.hold(id);
    };
    cluster.change(1, makeChange(cluster.configuration));
    cluster.run(200);
    const [first] = cluster.nodes;
    expect(first?.applied.at(-1)?.header.kind).toBe('configuration');
    cluster.crash(1, 2, 3, 4);
    cluster.watch = () => undefined;
    cluster.restart(1, 2, 3, 4);
    expect(epochsOf(cluster).filter((epoch) => epoch === 0)).toHaveLength(count);
    expect(first?.core.basicStatus().isPastEpoch).toBe(true);
    cluster.run(6_000);
    expect(epochsOf(cluster)).toEqual([1, 1, 1, 1]);
    expectServing(cluster, [1, 2, 3, 4], 6_000);
    expect(first?.core.basicStatus().isPastEpoch).toBe(false);
  },
);

test('G6: nodes whose state ends with the epoch order nothing more in it, and wait for the proof', () => {
  const cluster = startedCluster();
  const waiting = cluster.nodes.slice(0, 3);
  cluster.watch = (node, effect) => {
    const isProof = effect.type === 'store' && effect.records.some(({ type }) => type === 'epoch');
    if (isProof && waiting.includes(node)) cluster.hold(node.id);
  };
  cluster.change(1, makeChange(cluster.configuration));
  cluster.run(200);
  cluster.crash(1, 2, 3);
  cluster.watch = () => undefined;
  for (const node of waiting) {
    node.disk.entries.clear();
    cluster.withoutLog.add(node.id);
  }
  cluster.passes = ({ from, to }) => from !== 'n4' && to !== 'n4';
  cluster.restart(1, 2, 3);
  const digest = cluster.propose(1);
  cluster.run(6_000);
  for (const node of waiting) {
    expect(node.ordered).not.toContain(digest);
    expect(endsEpoch(node.applied.at(-1)!)).toBe(true);
    expect(node.core.basicStatus().isPastEpoch).toBe(true);
  }
  cluster.passes = () => true;
  cluster.run(6_000);
  expect(epochsOf(cluster)).toEqual([1, 1, 1, 1]);
  expectServing(cluster, [1, 2, 3, 4], 6_000);
});

describe('G4: a node that lost its log', () => {
  const nextKey = new Uint8Array(32).fill(99);

  test('G1: signs nothing that counts before its new key is listed', () => {
    const cluster = startedCluster(7);
    cluster.crash(4);
    cluster.renew(4, nextKey);
    cluster.history.length = 0;
    cluster.crash(1);
    expectServing(cluster, [2, 4], 3_000);
    const deciding = ['append-entries-response', 'suspect', 'vote', 'vote-refusal', 'silent'];
    const said = cluster.history.filter(({ from }) => from === 'n4').map(({ message }) => message);
    expect(said.filter(({ kind }) => deciding.includes(kind))).toEqual([]);
  });

  test('returns under another key', () => {
    const cluster = startedCluster();
    cluster.crash(4);
    const { members, voters } = cluster.configuration;
    const renewed = members.map((each) => (each.id === 'n4' ? { ...each, nextKey } : each));
    cluster.change(1, makeChange(cluster.configuration, { target: voters, members: renewed }));
    cluster.run(500);
    cluster.renew(4, nextKey);
    cluster.run(3_000);
    expect(epochsOf(cluster)).toEqual([2, 2, 2, 2]);
    cluster.crash(1);
    expectServing(cluster, [2, 4], 6_000);
  });
});

describe('G7: a joint epoch', () => {
  test('ends once the next voters are ready: then they vote, and the others leave', () => {
    const cluster = moving();
    cluster.run(3_000);
    const { configuration } = cluster.node(5);
    expect(configuration).toMatchObject({ epoch: 2, target: null, first: 'n1' });
    expect(configuration.voters).toEqual(NEXT.map(idOf));
    expectServing(cluster, NEXT, 1_000);
  });

  test.each([
    { bytes: 100, epoch: 2 },
    { bytes: 600_000, epoch: 1 },
  ])(
    'is at epoch $epoch while a next voter lacks three entries of $bytes bytes',
    ({ bytes, epoch }) => {
      const cluster = new FullSizeCluster(4);
      cluster.run(200);
      beginVoterChange(cluster, NEXT);
      let [isReadyHeld, isCutOff] = [true, false];
      cluster.passes = ({ to, message: { kind } }) =>
        kind === 'ready' ? !isReadyHeld : !(isCutOff && to === 'n5');
      cluster.run(1_000);
      isCutOff = true;
      for (const client of ['aa', 'bb', 'cc']) {
        cluster.propose(1, makeRequest(client, 1n, bytes));
        cluster.run(100);
      }
      isReadyHeld = false;
      cluster.run(300);
      expect(epochOf(cluster.node(1))).toBe(epoch);
      cluster.heal();
      cluster.run(3_000);
      expect(epochsOf(cluster, 5, 6, 7, 8)).toEqual([2, 2, 2, 2]);
    },
  );

  test('lasts while a next voter has entered it, but lacks all its entries', () => {
    const cluster = moving();
    cluster.passes = ({ to }) => to !== 'n5' || epochOf(cluster.node(5)) === 0;
    cluster.run(1_000);
    expect(epochsOf(cluster, 1, 5)).toEqual([1, 1]);
    cluster.heal();
    cluster.run(3_000);
    expect(epochsOf(cluster, 5, 6, 7, 8)).toEqual([2, 2, 2, 2]);
  });

  test('G1, execution 6: does not stop the cluster while the new nodes are missing, and can be cancelled', () => {
    const cluster = startedCluster();
    beginVoterChange(cluster, NEXT, false);
    cluster.run(3_000);
    expect(epochsOf(cluster)).toEqual([1, 1, 1, 1]);
    expectServing(cluster, [1, 2]);
    cluster.change(1, cancellationOf(cluster.node(1)));
    cluster.run(500);
    expect(epochsOf(cluster)).toEqual([2, 2, 2, 2]);
  });

  test('G1, execution 2: ends by the decision of the present voters alone, so none of them can still cancel it', () => {
    const cluster = moving();
    let step = Infinity;
    // The next voters fail once the transition is proposed, and only the leader sees that it commits.
    cluster.passes = ({ from, to, message }) => {
      if (message.kind === 'append-entries' && message.signed.statement.epoch === 1)
        step = message.entries.find(endsEpoch)?.header.index ?? step;
      if (step < Infinity && (isNext(from) || isNext(to))) return false;
      if (from === 'n1') return epochOf(cluster.node(1)) < 2;
      if (to === 'n1' || message.kind !== 'append-entries-response') return true;
      return message.signed.statement.prepared.index < step;
    };
    for (let i = 0; i < 200 && epochOf(cluster.node(1)) < 2; i++) cluster.run(20);
    expect(epochsOf(cluster, 1, 2, 3, 4)).toEqual([2, 1, 1, 1]);
    cluster.crash(1);
    const back = cancellationOf(cluster.node(2));
    cluster.heal();
    cluster.partition(NEXT);
    for (const number of [2, 3, 4]) cluster.change(number, back);
    cluster.run(6_000);
    for (const number of [2, 3, 4])
      expect(cluster.node(number).configuration).toEqual(cluster.node(1).configuration);
  });

  test.each([
    ['S1, execution 7: a new node is down', (cluster: TangaroaTestCluster) => cluster.crash(5)],
    [
      'execution 13: the new nodes cannot reach each other',
      (cluster: TangaroaTestCluster) =>
        (cluster.passes = ({ from, to }) => !isNext(from) || !isNext(to)),
    ],
    [
      // Other nodes cannot distinguish whether the leader ignores every Ready, or a new node hides its own from it.
      'execution 15: the leader receives no Ready',
      (cluster: TangaroaTestCluster) =>
        (cluster.passes = ({ to, message }) => to !== 'n1' || message.kind !== 'ready'),
    ],
  ])('lasts as long as necessary, and no voter suspects the leader for that: %s', (_, hinder) => {
    const cluster = moving();
    hinder(cluster);
    cluster.run(10_000);
    expectServing(cluster, [2, 4]);
    expect(epochOf(cluster.node(1))).toBe(1);
    expect(cluster.leader?.id).toBe('n1');
    expect(cluster.history.filter(({ message }) => message.kind === 'suspect')).toEqual([]);
    if (!cluster.node(5).up) cluster.restart(5);
    // If the leader does not act, an administrator names another one.
    cluster.change(2, makeChange(cluster.node(2).configuration, { first: idOf(2) }));
    cluster.passes = ({ to, message }) => to !== 'n1' || message.kind !== 'ready';
    cluster.run(6_000);
    const { configuration } = cluster.node(5);
    expect(configuration).toMatchObject({ epoch: 3, target: null, first: 'n2' });
    expect(configuration.voters).toEqual(NEXT.map(idOf));
  });
});

describe('G8: a removed node', () => {
  /** Records for each node the epochs in which it learned that the next voters have committed. */
  function settling(cluster: TangaroaTestCluster): ReadonlyMap<NodeId, readonly Epoch[]> {
    const settled = new Map<NodeId, readonly Epoch[]>();
    cluster.watch = ({ id, configuration: { epoch } }, { type }) => {
      if (type === 'settled') settled.set(id, [...(settled.get(id) ?? []), epoch]);
    };
    return settled;
  }

  test('learns from a certificate alone that it may leave, because peers send it no entries', () => {
    const cluster = startedCluster();
    const settled = settling(cluster);
    const node = cluster.node(4);
    // Cuts the node off from entries in the epoch that does not list it.
    cluster.passes = ({ to, message: { kind } }) =>
      to !== 'n4' || epochOf(node) < 2 || (kind !== 'append-entries' && kind !== 'entries');
    beginVoterChange(cluster, [1, 2, 3, 5]);
    cluster.run(4_000);
    const committed = (number: number) => cluster.node(number).core.status().committed.index;
    expect(committed(4)).toBeLessThan(committed(1));
    expect(settled.get(idOf(4))).toEqual([1, 2]);
  });

  test('execution 9: stays until the next epoch has committed something, and gives others the entries that they lack', () => {
    const cluster = startedCluster();
    const settled = settling(cluster);
    const node = cluster.node(4);
    // Only the removed node and the leader, which then fails, see how the epoch ended.
    cluster.passes = ({ to, from }) => epochOf(node) < 2 || from === 'n4' || to === 'n4';
    beginVoterChange(cluster, [1, 2, 3, 5]);
    for (let i = 0; i < 200 && epochOf(node) < 2; i++) cluster.run(20);
    expect(settled.get(idOf(4))).toEqual([1]);
    cluster.crash(1);
    cluster.heal();
    cluster.run(6_000);
    expect(epochsOf(cluster, 2, 3, 5)).toEqual([2, 2, 2]);
    expectServing(cluster, [5, 2], 3_000);
    expect(settled.get(idOf(4))).toEqual([1, 2]);
  });

  test('execution 3: does not leave while the next voters lack the newest entries', () => {
    const cluster = startedCluster();
    const settled = settling(cluster);
    const isFree = ({
      id: self,
      disk: { proofs },
      configuration: { epoch },
    }: TestNode): boolean => {
      const pair = { secretKey: new Uint8Array(), publicKey: new Uint8Array() };
      const epochs = new EpochHistory(cluster.genesis);
      for (const proof of proofs) epochs.add(proof);
      const last = settled.get(self)?.includes(epoch) === true ? epoch : null;
      return (
        whyNodeRemoved({ self, keys: { pairOf: () => pair }, epochs, settled: () => last }) !== null
      );
    };
    /** Lets time pass. Each node stops as soon as the rule allows it. */
    const runAndLeave = (ms: number): void => {
      for (let passed = 0; passed < ms; passed += 20) {
        cluster.run(20);
        for (const node of cluster.nodes) if (isFree(node)) node.crash();
      }
    };
    cluster.passes = ({ to, message }) => to !== 'n1' || message.kind !== 'ready';
    beginVoterChange(cluster, NEXT);
    runAndLeave(1_000);
    expect(new Set(epochsOf(cluster))).toEqual(new Set([1]));
    // The next voters report that they are ready, and then receive nothing more from the present ones.
    cluster.passes = ({ from, to }) => !isNext(to) || isNext(from);
    const newest = cluster.propose(1);
    runAndLeave(3_000);
    expect(epochsOf(cluster, 1, 2, 3, 4)).toEqual([2, 2, 2, 2]);
    for (const number of NEXT) expect(cluster.node(number).ordered).toEqual([]);

    cluster.heal();
    runAndLeave(6_000);
    const last = cluster.propose(6);
    runAndLeave(1_000);
    for (const number of NEXT) expect(cluster.node(number).ordered).toEqual([newest, last]);
    expect(cluster.nodes.filter(({ up }) => up).map(({ id }) => id)).toEqual(NEXT.map(idOf));
  });
});

test.each([
  ['replaces a voter that is dead, and f is borne again', true],
  ['does not if some voters receive its messages', false],
])('G9: a standby %s', (_, isDead) => {
  const cluster = startedCluster();
  cluster.join(5);
  const { members } = makeConfiguration(5);
  const standbys = [idOf(5)];
  const change = { members, standbys, deadAfterMs: 1_000 };
  cluster.change(1, makeChange(cluster.configuration, change));
  cluster.run(1_000);
  if (isDead) cluster.crash(4);
  else cluster.passes = ({ from, to }) => !(from === 'n4' && (to === 'n1' || to === 'n2'));
  cluster.run(4_000);
  const { configuration } = cluster.node(1);
  expect(configuration).toMatchObject({ epoch: isDead ? 2 : 1, standbys: [isDead ? 'n4' : 'n5'] });
  if (!isDead) return;
  expect(configuration.voters).toEqual(['n1', 'n2', 'n3', 'n5']);
  cluster.crash(3);
  expectServing(cluster, [1, 5], 3_000);
});

test('G9: each replacement doubles the wait for that node, for two weeks or until administrators sign a change', () => {
  const cluster = startedCluster();
  cluster.join(5);
  const change = (fields = {}): void => {
    cluster.change(1, makeChange(cluster.node(1).configuration, fields));
    cluster.run(500);
  };
  const secondsToReplace = (number: number): number => {
    const sinceMs = cluster.now.monotonicMs;
    const seconds = (): number => Math.round((cluster.now.monotonicMs - sinceMs) / 1_000);
    cluster.passes = ({ from }) => from !== idOf(number);
    while (cluster.node(1).configuration.voters.includes(idOf(number)) && seconds() < 20)
      cluster.run(100);
    return seconds();
  };
  const skipDays = (days: number): void => {
    cluster.now = { ...cluster.now, wallMs: cluster.now.wallMs + days * 86_400_000 };
  };
  change({ members: makeConfiguration(5).members, standbys: [idOf(5)], deadAfterMs: 1_000 });
  expect([4, 5, 4, 3].map(secondsToReplace)).toEqual([1, 1, 2, 1]);
  skipDays(13);
  expect(secondsToReplace(4)).toBe(4);
  skipDays(15);
  expect([5, 4, 5].map(secondsToReplace)).toEqual([1, 1, 2]);
  change();
  expect(secondsToReplace(4)).toBe(1);
});

test('G7: the entry carries Ready only of the next voters, because it has space for no more than all voters', () => {
  const cluster = startedCluster();
  for (const number of [5, 6]) cluster.join(number);
  const { members } = makeConfiguration(6);
  const joint = { target: [1, 2, 3, 4, 5].map(idOf), standbys: [idOf(6)], members };
  cluster.passes = ({ from }) => from !== 'n5';
  cluster.change(1, makeChange(cluster.configuration, joint));
  cluster.run(1_000);
  cluster.passes = () => true;
  cluster.run(1_000);
  const signers = cluster.history
    .flatMap(({ message }) => (message.kind === 'append-entries' ? message.entries : []))
    .flatMap(({ content }) => (content.kind === 'configuration' ? [content.reason] : []))
    .flatMap((reason) => (reason.type === 'ready' ? reason.ready : []))
    .map(({ signer }) => signer);
  expect([...new Set(signers)]).toEqual(joint.target);
});
