import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { ClientFairScheduler } from '../../../src/replica/clients/client-scheduler.ts';

const clients = Array.from({ length: 10 }, (_, at) => `client${at}` as unknown as ClientId);
const [alice, bob] = clients as [ClientId, ClientId];
const LATE = 10 * limits.turnLateMs;

/** A node with a turn of the event loop every 10 ms, each late by a given time. */
class Node {
  readonly scheduler = new ClientFairScheduler();
  nowMs = 0;
  readonly #lateMs: number;

  constructor(lateMs: number) {
    this.#lateMs = lateMs;
    this.pass(1_000);
  }

  pass(ms: number, inEachTurn: () => void = () => undefined): this {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs;) {
      this.nowMs += 10;
      this.scheduler.beginTurn(this.#lateMs, this.nowMs);
      inEachTurn();
    }
    return this;
  }

  /** Does as much work for a client as its quota allows, in small steps. Returns the microseconds. */
  serve(client: ClientId, pieceUs: number): number {
    let us = 0;
    for (; us < 100_000 && this.scheduler.waitMs(client) === 0; us += pieceUs)
      this.scheduler.charge(client, pieceUs, this.nowMs);
    return us;
  }
}

describe("L2: the share of a node's time that each client gets", () => {
  test('no client waits if the node has time', () => {
    const node = new Node(0);
    let us = 0;
    node.pass(1_000, () => {
      node.scheduler.charge(bob, 1, node.nowMs);
      us += node.serve(alice, 1_000);
    });
    expect(us).toBe(100 * 100_000);
  });

  test('the only active client of an overloaded node does not wait', () => {
    const node = new Node(LATE);
    node.scheduler.charge(bob, 1, node.nowMs);
    let us = 0;
    node.pass(500).pass(1_000, () => (us += node.serve(alice, 1_000)));
    expect(us).toBe(100 * 100_000);
  });

  test.each([100, 10_000, 90_000])(
    'a client that always wants more gets little more than the others, in steps of %i µs',
    (pieceUs) => {
      const node = new Node(LATE);
      const [each, seconds] = [1_000, 30];
      let us = 0;
      let othersWaitMs = 0;
      node.pass(1_000 * seconds, () => {
        for (const other of clients.slice(1)) {
          node.scheduler.charge(other, each, node.nowMs);
          othersWaitMs += node.scheduler.waitMs(other);
        }
        us += node.serve(alice, pieceUs);
      });
      expect(othersWaitMs).toBe(0);
      const othersUs = 100 * seconds * each;
      expect(us / othersUs).toBeGreaterThan(1.1);
      expect((us - pieceUs) / othersUs).toBeLessThan(1.4);
    },
  );

  test('a client with expensive requests has one in flight, not all that it sent', () => {
    const node = new Node(LATE);
    const dearUs = 30_000;
    const others = (): void => {
      for (const other of clients.slice(1)) node.scheduler.charge(other, 1_000, node.nowMs);
    };
    const begin = (): number => {
      let begun = 0;
      for (; begun < 20 && node.scheduler.waitMs(alice) === 0; begun++)
        node.scheduler.ordered(alice, node.nowMs);
      return begun;
    };
    node.scheduler.executed(alice, dearUs, node.nowMs);
    node.pass(1_000, others);
    expect(begin()).toBe(1);
    node.pass(1_000, others);
    // The execution of a request is not charged twice, but a request that another node accepted is charged now.
    node.scheduler.executed(alice, dearUs, node.nowMs);
    expect(node.scheduler.waitMs(alice)).toBe(0);
    node.scheduler.executed(alice, dearUs, node.nowMs);
    expect(node.scheduler.waitMs(alice)).toBeGreaterThan(0);
  });

  test('some client is always served, and no client starves', async () => {
    const step = fc.record({
      client: fc.nat(5),
      us: fc.nat(1_000_000),
      turns: fc.nat(30),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const node = new Node(LATE);
        const some = clients.slice(0, 6);
        for (const { client, us, turns } of steps) {
          node.scheduler.charge(clients[client]!, us, node.nowMs);
          node.pass(10 * (1 + turns));
          expect(some.some((each) => node.scheduler.waitMs(each) === 0)).toBe(true);
        }
        node.pass(11_000);
        expect(some.every((each) => node.scheduler.waitMs(each) === 0)).toBe(true);
      }),
    );
  });

  test("a turn of the event loop has a limited budget for clients' work", () => {
    const node = new Node(0);
    node.scheduler.charge(alice, limits.turnUs - 1, node.nowMs);
    expect(node.scheduler.isTurnOver).toBe(false);
    node.scheduler.charge(bob, 1, node.nowMs);
    expect(node.scheduler.isTurnOver).toBe(true);
    node.pass(10);
    expect(node.scheduler.isTurnOver).toBe(false);
  });
});
