import { expect, test } from 'vitest';
import { DEFAULT_INVOCATION } from '../../src/base/hint.ts';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import { diagnoseBacklog } from '../../src/health/backlog.ts';
import { ExecutionShares } from '../../src/replica/clients/execution-shares.ts';
import { CONFIGURATION, NODES, viewOf } from './reports.ts';

const [reader, writer, admin] = CONFIGURATION.clients.map(({ id }) => id) as [
  ClientId,
  ClientId,
  ClientId,
];

/** What a node does in one second. */
interface Second {
  readonly backlog?: number;
  readonly executed?: number;
  readonly busyMs?: number;
  readonly charges?: readonly Parameters<ExecutionShares['add']>[];
}

function reportAt(seconds: number, { backlog = 100, executed = 2, busyMs = 900, charges }: Second) {
  const shares = new ExecutionShares();
  for (const charge of charges ?? []) shares.add(...charge);
  const index = 10 + seconds * executed;
  const thread = { busyMs: seconds * busyMs, idleMs: seconds * (1_000 - busyMs) };
  const rest = { applied: { index }, thread, execution: charges && shares.report() };
  return { committed: index + backlog, rest };
}

function why(others: Second, leader: Second = others): string | undefined {
  const at = (seconds: number) =>
    viewOf(
      Object.fromEntries(NODES.map((id, i) => [id, reportAt(seconds, i === 0 ? leader : others)])),
    );
  return diagnoseBacklog(at(1), at(0), DEFAULT_INVOCATION)?.text;
}

const WAIT = 'requests wait about 50 s for the execution of 100 committed entries';

test('a backlog is blamed on the client with the recent charges, whatever one node says', () => {
  const honest: Second = {
    charges: [
      [admin, 1e6, 0],
      [writer, 30, 60_000],
      [reader, 970, 60_001],
    ],
  };
  const text = `${WAIT}: client reader causes 97 % of the work. Stop the programs of reader, or remove it: tangaroa client remove reader --timeout 1h`;
  expect(why(honest, { backlog: 0 })).toBe(text);
  for (const framed of [writer, null])
    expect(why(honest, { backlog: 9_999, charges: [[framed, 100, 0]] })).toBe(text);
});

test('clients with similar shares are all named', () => {
  expect(
    why({
      charges: [
        [reader, 40, 0],
        [writer, 55, 0],
        [admin, 5, 0],
      ],
    }),
  ).toContain(': client writer causes 55 % and client reader causes 40 % of the work');
});

test("a leader's replays are not blamed on the only client that writes", () => {
  expect(
    why({
      charges: [
        [writer, 10, 0],
        [null, 90, 0],
      ],
    }),
  ).toBe(
    `${WAIT}: repeated or void requests cause 90 % of the work. A client, a follower or leader node1 may be replaying them. To rule out the leader, try another: tangaroa leader transfer --timeout 1h`,
  );
});

test('nodes of earlier releases show a backlog, but no client', () => {
  expect(why({})).toBe(WAIT);
});

test('a fast cluster, one slow node and hanging disks are no backlog, but a long entry is', () => {
  expect(why({ backlog: 30, executed: 500 })).toBeUndefined();
  expect(why({ backlog: 0 }, {})).toBeUndefined();
  expect(why({ executed: 0, busyMs: 20 })).toBeUndefined();
  expect(why({ executed: 0, backlog: 1 })).toMatch(/1 committed entry$/u);
});

test('a client cannot hide its work behind void requests', () => {
  expect(
    why({
      charges: [
        [reader, 40, 0],
        [null, 60, 0],
      ],
    }),
  ).toMatch(/client reader causes 40 % of the work.*client remove reader.*leader transfer/u);
});
