/** Tests that the checkers of the responses to etcd clients can fail. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import {
  encodeCustomMachineCommand,
  encodeCustomMachineResult,
} from '../../../src/machine/custom-encoding.ts';
import type { RequestToExecute, RequestOutcome } from '../../../src/machine/machine.ts';
import { EtcdResponseChecker } from '../../../scripts/sim/simulator/checkers/etcd-answers.ts';
import { EtcdHistoryChecker } from '../../../scripts/sim/simulator/checkers/etcd-history.ts';
import { EtcdLockChecker } from '../../../scripts/sim/simulator/checkers/etcd-locks.ts';
import type {
  EtcdModelItem,
  EtcdModelResponse,
} from '../../../scripts/sim/simulator/checkers/etcd-model.ts';
import { EtcdWatchChecker } from '../../../scripts/sim/simulator/checkers/etcd-watches.ts';
import { singleKey, put, range, txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';

const NODE = 'n1' as NodeId;
const DONE = encodeCustomMachineResult({ type: 'answer', bytes: new Uint8Array() });
const GET = { type: 'range', keys: singleKey('a'), limit: 0 } as const;

function item(value: string, modified: number, version: number): EtcdModelItem {
  return { key: 'a', value, created: 2, modified, version, lease: 0n };
}

function showing(...items: readonly EtcdModelItem[]): EtcdModelResponse {
  return { type: 'range', items, count: items.length };
}

class Run {
  nowMs = 0;
  readonly history = new EtcdHistoryChecker(() => this.nowMs);
  readonly answers = new EtcdResponseChecker(this.history);
  readonly server = { name: 's', mayReplaceState: false, highestRevision: 1 };
  #index = 0;

  /** An entry with this command. */
  execute(command: EtcdCommand): void {
    const index = ++this.#index;
    const commands = [encodeCustomMachineCommand('command', encodeEtcdCommand(command))];
    const request = { commands } as Partial<RequestToExecute> as RequestToExecute;
    const outcome = { digest: String(index), index, results: [DONE] } as Partial<RequestOutcome>;
    const entry = { index, hash: '', timestamp: 0, requests: [request], forgotten: [], sealed: [] };
    this.history.executed(NODE, entry, [outcome as RequestOutcome]);
  }

  put(value: string): void {
    this.execute(txn([put('a', value)]));
  }

  asks(isSerializable = false): ReturnType<EtcdResponseChecker['begin']> {
    return this.answers.begin({ who: 'p', at: this.server, step: GET, isSerializable });
  }
}

test('an answer shows the state that its header names', () => {
  const run = new Run();
  run.put('1');
  run.put('2');
  const { answered } = run.asks();
  answered(3, showing(item('2', 3, 2)));
  expect(() => answered(3, showing(item('1', 2, 1)))).toThrow('the header names revision 3');
  // It may come before any node has executed the entry.
  answered(4, showing(item('2', 3, 2)));
  expect(() => run.history.finished()).toThrow('saw revision 4, but the latest revision is 3');
  expect(() => run.put('3')).toThrow('the header names revision 4');
});

test('an answer is not older than any answer that a client received before the call', () => {
  const run = new Run();
  run.put('1');
  run.put('2');
  const early = run.asks();
  run.asks().answered(3, showing(item('2', 3, 2)));
  early.answered(2, showing(item('1', 2, 1)));
  expect(() => run.asks().answered(2, showing(item('1', 2, 1)))).toThrow(
    'but revision 3 was known before',
  );
  const other = { ...run.server, highestRevision: 2 };
  const old = run.answers.begin({ who: 'p', at: other, step: GET, isSerializable: true });
  old.answered(2, showing(item('1', 2, 1)));
});

test('a write is executed once, and never after its client was notified that it was not executed', () => {
  const run = new Run();
  run.put('1');
  expect(() => run.put('1')).toThrow('written at revision 2, and again at 3');
  const step = put('a', '4');
  const told = { type: 'put', previous: null } as const;
  run.answers.begin({ who: 'p', at: run.server, step }).failed({
    message: 'busy',
    mayHaveWritten: false,
  });
  expect(() => run.put('4')).toThrow('busy, but 4 was written at revision');
  const twice = run.answers.begin({ who: 'p', at: run.server, step });
  twice.answered(4, told);
  expect(() => twice.answered(4, told)).toThrow('another call already claimed that write');
});

test('a serializable read is not older than the last answer of its server', () => {
  const run = new Run();
  run.put('1');
  run.asks(true).answered(2, showing(item('1', 2, 1)));
  expect(() => run.asks(true).answered(1, showing())).toThrow('revision 2 was known before');
});

