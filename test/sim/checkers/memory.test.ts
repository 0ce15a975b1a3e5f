/** Tests that the checker of memory can fail: for too large containers, and for unknown ones. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { InspectableCore } from '../../../src/consensus/core.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { Epoch } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import type { LocalNodeStatus } from '../../../src/replica/clients/status.ts';
import type { QueueSizes } from '../../../src/wire/report.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from '../../consensus/tangaroa/scripted-peers.ts';
import { MemoryBoundChecker } from '../../../scripts/sim/simulator/checkers/memory.ts';
import { tangaroaMemoryBounds } from '../../../scripts/sim/simulator/checkers/memory-bounds.ts';

const OPTIONS = { voters: 4, clients: 3, capacityBytes: 1_000_000 };
const EMPTY: QueueSizes = {
  peerFrames: 0,
  peerBytes: 0,
  clientFrames: 0,
  clientBytes: 0,
  lookups: 0,
  reads: 0,
  records: 0,
  sends: 0,
  entries: 0,
  entryBytes: 0,
};

/** A node that follows n1, and its state. */
function following(): { readonly p: ScriptedPeers; readonly state: TangaroaState } {
  const p = new ScriptedPeers(2);
  const { state } = p.self.core as InspectableCore<PeerMessage, TangaroaState>;
  const entries = p.chain(1, 5);
  p.tell(1, p.append(1, 1, entries, { commit: p.certificate('commit', entries.slice(-2, -1)) }));
  for (const voter of [1, 3, 4]) p.tell(voter, p.response(voter, 1, entries[4] ?? null));
  for (const voter of [3, 4]) p.tell(voter, p.suspect(voter, 2, 'silent', state.best.certificate));
  return { p, state };
}

function looking(state: object, queues: Partial<QueueSizes> = {}): () => void {
  const checker = new MemoryBoundChecker(tangaroaMemoryBounds(OPTIONS));
  const status = { queues: { ...EMPTY, ...queues } } as LocalNodeStatus;
  return () => checker.polled(idOf(2), status, state);
}

test('an honest node keeps its limits, as a follower, a candidate and a leader', () => {
  const { p, state } = following();
  expect(state.role.type).toBe('candidate');
  expect(looking(state)).not.toThrow();
  for (const voter of [1, 3]) {
    const { base } = state.role as Extract<TangaroaState['role'], { type: 'candidate' }>;
    p.tell(voter, p.vote(voter, 2, base));
  }
  expect(state.role.type).toBe('leader');
  expect(looking(state)).not.toThrow();
  const checker = new MemoryBoundChecker(tangaroaMemoryBounds(OPTIONS));
  checker.polled(idOf(2), { queues: EMPTY } as LocalNodeStatus, state);
  expect(checker.fullest.get('tally.voters')).toBe(1);
});

test('a node that catches up keeps the headers of an answer and those of an epoch proof, but no more', () => {
  const p = new ScriptedPeers(4);
  const { state } = p.self.core as InspectableCore<PeerMessage, TangaroaState>;
  const { fetchEntriesMax, fetchHeadersMax } = limits;
  const headersOf = (entries: readonly Entry[]) => entries.map(({ header }) => header);
  const below = p.chain(1, fetchHeadersMax);
  const configuration = { ...p.configuration, epoch: 1 as Epoch };
  const reason = { type: 'signed', digest: below[0]!.hash, signatures: [] } as const;
  const entry = p.entry(below.at(-1)!, 1, { kind: 'configuration', configuration, reason });
  const above = p.above([entry], fetchHeadersMax + 2).slice(1);
  const certificate = p.certificate('commit', above.slice(-1));
  const body = { entry, headers: headersOf(above.slice(0, -1)), certificate };
  p.tell(2, p.body(2, { kind: 'succession', body }));
  // The position waits for the disk, and its headers with it.
  p.hold(4);
  p.serves({ entries: below.slice(0, 1), headers: headersOf([...below.slice(1), entry]) });
  const [waiting] = state.committable;
  expect(waiting!.headers).toHaveLength(2 * fetchHeadersMax);
  expect(looking(state)).not.toThrow();

  const headers = Array.from({ length: fetchEntriesMax + 2 * fetchHeadersMax + 1 }, () => ({}));
  expect(looking({ ...state, committable: [{ headers }] })).toThrow(/committable\[\].headers/);
  expect(looking({ ...state, committable: [{ certificate: waiting }] })).toThrow(
    `certificate.headers of n2 holds 3072, its bound is ${limits.certificateHeadersMax}`,
  );
});

