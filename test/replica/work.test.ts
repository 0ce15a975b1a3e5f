/**
 * L2: tests how much a peer can make a node check in one turn of the event loop, and in a second.
 *
 * @module-tag long
 */
import { describe, expect } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { batchOf, certificateOf, entryOn } from '../../scripts/lib/fixtures/crypto.ts';
import {
  cluster,
  fourth,
  frameOf,
  response,
  second,
  someMessage,
  third,
  type HostFixture,
} from './harness.ts';
import { appendOf, forwardOf, requests, TERM, test } from './counting-host.ts';

/** Runs one turn of the event loop. */
function turn(rig: HostFixture): void {
  const deferred = rig.clock.deferred;
  rig.clock.deferred = [];
  for (const callback of deferred) callback();
}

const FULL = limits.unprovenSignaturesMax;

describe('L2: in one turn of the event loop', () => {
  test('messages with many signatures are spread over many turns', async ({
    counting: { library, rig },
  }) => {
    for (let i = 0; i < 9; i++) rig.receiveFrom(second, forwardOf(second, 500));
    for (let wanted = 1; rig.clock.deferred.length > 0; wanted++) {
      const before = library.checked;
      rig.receiveFrom(third, someMessage(wanted, third));
      turn(rig);
      expect(library.checked - before).toBeLessThan(limits.turnUs / WORK_COST_US.signature + 502);
      if (wanted > 8) break;
    }
    const kinds = rig.core.inputs.flatMap((input) =>
      input.type === 'received' ? [input.message.kind] : [],
    );
    expect(kinds.filter((kind) => kind === 'forward')).toHaveLength(9);
    // No peer waited for more than one of them.
    expect(kinds.slice(0, 8).filter((kind) => kind === 'suspect')).toHaveLength(4);
  });
});

describe('the node refuses messages that are larger than any honest node sends', () => {
  const reasonOf = (message: PeerMessage): string => {
    const decoded = decodePeerMessage(frameOf(message), cluster.context);
    return decoded.ok ? 'ok' : decoded.reason;
  };

  test('AppendEntries with more signatures than one entry may carry', () => {
    const half = entryOn(TERM, batchOf(...requests(FULL / 2)));
    const other = entryOn(half, batchOf(...requests(FULL / 2)));
    expect(reasonOf(appendOf(second, [half, other]))).toBe('ok');
    const more = entryOn(other, batchOf(...requests(1)));
    expect(reasonOf(appendOf(second, [half, other, more]))).toMatch(/more than 4096 signatures/u);
  });

  test('an answer with more signatures that its certificate does not prove, or with more in total', () => {
    const big = (parent: Entry): Entry => entryOn(parent, batchOf(...requests(FULL)));
    const first = big(TERM);
    const next = big(first);
    const answer = (entries: readonly Entry[], certified: Entry | null): PeerMessage => {
      const commit = certified === null ? null : certificateOf(cluster, 'commit', [certified]);
      const body = { entries, headers: [], leader: null, commit };
      return cluster.signer(second).signBody({ kind: 'entries', body });
    };
    expect(reasonOf(answer([first, next], next))).toBe('ok');
    expect(reasonOf(answer([first, next], first))).toBe('ok');
    expect(reasonOf(answer([first, next], null))).toMatch(/uncertified entries/u);
    // A certificate for another chain proves nothing here, however high its index is.
    const elsewhere = entryOn(first, batchOf(...requests(1)));
    expect(reasonOf(answer([first, next], elsewhere))).toMatch(/uncertified entries/u);
    expect(reasonOf(answer([first, next, big(next)], big(next)))).toMatch(/more than 8192/u);
  });
});

describe('L2: in a second', () => {
  test('only a peer that causes useless checks has to wait', async ({
    counting: { library, rig },
  }) => {
    const eachUs = WORK_COST_US.frame + WORK_COST_US.signature + WORK_COST_US.signatureRead;
    const [most, inASecond] = [
      limits.peerWasteUsMax / eachUs,
      limits.peerWasteUsPerSecond / eachUs,
    ];
    const inATurn = limits.turnUs / eachUs;
    const flood = Math.ceil(most + inATurn + 2 * inASecond);
    for (let i = 1; i <= flood; i++) rig.receiveFrom(second, someMessage(i, second));
    await rig.run();
    const atOnce = library.checked;
    expect(atOnce).toBeGreaterThan(0.9 * most);
    expect(atOnce).toBeLessThan(most + inATurn);
    // Waiting uses no turn of the event loop.
    expect(rig.clock.deferred).toEqual([]);
    expect(rig.host.status().queues.peerFrames).toBe(flood - atOnce);
    rig.receiveFrom(fourth, someMessage(1, fourth));
    rig.host.peerConnected(second);
    await rig.run();
    expect(library.checked).toBe(atOnce + 1);
    for (let quarter = 0; quarter < 4; quarter++) {
      rig.clock.advance(250);
      await rig.run();
    }
    const later = library.checked - atOnce - 1;
    expect(later).toBeGreaterThan(0.5 * inASecond);
    expect(later).toBeLessThan(inASecond + inATurn);
  });

  test('Responses are free while the log grows, however fast it does', async ({
    counting: { library, rig },
  }) => {
    // No time passes. The node reads two Responses for each voter and entry at once, far more than a peer's rate limit
    // allows.
    const entries = Math.ceil(limits.peerWasteUsMax / WORK_COST_US.signature);
    for (let index = 1; index <= entries; index++) {
      rig.core.certifiedIndex = index as LogIndex;
      for (const position of [2 * index, 2 * index + 1])
        rig.receiveFrom(second, response(second, position));
      if (index % 64 === 0) await rig.run();
    }
    await rig.run();
    expect(library.checked).toBe(2 * entries);
    expect(rig.host.status().queues.peerFrames).toBe(0);
  });

  test('new entries and requests are not charged, because all nodes wait for them', async ({
    counting: { rig },
  }) => {
    const count = Math.ceil(limits.peerWasteUsMax / WORK_COST_US.signature / 500) + 2;
    const frame = frameOf(forwardOf(second, 500));
    for (let i = 0; i < count; i++) rig.host.peerFrame(second, frame);
    await rig.run();
    expect(rig.core.types).toEqual(Array(count).fill('received'));
  });

  test('a Forward has at most as many requests as an honest one, so that a short turn can read it', async ({
    rig,
  }) => {
    const most = limits.requestsPerBatchTarget;
    for (const count of [most, most + 1]) rig.receiveFrom(second, forwardOf(second, count));
    await rig.run();
    expect(rig.core.types).toEqual(['received']);
    expect(rig.links.closed).toEqual([expect.stringContaining(`${most + 1} requests`)]);
  });

  test('unwanted messages are charged for the time that reading them takes', async ({ rig }) => {
    rig.core.wanted = () => false;
    const frame = frameOf(forwardOf(second, 500));
    for (let i = 0; i < 60; i++) rig.host.peerFrame(second, frame);
    await rig.run();
    const { unwanted } = rig.host.status().counters;
    const readUs =
      501 * WORK_COST_US.signatureRead + WORK_COST_US.frame + frame.length * WORK_COST_US.byteRead;
    expect(unwanted).toBe(Math.ceil(limits.peerWasteUsMax / readUs));
  });
});