test('a write cannot claim a revision that was known before its call', () => {
  const run = new Run();
  run.put('1');
  run.asks().answered(2, showing(item('1', 2, 1)));
  const late = run.answers.begin({ who: 'p', at: run.server, step: put('a', '1') });
  expect(() => late.answered(2, { type: 'put', previous: null })).toThrow('names revision 2');
});

test('a known revision is neither a future one nor a compacted one', () => {
  const run = new Run();
  run.put('1');
  run.asks().answered(2, showing(item('1', 2, 1)));
  const at = run.answers.begin({ who: 'p', at: run.server, step: GET, revision: 2 });
  for (const message of ['a future revision', 'it has been compacted'])
    expect(() => at.failed({ message, mayHaveWritten: false })).toThrow(message);
});

test('C7: a client may learn of a compaction that is prepared, if it takes place', () => {
  const run = new Run();
  for (const value of ['1', '2']) run.put(value);
  const at = run.answers.begin({ who: 'p', at: run.server, step: GET, revision: 2 });
  const tell = () => at.failed({ message: 'it has been compacted', mayHaveWritten: false });
  expect(tell).toThrow('only compacted up to revision 0');
  const commands = [
    encodeCustomMachineCommand('command', encodeEtcdCommand({ type: 'compact', revision: 3 })),
  ];
  run.history.prepared('n1' as NodeId, { requests: [{ commands } as never] });
  tell();
  expect(() => run.history.finished()).toThrow('only compacted up to revision 0');
  run.history.model.compacted = 3;
  expect(() => run.history.finished()).not.toThrow();
});

test('a watch receives each event once and in order', () => {
  const run = new Run();
  for (const value of ['1', '2', '3']) run.put(value);
  const [first, second, third] = run.history.model.events.flat() as [
    EtcdModelItem,
    EtcdModelItem,
    EtcdModelItem,
  ];
  const watch = (): EtcdWatchChecker =>
    new EtcdWatchChecker({ who: 'w', at: run.server, keys: range('a', 'b'), from: 2 }, run.answers);
  const right = watch();
  right.received([first, second], 3);
  expect(() => right.received([second], 3)).toThrow('again');
  right.received([third], 4);
  right.received([], 4);
  expect(() => right.received([], 3)).toThrow('resume too early');
  expect(() => watch().received([first, third], 4)).toThrow('etcd watches');
  for (const events of [
    [first, second],
    [second, third],
    [first, second, third, third],
  ])
    expect(() => watch().received(events, 4)).toThrow('etcd watches');
  expect(() => watch().received([], 2)).toThrow('etcd watches');
  expect(() => watch().received([second, first], 3)).toThrow('etcd watches');
  expect(() => watch().ends(4)).toThrow('misses revision 2');
});

test('a lease ends when it expires, or when a client revokes it', () => {
  const run = new Run();
  run.execute({ type: 'grant', lease: 1n, ttl: 2 });
  run.execute({ type: 'grant', lease: 2n, ttl: 2 });
  run.nowMs = 1_999;
  const end = { type: 'end', lease: 1n, renewed: 1 } as const;
  expect(() => run.execute(end)).toThrow('the lease 1 of 2 s ends 1999 ms after');
  run.nowMs = 2_000;
  run.execute(end);
  run.execute({ type: 'renew', lease: 2n });
  run.history.revokes(2n);
  run.execute({ type: 'end', lease: 2n, renewed: null });
  expect(run.history.model.leases.size).toBe(0);
});

test('W25: a second holder is found, and so is a holder that loses its key before its lease', () => {
  const run = new Run();
  for (const lease of [1n, 2n]) {
    run.execute({ type: 'grant', lease, ttl: 60 });
    run.execute(txn([put(`l/${lease}`, '', lease)]));
  }
  const grantTo = (lease: bigint): EtcdLockChecker => {
    const locks = new EtcdLockChecker(run.history);
    locks.granted({ who: 'p', name: 'l', key: `l/${lease}`, lease, revision: 3 });
    return locks;
  };
  expect(() => grantTo(2n)).toThrow('the lock belongs to l/1');
  const locks = grantTo(1n);
  run.execute({ type: 'delete-some', keys: singleKey('l/1') });
  expect(() => locks.executed()).toThrow('p holds l/1 with a live lease');
  run.history.revokes(1n);
  run.execute({ type: 'end', lease: 1n, renewed: null });
  expect(() => locks.executed()).not.toThrow();
});

test('W25: the key of a program that has left the queue is reported until it goes', () => {
  const run = new Run();
  const locks = new EtcdLockChecker(run.history);
  run.execute({ type: 'grant', lease: 1n, ttl: 60 });
  locks.expectNoKey(1n, 'p has released it');
  run.execute(txn([put('l/1', '', 1n)]));
  expect(locks.leftovers).toEqual(['l/1 is left, although p has released it']);
  run.execute({ type: 'delete-some', keys: singleKey('l/1') });
  expect(locks.leftovers).toEqual([]);
});
