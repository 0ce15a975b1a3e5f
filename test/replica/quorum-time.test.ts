import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DEFAULT_PARAMETERS, type Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../src/consensus/model/quorum.ts';
import { QuorumTime } from '../../src/replica/quorum-time.ts';

const NOW = { monotonicMs: 5_000, wallMs: 1e12 };
const { clockDriftMs } = DEFAULT_PARAMETERS;

/** A node's time, at a monotonic time that the test advances. All other times are relative to its own clock. */
class NodeTime {
  readonly #time: QuorumTime;
  #now = NOW;

  constructor(voterCount = 4) {
    const voters = Array.from({ length: voterCount }, (_, at) => `n${at}` as NodeId);
    const configuration = { voters, parameters: DEFAULT_PARAMETERS };
    this.#time = new QuorumTime(configuration as unknown as Configuration);
  }

  wait(ms: number): void {
    this.#now = { monotonicMs: this.#now.monotonicMs + ms, wallMs: this.#now.wallMs + ms };
  }

  commit(aheadMs: number): void {
    this.#time.noteLogTime(this.#now.wallMs + aheadMs, this.#now);
  }

  /** How far the time is moved. `peers` says how far each other clock is ahead; null if it was never heard. */
  correction(peers: readonly (number | null)[], firstLink = {}): number {
    const { monotonicMs, wallMs } = this.#now;
    const heard = peers.flatMap((aheadMs, at) =>
      aheadMs === null ? [] : [[`n${at + 1}` as NodeId, wallMs + aheadMs - monotonicMs] as const],
    );
    const link = { connected: true, lastHeardMs: monotonicMs - 1_000 };
    const links = heard.map(([id], at) => [id, { ...link, ...(at === 0 && firstLink) }] as const);
    this.#time.update(new Map(heard), new Map(links), monotonicMs);
    return this.#time.correct(this.#now).wallMs - wallMs;
  }
}

const correction = (peers: readonly (number | null)[], voterCount = peers.length + 1): number =>
  new NodeTime(voterCount).correction(peers);

test.for<[readonly (number | null)[], number]>([
  [[60_000, 70_000, 9e9], 60_000],
  [[clockDriftMs + 1, 9e9, 9e9], clockDriftMs + 1],
  [[clockDriftMs, 9e9, 9e9], 0],
  [[9e9, 9e9, 0], 0],
  [[9e9, 9e9, null], 0],
  [[-60_000, -60_000, -60_000], 0],
  [[9e9], 0],
  [[], 0],
])('N2: beside clocks that are %j ms ahead, the time moves by %i ms', ([peers, expected]) => {
  expect(correction(peers)).toBe(expected);
});

test('N2: the clock of a node without a vote does not count', () => {
  expect(correction([9e9, 9e9, 0, 9e9], 4)).toBe(0);
});

test('N2: no f liars move the time beyond the honest clocks, or at all while these are within the drift', async () => {
  const clocks = fc.array(fc.integer({ min: -3, max: 3 }), { minLength: 3, maxLength: 9 });
  await fc.assert(
    fc.property(
      clocks,
      fc.constantFrom(3_000, 60_000),
      fc.nat(),
      fc.nat(),
      (steps, stepMs, lieMs, logMs) => {
        const liars = faultsTolerated(steps.length + 1);
        const honest = steps.slice(liars).map((step) => step * stepMs);
        const node = new NodeTime(steps.length + 1);
        node.commit(logMs);
        const movedMs = node.correction([...honest, ...Array.from({ length: liars }, () => lieMs)]);
        expect(movedMs).toBeLessThanOrEqual(stepMs === 3_000 ? 0 : Math.max(0, ...honest));
      },
    ),
  );
});

test.for([{ connected: false }, { lastHeardMs: NOW.monotonicMs - 3_001 }])(
  'N2: the last time of a peer does not count if its link is %j',
  (link) => expect(new NodeTime().correction([9e9, 9e9, 9e9], link)).toBe(0),
);

test("N2: without a quorum, f+1 clocks keep the log's time running, and no more", () => {
  const node = new NodeTime();
  node.correction([60_000, 60_000, 60_000]);
  node.commit(60_000);
  node.wait(3_600_000);
  expect(node.correction([9e9, 9e9, null])).toBe(60_000);
  expect(node.correction([60_000, 60_000, -9e9])).toBe(60_000);
  expect(node.correction([9e9, 30_000, null])).toBe(30_000);
  expect(node.correction([9e9, 0, null])).toBe(0);
});

test('N2: a leader that uses up the drift in each entry does not move the running time', () => {
  const node = new NodeTime();
  node.commit(60_000);
  const firstMs = node.correction([9e9, 9e9, null]);
  expect(firstMs).toBe(60_000 - clockDriftMs);
  for (let entry = 0; entry < 10; entry++)
    node.commit(node.correction([9e9, 9e9, null]) + clockDriftMs);
  expect(node.correction([9e9, 9e9, null])).toBe(firstMs);
});
