/**
 * Tests that the durability checker can fail. Of four voters, one is a traitor, so two honest ones must hold an entry.
 */
import { expect, test } from 'vitest';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Epoch } from '../../../src/consensus/model/ids.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from '../../consensus/tangaroa/scripted-peers.ts';
import { DurabilityChecker } from '../../../scripts/sim/simulator/checkers/durability.ts';

const p = new ScriptedPeers(2);
const [first, second] = p.chain(1, 2) as [Entry, Entry];
const entry = (one: Entry) => ({ type: 'entry', entry: one }) as const;
const drop = (one: Entry) => ({ type: 'drop', position: positionOf(one) }) as const;

class Rig extends DurabilityChecker {
  /** These voters hold both entries. */
  constructor(...holders: readonly number[]) {
    super({ voters: [1, 2, 3, 4].map(idOf), quorum: 3, traitors: 1 });
    for (const number of holders) this.writes(number, entry(first), entry(second));
  }

  writes(number: number, ...records: Parameters<DurabilityChecker['stored']>[1]): this {
    this.storing(idOf(number), records);
    this.stored(idOf(number), records);
    return this;
  }

  commits(number: number): this {
    this.committed(idOf(number), [first, second]);
    return this;
  }

  starts(number: number, ...recent: readonly Entry[]): this {
    const { genesis } = p;
    this.started(idOf(number), { genesis, recent, tail: [] } as unknown as RecoveredState);
    return this;
  }
}

test('a commit needs as many honest holders as every quorum has', () => {
  new Rig(1, 2).commits(1);
  expect(() => new Rig(1).commits(1)).toThrow(/durable on 1 honest voters alone: n1/u);
  expect(() => new Rig(2, 3).commits(1)).toThrow(/not durable there/u);
  const rig = new Rig(1);
  rig.storing(idOf(2), [entry(first)]);
  expect(() => rig.commits(1), 'on its way to the disk').toThrow(/alone/u);
});

test('they must keep the entry, in the order in which records drop and store it', () => {
  const rig = (): Rig => new Rig(1, 2, 3).commits(1);
  rig().writes(2, drop(second)).writes(2, entry(second)).writes(3, drop(second));
  rig().writes(2, drop(second), entry(second)).writes(3, drop(second));
  expect(() => rig().writes(2, drop(second)).writes(3, drop(second))).toThrow(/n3 drops entry 3/u);
});

test('they must still have the entry after a restart', () => {
  const rig = (): Rig => new Rig(1, 2).commits(1);
  rig().starts(2, first, second).starts(3);
  expect(() => rig().starts(2, first)).toThrow(/n2 comes back without entry 3/u);
  // Below the headers that the node remembers, its snapshot proves the entry.
  rig().starts(2, second);
});

test('G8: a node may leave when the present voters hold the committed entries, whichever nodes held them before', () => {
  const next = { ...second, header: { ...second.header, epoch: 1 as Epoch } };
  const leaves = (...holders: readonly number[]): void => {
    const checker = new DurabilityChecker((epoch) => {
      const voters = (epoch === 0 ? [1, 2] : [3, 4]).map(idOf);
      return { voters, quorum: voters.length, traitors: 0 };
    });
    for (const number of holders) checker.stored(idOf(number), [entry(first), entry(next)]);
    checker.committed(idOf(1), [first]);
    if (holders.includes(3)) checker.committed(idOf(3), [next]);
    // A disk that fails in time counts as one of the tolerated faults.
    for (const number of [2, 4]) checker.diskReplaced(idOf(number));
    checker.left(idOf(1), 1 as Epoch);
  };
  leaves(1, 2, 3, 4);
  expect(() => leaves(1, 2)).toThrow(/n1 leaves behind entry 2 .* alone: n4/u);
});
