/**
 * L2: what the costliest frames make a node or client do, by counts. `bench/frames/` has the frames, and measures their
 * CPU time.
 *
 * @module-tag long
 */
import { describe, expect, onTestFinished, test } from 'vitest';
import { cluster, GENESIS, requests } from '../../bench/frames/cluster.ts';
import { FrameMeter, type FrameCost } from '../../bench/frames/meter.ts';
import { frameRows, type FrameRow, type Sender } from '../../bench/frames/rows.ts';
import { FrameBudget } from '../../src/network/frame-budget.ts';
import { framesReport, measureBursts, measureFrames } from '../../bench/reports/frames.ts';
import { limits } from '../../src/base/limits.ts';
import { roleProblem } from '../../src/base/role.ts';
import { publicKeyProblem } from '../../src/crypto/key.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { decodeRequest } from '../../src/wire/request.ts';
import { resultOf } from '../bench/results.ts';

type Counts = Pick<FrameCost, 'verifications' | 'points' | 'roles' | 'commands' | 'hashes'>;

const { clientsMax, requestsPerBatchTarget: BATCH, unprovenSignaturesMax: SIGNATURES } = limits;
/** A frame has two certificates at most. One faulty voter signs each, and its check decodes two points. */
const SLOW_POINTS = 4;
const CERTIFICATE_HASHES = limits.certificateHeadersMax + 16;
/** A request and an entry take two hashes each. A client and a header take one. */
const OF_MEMBERS = {
  points: SLOW_POINTS,
  roles: clientsMax,
  commands: SIGNATURES,
  hashes: 2 * SIGNATURES + limits.fetchHeadersMax + CERTIFICATE_HASHES,
};

const COUNTS_MAX: Record<Sender, Counts> = {
  'a stranger': { verifications: 2, points: 0, roles: 0, commands: 0, hashes: CERTIFICATE_HASHES },
  // A fetch is verified. A proof of the removal takes two hashes.
  'a removed node': { verifications: 1, points: 0, roles: 0, commands: 0, hashes: 4 },
  'a client': {
    verifications: 1,
    points: 0,
    roles: clientsMax,
    commands: 2 * limits.commandsPerRequestMax,
    hashes: clientsMax + 16,
  },
  'a follower': { ...OF_MEMBERS, verifications: BATCH + 1 },
  'the leader': { ...OF_MEMBERS, verifications: SIGNATURES + 2 },
  'a node, to a client': {
    verifications: 3,
    points: 2,
    roles: 0,
    commands: 0,
    hashes: limits.fetchHeadersMax + CERTIFICATE_HASHES,
  },
};

/** The time that these operations take, in the units of a charge. */
function workUs({ verifications, points, roles, hashes }: Counts): number {
  return (verifications + 20 * points) * WORK_COST_US.signature + 5 * roles + 3 * hashes;
}

/** A node does not know beforehand whether these are useful, and honest peers send many. */
function mayBeFree({ sender, state, kind }: FrameRow): boolean {
  return (
    state === 'running' && (sender === 'the leader' || kind === 'forward' || kind === 'entries')
  );
}

const rows = frameRows();
const rowOf = (sender: Sender, kind: string, variant: string): FrameRow =>
  rows.find((row) => row.sender === sender && row.kind === kind && row.variant === variant)!;

describe.each(Object.keys(COUNTS_MAX) as Sender[])('from %s', (sender) => {
  const named = rows
    .filter((row) => row.sender === sender)
    .map((row) => [`${row.kind} (${row.variant}), while ${row.state}`, row] as const);

  test.each(named)('%s', async (_, row) => {
    const cost = await row.measure();
    for (const [name, max] of Object.entries(COUNTS_MAX[sender]))
      expect(cost[name as keyof Counts], name).toBeLessThanOrEqual(max);
    // Strangers have a quota of connections, and a client keeps no accounts.
    if (sender === 'a stranger' || sender === 'a node, to a client') return;
    const accountedUs = cost.chargedUs + (mayBeFree(row) ? cost.clockedUs : 0);
    expect(accountedUs).toBeGreaterThan(0);
    expect(workUs(cost)).toBeLessThanOrEqual(4 * accountedUs);
    // M6: no entry of a follower's answer leads to a proven position.
    if (sender === 'a follower' && row.kind === 'entries')
      expect([cost.commands, cost.roles, cost.points]).toEqual([0, 0, 0]);
  });
});

test('the meter counts each kind of work', () => {
  const meter = new FrameMeter();
  const { bytes, signature } = requests()[0]!;
  const { publicKey } = GENESIS.configuration.members[0]!;
  const cost = meter.measure(() => {
    publicKeyProblem(publicKey);
    roleProblem('writer:a,writer:b');
    decodeRequest(bytes, meter.context);
    meter.ed25519.verify(signature, bytes, cluster.clients[0]!.publicKey);
  });
  expect(cost).toMatchObject({ verifications: 1, points: 1, roles: 1, commands: 1, hashes: 2 });
});

test.each([
  ['the leader', 'append-entries', 'full batches', { verifications: SIGNATURES + 1, chargedUs: 0 }],
  ['the leader', 'append-entries', 'convictions, one entry', { points: SLOW_POINTS }],
  ['the leader', 'entries', 'convictions', { points: SLOW_POINTS }],
  ['a follower', 'forward', 'requests', { verifications: BATCH + 1, chargedUs: 0 }],
  ['a follower', 'offer', 'certificates', { points: SLOW_POINTS }],
  ['a client', 'change', 'unsigned short roles', { roles: clientsMax - 3 }],
] as const)('%s reaches the costly checks with %s (%s)', async (sender, kind, variant, counts) => {
  expect(await rowOf(sender, kind, variant).measure()).toMatchObject(counts);
});

test('the report names the costliest frame of a sender', async () => {
  const some = ['votes', 'full batches'].map((name) => rowOf('the leader', 'append-entries', name));
  const data = await measureFrames(some, { isLate: () => false, log: () => undefined });
  const [section] = framesReport.sections({ ...resultOf('frames'), ...data });
  expect(section?.table?.rows.map(([name]) => name)).toEqual([
    'append-entries (full batches)',
    'append-entries (votes)',
  ]);
});

test('the report shows the long turn of a node without a budget of frames', async () => {
  const row = {
    sender: 'readers',
    keys: 1,
    connections: 60,
    frames: 'pings',
    link: 'plain',
  } as const;
  const context = { isLate: () => false, log: () => undefined };
  const bounded = await measureBursts([row], context);
  // A spy would record a million calls.
  const { take } = FrameBudget.prototype as { take: () => boolean };
  onTestFinished(() => void Object.assign(FrameBudget.prototype, { take }));
  FrameBudget.prototype.take = () => true;
  const unbounded = await measureBursts([row], context);
  expect([...bounded.failures, ...unbounded.failures]).toEqual([]);
  expect(unbounded.bursts?.[0]?.turnUs).toBeGreaterThan(5 * bounded.bursts![0]!.turnUs);
  const section = framesReport.sections({ ...resultOf('frames'), ...unbounded }).at(-1);
  expect(section?.table?.rows[0]?.[0]).toBe('readers (1 key, 60 connections): pings');
});
