/**
 * Tests that a run depends only on its seed and actions, even if it is repeated, rewound, or has an attack that begins
 * late.
 */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { PlaygroundRun } from '../../scripts/playground/run/run.ts';
import {
  findLeaderView,
  findDivergedIndexes,
  type ClusterDiagramState,
} from '../../scripts/playground/run/scene.ts';
import type { PlaygroundAction } from '../../scripts/playground/run/setup.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

const [N1, N2, N5] = ['n1', 'n2', 'n5'] as readonly string[] as readonly [NodeId, NodeId, NodeId];
const WRITE: PlaygroundAction = { type: 'write', client: 'Ana', node: null, key: 'x', value: '1' };
const LIE: PlaygroundAction = {
  type: 'lie',
  node: N1,
  attacks: { raft: 'double-talk', tangaroa: 'equivocate' },
};

function begin(
  protocols: readonly ProtocolName[] = ['raft', 'tangaroa'],
  nodes = 4,
): PlaygroundRun {
  return new PlaygroundRun({ setup: { seed: 41, nodes }, protocols, runtime: NODE_RUNTIME });
}

/** All data for the pictures up to a moment. */
function shownOf({ clusters }: PlaygroundRun, untilMs: number): unknown {
  return clusters.map(({ recorder: { record } }) => ({
    moments: record.moments.filter(({ atMs }) => atMs <= untilMs),
    flights: record.flights.filter(({ sentMs }) => sentMs <= untilMs),
  }));
}

function sceneIn({ clusters, nowMs }: PlaygroundRun): ClusterDiagramState {
  return (clusters.at(-1) as PlaygroundRun['clusters'][0]).recorder.record.sceneAt(nowMs);
}

test('the same actions at the same times look the same, even with many stops on the way', async () => {
  const [once, often] = [begin(), begin()];
  await once.advance(700);
  for (let ms = 7; ms <= 700; ms += 7) await often.advance(ms);
  for (const run of [once, often]) {
    await run.act(WRITE);
    await run.act({ type: 'kill', node: N1 });
    await run.advance(1_200);
  }
  expect(shownOf(often, 1_200)).toEqual(shownOf(once, 1_200));
});

test('an attack changes nothing before it begins', async () => {
  const run = begin();
  await run.advance(700);
  await run.act(WRITE);
  await run.advance(900);
  const before = shownOf(run, 900);
  await run.act(LIE);
  expect(shownOf(run, 899)).toEqual(before);
  await run.act({ ...WRITE, value: '2' });
  await run.advance(1_100);
  expect(
    run.clusters.map(({ recorder: watcher }) => findDivergedIndexes(watcher.record.sceneAt(1_100))),
  ).toEqual([[4], []]);
});

test('a node that breaks a rule is named with the rule, from that moment on', async () => {
  const run = begin();
  await run.advance(700);
  await run.act(LIE);
  await run.act(WRITE);
  await run.advance(1_100);
  const [raft, tangaroa] = run.clusters.map(({ recorder: watcher }) => watcher.record);
  expect(tangaroa?.violationsAt(700)).toEqual([]);
  expect(tangaroa?.violationsAt(1_100)[0]).toEqual({
    node: N1,
    rule: 'N1',
    says: 'A leader proposes a single chain, of entries of its own term.',
  });
  expect(raft?.violationsAt(1_100)).toEqual([]);
});

test('an action at an earlier moment replaces all later ones', async () => {
  const run = begin(['tangaroa']);
  await run.advance(400);
  await run.act({ type: 'kill', node: N2 });
  await run.advance(600);
  await run.act(WRITE, 300);
  expect(run.actions.map(({ atMs, action }) => [atMs, action.type])).toEqual([[300, 'write']]);
  expect(run.nowMs).toBe(300);
  await run.advance(600);
  expect(sceneIn(run).nodes.every(({ isUp }) => isUp)).toBe(true);
});

test('a node replaces another one', async () => {
  const run = begin(['tangaroa']);
  await run.advance(300);
  await run.act({ type: 'replace', nodes: [N2, N5] });
  await run.advance(4_000);
  expect(sceneIn(run).nodes.map(({ id, votes }) => [id, votes])).toEqual([
    ['n1', true],
    ['n3', true],
    ['n4', true],
    ['n5', true],
  ]);
});

test('a standby replaces a node that contradicts itself', async () => {
  const run = begin(['tangaroa']);
  await run.advance(300);
  await run.act({ type: 'standby', node: N5 });
  await run.advance(1_500);
  await run.act(LIE);
  await run.act(WRITE);
  await run.advance(6_000);
  expect(sceneIn(run).nodes.map(({ id, votes }) => [id, votes])).toEqual([
    ['n1', false],
    ['n2', true],
    ['n3', true],
    ['n4', true],
    ['n5', true],
  ]);
});

test('a killed standby stays in the picture, and can be restarted', async () => {
  const run = begin(['tangaroa']);
  await run.advance(300);
  await run.act({ type: 'standby', node: N5 });
  await run.advance(2_000);
  await run.act({ type: 'kill', node: N5 });
  expect(sceneIn(run).nodes.at(-1)).toMatchObject({ id: N5, isUp: false });
  await run.act({ type: 'restart', node: N5 });
  expect(sceneIn(run).nodes.at(-1)).toMatchObject({ id: N5, isUp: true });
});

test('a standby can leave', async () => {
  const run = begin(['tangaroa']);
  await run.advance(300);
  await run.act({ type: 'standby', node: N5 });
  await run.advance(2_000);
  expect(sceneIn(run).nodes).toHaveLength(5);
  await run.act({ type: 'remove', node: N5 });
  await run.advance(6_000);
  expect(sceneIn(run).nodes).toHaveLength(4);
});

test('a disconnected leader is replaced, and follows the new one after its links work again', async () => {
  const run = begin();
  await run.advance(700);
  await run.act({ type: 'split', nodes: [N1] });
  await run.advance(2_500);
  const leaders = run.clusters.map(({ recorder: watcher }) =>
    findLeaderView(watcher.record.sceneAt(run.nowMs)),
  );
  for (const leader of leaders) expect([N1, undefined]).not.toContain(leader?.id);
  await run.act({ type: 'heal' });
  await run.advance(3_200);
  for (const { recorder: watcher } of run.clusters) {
    const terms = new Set(watcher.record.sceneAt(run.nowMs).nodes.map(({ term }) => term));
    expect(terms.size).toBe(1);
  }
});
