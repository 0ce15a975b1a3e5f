/**
 * Tests that the checker detects wrong answers: if a node executes a request wrongly or misreports it, or a client
 * accepts a false result.
 */
import { expect, test } from 'vitest';
import type { ClientReply } from '../../../src/consensus/model/message.ts';
import type { RequestToExecute, RequestOutcome } from '../../../src/machine/machine.ts';
import { LinearizabilityChecker } from '../../../scripts/sim/simulator/checkers/linearizability.ts';
import {
  applyNext,
  entryAt,
  get,
  memoryDatabase,
  open,
  put,
  request,
} from '../../../scripts/lib/fixtures/machine.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';

const node = idOf(1);
const [write, read, other] = [
  request({ first: 1n, commands: [put('k', 1n)] }),
  request({ first: 2n, commands: [get('k')] }),
  request({ first: 3n, commands: [put('k', 2n)] }),
] as const;
/**
 * The outcomes of these requests in the state machine, with one request in each entry, and then the first one again.
 */
const machine = await open(memoryDatabase());
const outcomes: RequestOutcome[] = [];
for (const each of [write, read, other, write]) outcomes.push(...(await applyNext(machine, each)));
const [written, found, , repeated] = outcomes as [
  RequestOutcome,
  RequestOutcome,
  RequestOutcome,
  RequestOutcome,
];

function executing(
  ...all: readonly (readonly [RequestToExecute, RequestOutcome])[]
): LinearizabilityChecker {
  const checker = new LinearizabilityChecker();
  for (const { digest, first } of [write, read, other]) checker.asked(digest, `request ${first}`);
  for (const [i, [one, outcome]] of all.entries())
    checker.executed(node, entryAt(i + 1, [one]), [outcome]);
  return checker;
}

function made({ index, results }: RequestOutcome): {
  index: number;
  results: readonly Uint8Array[];
} {
  return { index, results: results ?? [] };
}

test('a node executes only requests that a client has sent', () => {
  const checker = new LinearizabilityChecker();
  checker.sent(write.digest);
  checker.executed(node, entryAt(1, [write]), [written]);
  expect(() => checker.executed(node, entryAt(2, [read]), [found])).toThrow(
    'sent requests: n1 executes a request in entry 2 that no client has sent: [{"type":"get","key":"k"}]',
  );
});

test('each request is executed once, with the result of a simple model', () => {
  executing([write, written], [read, found], [write, repeated]).finished();
  const again = { ...written, index: 2 };
  expect(() => executing([write, written], [write, again])).toThrow(
    'exactly once: n1 executes request 1 in entry 2 instead of entry 1',
  );
  const stale = { ...found, results: [Uint8Array.of(2, 0)] };
  expect(() => executing([write, written], [read, stale])).toThrow(
    /linearizable: .* not .*"found"/u,
  );
});

test('an answer names the executed result and its position in the log', () => {
  const told = (answer: RequestOutcome) => (): void => {
    const checker = executing([write, written], [read, found]);
    checker.answered(read.digest, made(answer));
    checker.finished();
  };
  expect(told(found)).not.toThrow();
  expect(told({ ...found, results: written.results })).toThrow(
    /linearizable: request 2 was answered with/u,
  );
  expect(told({ ...found, index: 1 })).toThrow(/with entry 1, but was executed in entry 2/u);
  expect(told({ ...found, index: 4 })).toThrow(/with entry 4, but was executed in entry 2/u);
});

test('C7: a client may learn of a commit before any node does, but only for one of the next entries', () => {
  const told = (index: number) => (): void => {
    const checker = executing([write, written]);
    checker.answered(read.digest, made({ ...found, index }));
    checker.finished();
  };
  expect(told(2)).not.toThrow();
  expect(told(1_000)).toThrow(/with entry 1000, but was executed in no entry/u);
});

test('a request sent after another one was answered comes later in the log', () => {
  const finished = (...asked: readonly RequestToExecute[]) => {
    const checker = new LinearizabilityChecker();
    for (const each of asked) {
      checker.asked(each.digest, `request ${each.first}`);
      if (each === write) checker.answered(write.digest, made({ ...written, index: 1 }));
    }
    checker.executed(node, entryAt(1, [read, write]), [
      { ...found, index: 1, results: [Uint8Array.of(2, 0)] },
      { ...written, index: 1 },
    ]);
    return () => checker.finished();
  };
  expect(finished(write, read)).toThrow(/request 2 was sent after request 1 was answered/u);
  // A client that signs a request again has already sent it before.
  expect(finished(read, write, read)).not.toThrow();
});

test('an honest node reports what it executed, and executes only requests that a client signed', () => {
  const says = (of: RequestToExecute, outcome: RequestOutcome) => (): void => {
    const { client, first, digest: requestDigest } = of;
    const statement = { client, first, requestDigest, index: outcome.index };
    const reply = { signed: { statement }, results: outcome.results } as unknown as ClientReply;
    executing([write, written]).replied(node, reply);
  };
  expect(says(write, written)).not.toThrow();
  expect(says(read, { ...found, index: 0 })).not.toThrow();
  expect(says(write, { ...written, results: found.results })).toThrow(
    /sessions: .* executed it in entry 1/u,
  );
  expect(says(read, found)).toThrow(/in entry 2, but the model executed it in no entry/u);
  expect(says(request({ first: 9n }), written)).toThrow(/nobody signed/u);
});
