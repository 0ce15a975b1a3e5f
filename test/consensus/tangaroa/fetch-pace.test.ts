/** How long a fetch takes with a faulty peer, after an outage, and over slow links (F1, F2, F6). */
import { expect, test } from 'vitest';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import {
  answerQueue,
  ObservedLinks,
  SLOW_LINKS,
  type IsReceiving,
} from '../../support/slow-links.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** How many entries a peer's answer has, and when it arrives; null for no answer. */
type Answer = (peer: string, nowMs: number) => { count: number; lateMs: number } | null;

/** Returns when n4 has accepted all entries; Infinity beyond `withinMs`. */
function fetchMs(
  length: number,
  withinMs: number,
  answer: Answer,
  isCommitted = false,
  isReceiving: IsReceiving = () => false,
): number {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, length + 1);
  const head = entries.at(-1)!;
  const { signed: leader } = p.append(1, 1, [head]);
  const commit = isCommitted ? p.certificate('commit', [head], [1, 2, 3]) : null;
  p.appends(entries.slice(0, 1));
  let [nowMs, doneMs] = [0, Infinity];
  p.heard = () =>
    new Map(
      [1, 2, 3]
        .map(idOf)
        .map((peer) => [peer, { lastHeardMs: null, isReceiving: isReceiving(peer, nowMs) }]),
    );
  p.serving(
    withinMs,
    (peer, from) => {
      const { count = 0, lateMs = 0 } = answer(peer, nowMs) ?? {};
      const above = entries.filter(({ header }) => header.index >= from);
      const headers = above.slice(count).map(({ header }) => header);
      return count === 0
        ? null
        : { entries: above.slice(0, count), headers, leader, commit, lateMs };
    },
    (ms) => {
      nowMs = ms;
      if (p.status.accepted.hash === head.hash) doneMs = Math.min(doneMs, ms);
      if (ms % 600 === 0) p.heartbeats(head, commit === null ? {} : { commit });
    },
  );
  return doneMs;
}

test.for([0, 160])(
  'F2, F6: a leader that sends single entries after %i ms delays a fetch hardly more than a silent one',
  (lateMs) => {
    const withLeader = (answer: ReturnType<Answer>): number =>
      fetchMs(120, 2_000, (peer) => (peer === 'n1' ? answer : { count: 20, lateMs: 20 }));
    const silentMs = withLeader(null);
    expect(silentMs).toBeLessThan(1_000);
    expect(withLeader({ count: 1, lateMs })).toBeLessThan(3 * silentMs);
  },
);

test.for([13_000, 26_000])(
  'F1: a fetch resumes soon after %i ms without answers, although a peer stays silent',
  (outageMs) => {
    const ms = fetchMs(
      20,
      outageMs + 4_000,
      (peer, nowMs) => (nowMs < outageMs || peer === 'n2' ? null : { count: 10, lateMs: 0 }),
      true,
    );
    expect(ms - outageMs).toBeLessThan(4_000);
  },
);

test('F3: peers that take turns do not each serve all uncommitted entries', () => {
  expect(fetchMs(30, 3_000, () => ({ count: 1, lateMs: 20 }))).toBeLessThan(2_000);
});

test('F6: a voter fetches what others have accepted, although its leader sends it an entry in each heartbeat interval', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 60);
  const head = entries.at(-1)!;
  const { signed: leader } = p.append(1, 1, [head]);
  p.appends(entries.slice(0, 1));
  p.responds([2, 3], head);
  p.serving(
    1_600,
    (peer, from) => (peer === 'n1' ? null : { entries: entries.slice(from - 2), leader }),
    (ms) => ms % 60 === 0 && p.appends([entries[1 + ms / 60]!]),
  );
  expect(p.status.accepted.hash).toBe(head.hash);
});

test.for(SLOW_LINKS)(
  'F1: the largest entries arrive over slow links: %o',
  { tags: 'long' },
  (links) => {
    const queue = answerQueue(links);
    const boundMs = 4 * 10 * links.answerMs;
    const ms = fetchMs(
      10,
      boundMs,
      (peer, nowMs) => ({ count: 1, lateMs: queue(peer, nowMs) }),
      true,
    );
    expect(ms).toBeLessThan(boundMs);
  },
);

test('F1: no copy of a request queues behind an answer that is arriving', () => {
  const { delayMs, isReceiving } = new ObservedLinks(10_000);
  const answer: Answer = (peer, nowMs) => ({ count: 1, lateMs: delayMs(peer, nowMs) });
  expect(fetchMs(2, 21_000, answer, true, isReceiving)).toBeLessThan(21_000);
});

test.for([
  { quietMs: 0, fetches: 1 },
  { quietMs: 6_000, fetches: 1 },
  { quietMs: 10_000, fetches: 3 },
])(
  'F1: a node remembers slow answers for ten seconds after its gap has closed: %o',
  ({ quietMs, fetches }) => {
    const p = new ScriptedPeers(4);
    const entries = p.chain(1, 6);
    const [first, second] = [entries[2]!, entries[5]!];
    const { signed: leader } = p.append(1, 1, [first]);
    const keepLeading = (head: Entry) => (ms: number) => ms % 100 === 0 && p.heartbeats(head);
    const slowly = () => ({ entries: entries.slice(0, 3), leader, lateMs: 2_000 });
    p.serving(5_000, slowly, keepLeading(first));
    expect(p.status.accepted.hash).toBe(first.hash);
    p.serving(quietMs, () => null, keepLeading(first));
    p.forget();
    p.serving(1_000, () => null, keepLeading(second));
    expect(p.sent('fetch-entries')).toHaveLength(fetches);
  },
);

test.for([false, true])(
  'F1, F6: a leader that ignores fetches, and then closes each gap, does not lengthen later timeouts; slow answers before: %s',
  (wasSlow) => {
    const p = new ScriptedPeers(4);
    let entries = p.chain(1, 1);
    // A voter accepts only entries with a recent timestamp.
    const nextEntry = (): Entry => (entries = p.above(entries, entries.length + 1)).at(-1)!;
    const lead = (head: Entry) => (ms: number) => ms % 100 === 0 && p.heartbeats(head);
    const answerWith = (head: Entry, lateMs: number) => ({
      entries,
      leader: p.append(1, 1, [head]).signed,
      lateMs,
    });
    const first = nextEntry();
    p.serving(3_000, () => answerWith(first, wasSlow ? 2_000 : 0), lead(first));
    for (let gap = 0; gap < 3; gap++) {
      const entry = nextEntry();
      p.heartbeats(entry);
      p.tick();
      p.appends([entry]);
      p.serving(5_000, () => null, lead(entry));
    }
    const head = nextEntry();
    p.serving(400, (peer) => (peer === 'n1' ? null : answerWith(head, 0)), lead(head));
    expect(p.status.accepted.hash).toBe(head.hash);
  },
);

test('F6: a frame that never ends delays a fetch no more than silence', () => {
  const answer: Answer = (peer) => (peer === 'n1' ? null : { count: 5, lateMs: 20 });
  expect(fetchMs(20, 1_000, answer, true, (peer) => peer === 'n1')).toBeLessThan(500);
});
