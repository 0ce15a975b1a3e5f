/** Plain Raft: tests reads that wait for a read index. */
import { expect } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import { readErrorCode } from '../../../src/machine/error-result.ts';
import { encodeReadIndexQuery } from '../../../src/wire/read-query.ts';
import { chainOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { cluster, type HostFixture, test } from '../harness.ts';
import { nonceOf, sendRead, sendReads } from './client-frames.ts';

const QUERY = encodeReadIndexQuery(utf8('get'));

const requests = (rig: HostFixture): number =>
  rig.core.inputs.filter(({ type }) => type === 'read-index').length;

/** For each answer, `failed` or the index at which the node has read. */
const answers = (rig: HostFixture): readonly (number | 'failed')[] =>
  rig.links.toClients.flatMap(({ message }) => {
    if (message.kind !== 'read-reply') return [];
    return readErrorCode(message.result) === 'busy' ? 'failed' : message.signed.statement.applied;
  });

const obtain = (rig: HostFixture, index: number | null): Promise<unknown> =>
  rig.wants({ type: 'read-index', index: index as LogIndex | null });

test('a read waits for its index, and until the node has applied it', async ({ rig }) => {
  await sendRead(QUERY, rig);
  await obtain(rig, 2);
  rig.clock.advance(2 * limits.awaitedReadMs);
  await rig.run();
  expect(answers(rig)).toEqual([]);
  await rig.wants({ type: 'apply', entries: chainOf(cluster, 1) });
  expect(answers(rig)).toEqual([rig.machine.queryAnswer.applied]);
});

test('reads share a request, but never one that began before they arrived', async ({ rig }) => {
  sendReads(rig, 2, QUERY);
  await rig.run();
  for (const later of [2, 3, 4]) await sendRead(QUERY, rig, nonceOf(later));
  expect(requests(rig)).toBe(1);
  await obtain(rig, 1);
  expect([answers(rig), requests(rig)]).toEqual([[1, 1], 2]);
  await obtain(rig, null);
  expect([answers(rig), requests(rig)]).toEqual([[1, 1, 'failed', 'failed', 'failed'], 2]);
});

test('reads fail at once beyond the limit of a client, and when the node stops', async ({
  rig,
}) => {
  await sendRead(QUERY, rig);
  sendReads(rig, limits.readsPerClientMax + 1, QUERY);
  await rig.run();
  expect(answers(rig)).toEqual(['failed']);
  sendReads(rig, 1, QUERY);
  void rig.host.stop();
  await rig.run();
  expect(answers(rig)).toEqual(
    Array.from({ length: limits.readsPerClientMax + 3 }, () => 'failed'),
  );
});