test('a new field fails until it has a limit, wherever it is', () => {
  const { state } = following();
  for (const container of [new Map(), new Set(), [], new Uint8Array(1)]) {
    expect(looking({ ...state, later: container })).toThrow(/later of n2 holds \d, and nothing/);
    expect(looking({ ...state, leader: { ...state.leader, later: container } })).toThrow(
      /leader.later/,
    );
    expect(looking({ ...state, committable: [{ later: container }] })).toThrow(
      /committable\[\].later/,
    );
    const nested = new Map([['key', container]]);
    expect(looking({ ...state, lastActionMs: nested })).toThrow(/lastActionMs\[\]/);
  }
  class Hidden {
    readonly #inside = new Map<number, number>();
    get isEmpty(): boolean {
      return this.#inside.size === 0;
    }
  }
  expect(looking({ ...state, later: new Hidden() })).toThrow(/does not report its size/);
  class Told {
    readonly sizes = { more: 1 };
  }
  expect(looking({ ...state, tally: new Told() })).toThrow(/tally.more/);
});

test('a container beyond its limit fails', () => {
  const { state } = following();
  const many = (count: number): readonly number[] => Array.from({ length: count }, (_, i) => i);
  const map = (count: number): ReadonlyMap<number, number> =>
    new Map(many(count).map((i) => [i, i]));
  expect(looking({ ...state, suspects: map(4) })).not.toThrow();
  expect(looking({ ...state, suspects: map(5) })).toThrow(/suspects of n2 holds 5, its bound is 4/);
  expect(looking({ ...state, committable: many(17) })).toThrow(/committable/);
  expect(looking({ ...state, evidence: many(4 * 8 + 1) })).toThrow(/evidence/);
  const payload = new Uint8Array(limits.batchBytesMax + 1);
  expect(looking({ ...state, committable: [{ payload }] })).toThrow(/payload/);
  const sizes = (held: number): object => ({ sizes: { ...state.chain.sizes, held } });
  class Fake {
    readonly sizes: unknown;
    constructor(of: { readonly sizes?: unknown }) {
      this.sizes = of.sizes;
    }
  }
  expect(looking({ ...state, chain: new Fake(sizes(100)) })).not.toThrow();
  expect(looking({ ...state, chain: new Fake(sizes(100_000)) })).toThrow(/chain.held/);
  expect(looking({ ...state, chain: new Fake(sizes(NaN)) })).toThrow(/chain.held/);
});

test('the queues of the host have limits', () => {
  const { state } = following();
  const bounded: readonly (keyof QueueSizes)[] = Object.keys(EMPTY) as (keyof QueueSizes)[];
  for (const name of bounded) {
    expect(looking(state, { [name]: 100 })).not.toThrow();
    expect(looking(state, { [name]: 1e12 })).toThrow(`queues.${name}`);
  }
});

/** Private containers, which the checker cannot see. A new one in these files must also be in their `sizes`. */
test.for([
  ['tangaroa/entry-tree', ['recent', 'held', 'path']],
  ['tangaroa/tally', ['voters', 'responses']],
  [
    'pool/pool',
    [
      'byDigest',
      'byClient',
      'own',
      'forwards',
      'unordered',
      'usage',
      'executedNumbers',
      'unchecked',
      'voidForwards',
      'blockedUntilMs',
      'deferred',
    ],
  ],
  ['tangaroa/recent-bytes', ['entries']],
  ['tangaroa/equivocation', ['claims']],
  ['raft/log', ['slots']],
  ['raft/progress', ['inFlight']],
] as const)('this test knows all private containers of %s', ([file, known]) => {
  const url = new URL(`../../../src/consensus/${file}.ts`, import.meta.url);
  const fields = readFileSync(url, 'utf8').matchAll(
    /^ {2}(?:readonly )?#(\w+)(?:: .*(?:\[\]|Map|Set)| = (?:new |\[))/gm,
  );
  expect(new Set([...fields].map(([, name]) => name))).toEqual(new Set(known));
});
