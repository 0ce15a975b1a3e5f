import { describe, expect } from 'vitest';
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import { evidenceId, evidenceIdFieldsOf } from '../../../src/consensus/model/evidence.ts';
import type { NodeToClientMessage } from '../../../src/consensus/model/message.ts';
import type { LocalNodeStatus } from '../../../src/replica/clients/status.ts';
import { WORK_COST_US } from '../../../src/replica/work.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import {
  decodeEvidenceAnswer,
  encodeEvidenceAnswer,
  encodeEvidenceQuery,
} from '../../../src/wire/evidence.ts';
import { makeEvidence } from '../../support/valid-evidence.ts';
import { chainOf, requestOf } from '../../../scripts/lib/fixtures/crypto.ts';
import {
  afterClientFrame,
  sendRead,
  sendReads,
  nonceOf,
  singleReply,
  readOf,
  requestFrame,
} from './client-frames.ts';
import { alice, bob, cluster, fourth, HostFixture, test } from '../harness.ts';

const MEGABYTE = new Uint8Array(limits.resultBytesMax);

/** Alice sends a number of reads with this answer. */
async function readMuch(rig: HostFixture, count: number, answer: object): Promise<void> {
  const { queryAnswer } = rig.machine;
  rig.machine.queryAnswer = { ...queryAnswer, ...answer };
  for (let i = 0; i < count; i++) await sendRead(utf8('scan'), rig, nonceOf(i));
  rig.machine.queryAnswer = queryAnswer;
}

async function lateRig(): Promise<HostFixture> {
  const rig = new HostFixture();
  await rig.makeLate();
  return rig;
}

async function executeMuch(rig: HostFixture): Promise<void> {
  rig.machine.work = limits.operationsPerRequestMax;
  await rig.wants({ type: 'apply', entries: chainOf(cluster, 20) });
}

