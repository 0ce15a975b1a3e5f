/** C5, L7: how a voter answers a poll. The scripted core has prepared entry 6. */
import { describe, expect } from 'vitest';
import { chainOf } from '../../../scripts/lib/fixtures/crypto.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import { encodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import { encodeMinIndexQuery } from '../../../src/wire/min-index-query.ts';
import { alice, bob, cluster, type HostFixture, test } from '../harness.ts';
import { afterClientFrame, nonceOf, readOf, sendRead } from './client-frames.ts';

const POLL = encodeBuiltInQuery({ type: 'all', queries: [utf8('get')] });
const entries = chainOf(cluster, 6);

const answers = (rig: HostFixture) =>
  rig.links.toClients.flatMap(({ message }) =>
    message.kind === 'read-reply' ? [message.signed.statement] : [],
  );

const apply = (rig: HostFixture, from: number, to: number): Promise<void> =>
  rig.wants({ type: 'apply', entries: entries.slice(from - 2, to - 1) });

function prepare(rig: HostFixture, index: number): void {
  const status = rig.core.basicStatus();
  rig.core.basicStatus = () => ({ ...status, prepared: index as LogIndex });
}

describe('C5: a voter answers a poll', () => {
  test('once it has applied what it had prepared on arrival, and names that index', async ({
    rig,
  }) => {
    await sendRead(POLL, rig);
    prepare(rig, 7);
    await apply(rig, 2, 5);
    expect(answers(rig)).toEqual([]);
    await apply(rig, 6, 6);
    expect(answers(rig)).toMatchObject([{ prepared: 6 }]);
  });

  test('at once if nothing is prepared but unapplied', async ({ rig }) => {
    await apply(rig, 2, 6);
    await sendRead(POLL, rig);
    expect(answers(rig)).toHaveLength(1);
  });

  test('after a time limit, and then at once until it has caught up', async ({ rig }) => {
    await sendRead(POLL, rig);
    rig.clock.advance(2 * limits.pollWaitMs);
    await rig.run();
    expect(answers(rig)).toHaveLength(1);
    await sendRead(POLL, rig, nonceOf(1));
    expect(answers(rig)).toHaveLength(2);
    await apply(rig, 2, 6);
    prepare(rig, 7);
    await sendRead(POLL, rig, nonceOf(2));
    expect(answers(rig)).toHaveLength(2);
  });

  test('but a local read at once', async ({ rig }) => {
    await sendRead(utf8('get'), rig);
    expect(answers(rig)).toHaveLength(1);
  });
});

describe('L7: a read with a wrong signature', () => {
  const keyOf = ({ secretKey }: typeof alice) => cluster.ed25519.publicKey(secretKey);
  const AWAITED_POLL = encodeMinIndexQuery({ since: 1, query: POLL });

  test.for([
    ['is served if it is a poll, and its key has signed the channel', POLL, keyOf(alice), true],
    ['is served if it is such a poll that waits', AWAITED_POLL, keyOf(alice), true],
    ['closes a link without a signed channel', POLL, null, false],
    ['closes a link whose channel another key has signed', POLL, keyOf(bob), false],
    ['closes the link if it is no poll', utf8('get'), keyOf(alice), false],
  ] as const)('%s', async ([, query, boundKey, isServed], { rig }) => {
    Object.assign(rig.links, { boundKeyOf: () => boundKey });
    await apply(rig, 2, 6);
    const read = readOf(query);
    read.signature[3]! ^= 1;
    await afterClientFrame(encodeClientMessage(read), rig);
    expect(answers(rig)).toHaveLength(isServed ? 1 : 0);
    expect(rig.links.closed).toHaveLength(isServed ? 0 : 1);
  });
});