describe('C5: reads', () => {
  test("a local read gets the state machine's answer, with its index and the highest prepared one", async ({
    rig,
  }) => {
    rig.machine.queryAnswer = { applied: 12, result: utf8('value'), work: 1 };
    const read = readOf(utf8('get'));
    await afterClientFrame(encodeClientMessage(read), rig);
    expect(singleReply(rig)).toMatchObject({
      kind: 'read-reply',
      signed: {
        statement: {
          nonce: read.statement.nonce,
          queryDigest: read.statement.queryDigest,
          applied: 12,
          prepared: 6,
        },
      },
      result: utf8('value'),
    });
  });

  test('G6: a node that has lost the proof of the next epoch reveals nothing of its state, which belongs to that epoch', async ({
    rig,
  }) => {
    rig.core.isPastEpoch = true;
    await sendRead(utf8('get'), rig);
    expect(singleReply(rig)).toMatchObject({ kind: 'refusal', body: { code: 'stopping' } });
    rig.links.toClients.length = 0;
    await sendRead(Uint8Array.of(0xff), rig);
    expect(singleReply(rig)).toMatchObject({ kind: 'read-reply' });
  });

  test('the status is JSON', async () => {
    const rig = await sendRead(Uint8Array.of(0xff));
    const { result } = singleReply(rig) as Extract<NodeToClientMessage, { kind: 'read-reply' }>;
    expect(JSON.parse(fromUtf8(result)!)).toMatchObject({
      state: 'running',
      core: { id: 'n00', role: 'follower', epoch: 0, term: 1, leader: 'n01', evidence: [] },
      applied: { index: 1 },
      stateDigest: 'd'.repeat(64),
      links: [{ peer: 'n01', connected: true, lastHeardAgoMs: 100 }],
      counters: { reads: 1 },
    });
  });

  test('V1: the status names evidence, and the node serves it by its id', async ({ rig }) => {
    const body = makeEvidence(fourth, cluster.signer(fourth));
    const { context, clusterId } = cluster;
    const id = evidenceId(clusterId, evidenceIdFieldsOf(body), context.digest);
    rig.core.evidence = [body];
    const answer = async (query: Uint8Array): Promise<Uint8Array> => {
      rig.links.toClients.length = 0;
      await sendRead(query, rig);
      return (singleReply(rig) as Extract<NodeToClientMessage, { kind: 'read-reply' }>).result;
    };
    const { core } = JSON.parse(fromUtf8(await answer(Uint8Array.of(0xff)))!) as LocalNodeStatus;
    expect(core.evidence).toEqual([
      { id, culprit: fourth, epoch: 0, term: 7, kind: 'append-entries', index: 412 },
    ]);
    const query = encodeEvidenceQuery(id);
    expect(decodeEvidenceAnswer(await answer(query))).toEqual({ ok: true, value: body });
    const none = { ok: true, value: null };
    expect(decodeEvidenceAnswer(await answer(query.map((byte, at) => byte ^ at)))).toEqual(none);
    expect(decodeEvidenceAnswer(await answer(query.subarray(0, 9)))).toEqual(none);
  });

  test('L2: a client that endlessly asks for evidence gets only the budget of one turn of the event loop', async ({
    rig,
  }) => {
    const body = makeEvidence(fourth, cluster.signer(fourth), { above: 1_000 });
    const { context, clusterId } = cluster;
    const query = encodeEvidenceQuery(
      evidenceId(clusterId, evidenceIdFieldsOf(body), context.digest),
    );
    rig.core.evidence = [body];
    const count = 50;
    sendReads(rig, count, query);
    const bytes = encodeEvidenceAnswer(body).length;
    const eachUs =
      WORK_COST_US.signature + WORK_COST_US.statusReport + bytes * WORK_COST_US.byteAnswered;
    expect(Math.max(...(await rig.turns(() => rig.links.toClients.length)))).toBeLessThanOrEqual(
      Math.ceil(limits.turnUs / eachUs),
    );
    expect(rig.links.toClients).toHaveLength(count);
  });

  test.each([
    ['an answer of a megabyte', (rig: HostFixture) => readMuch(rig, 6, { result: MEGABYTE })],
    ['results of ordered requests', (rig: HostFixture) => executeMuch(rig)],
    [
      'rows that a small answer took',
      (rig: HostFixture) => readMuch(rig, 3, { work: limits.scanLimitMax }),
    ],
    [
      'bytes that are no frame yet',
      (rig: HostFixture) => void rig.host.charge('client', alice.id, 100_000),
    ],
  ])(
    'L2: a client that used much time of an overloaded node is served after others: %s',
    async (_, takeMuch) => {
      const rig = await lateRig();
      const answered = (): number => rig.links.toClients.length;
      const read = (from: typeof alice): Promise<unknown> =>
        sendRead(utf8('get'), rig, undefined, from);
      await read(bob);
      await takeMuch(rig);
      rig.clock.advance(10);
      await rig.poke();
      const before = answered();
      await read(bob);
      expect(answered()).toBe(before + 1);
      expect(rig.host.charge('client', alice.id, 0)).toBeGreaterThan(0);
      expect(rig.host.charge('client', bob.id, 0)).toBe(0);
      expect(rig.lines.filter(({ code }) => code === 'client-waits')).toHaveLength(1);
      await read(alice);
      await afterClientFrame(
        requestFrame(requestOf(cluster, { first: 900n, acknowledged: 899n })),
        rig,
      );
      expect(answered()).toBe(before + 1);
      expect(rig.core.types).not.toContain('requested');
      expect(rig.host.status().queues.clientFrames).toBe(2);
      // No read is lost, and each is served eventually.
      rig.clock.advance(10_000);
      await rig.poke();
      expect(answered()).toBe(before + 2);
      expect(rig.core.types).toContain('requested');
    },
  );

  test('L2: a request that a leader orders again is not charged to its client', async () => {
    const rig = await lateRig();
    await sendRead(utf8('get'), rig, undefined, bob);
    rig.machine.executedIn = 1;
    await executeMuch(rig);
    rig.clock.advance(10);
    await rig.poke();
    expect(rig.host.charge('client', alice.id, 0)).toBe(0);
  });

  test('L2: few reads run at once, so that the node can write the log meanwhile, and clients take turns', async ({
    rig,
  }) => {
    const begun: (() => void)[] = [];
    const order: string[] = [];
    rig.machine.query = async (_, asker) => {
      order.push(asker.id);
      await new Promise<void>((resolve) => begun.push(resolve));
      return rig.machine.queryAnswer;
    };
    sendReads(rig, 10, utf8('scan'));
    await sendRead(utf8('scan'), rig, undefined, bob);
    expect(begun).toHaveLength(limits.readsAtOnceMax);
    for (let done = 0; done < begun.length; done++) {
      begun[done]!();
      await rig.run();
      expect(begun.length - done - 1).toBeLessThanOrEqual(limits.readsAtOnceMax);
    }
    expect(order).toHaveLength(11);
    expect(order.indexOf(bob.id)).toBeLessThanOrEqual(limits.readsAtOnceMax + 1);
  });

  test('a client may have a limited number of reads at once', async ({ rig }) => {
    let answer = (): void => undefined;
    const gate = new Promise<void>((resolve) => (answer = resolve));
    rig.machine.query = async () => {
      await gate;
      return rig.machine.queryAnswer;
    };
    // One of the reads that run at once is bob's.
    const count = limits.readsPerClientMax + limits.readsAtOnceMax;
    sendReads(rig, count, utf8('get'));
    await sendRead(utf8('get'), rig, undefined, bob);
    expect(singleReply(rig)).toMatchObject({ body: { code: 'overloaded' } });
    answer();
    await rig.run();
    expect(rig.links.toClients).toHaveLength(count + 1);
    expect(rig.links.toClients.filter(({ to }) => to === bob.id)).toHaveLength(1);
  });

  test('a failure of the state machine stops the node', async ({ rig }) => {
    rig.machine.query = () => Promise.reject(new Error('damaged'));
    await sendRead(utf8('get'), rig);
    expect(rig.ended).toBe('machine-failed');
  });
});
