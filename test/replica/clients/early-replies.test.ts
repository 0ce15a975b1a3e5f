/** C7: tests replies to requests that this voter has only prepared. */
import { describe, expect, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { Term } from '../../../src/consensus/model/ids.ts';
import { mapClientsToOwnerNodes } from '../../../src/replica/clients/reply-mode-registry.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import {
  EARLY_REPLIES_QUERY,
  decodeEarlyReply,
  nonceOfSession,
  encodeReplyModeQuery,
  type EarlyReply,
} from '../../../src/wire/early-reply.ts';
import {
  batchOf,
  chainOf,
  entryOn,
  requestOf,
  termEntryOn,
} from '../../../scripts/lib/fixtures/crypto.ts';
import { afterClientFrame, sendRead } from './client-frames.ts';
import { alice, cluster, HostFixture, test as withRig } from '../harness.ts';

const SESSION = '0123456789abcdef';
const TERM = 1 as Term;

/** The first entry of the term, and one with a request of a process. */
function entries(session: string | undefined = SESSION): readonly [Entry, Entry] {
  const first = termEntryOn(cluster, cluster.genesis, TERM);
  return [first, entryOn(first, batchOf(requestOf(cluster, { session })))];
}

async function wanting(rig: HostFixture, query = EARLY_REPLIES_QUERY): Promise<HostFixture> {
  await sendRead(query, rig, nonceOfSession(SESSION));
  rig.links.toClients.length = 0;
  return rig;
}

const test = withRig.extend<{ readonly asker: HostFixture }>({
  asker: async ({ rig }, use) => use(await wanting(rig)),
});

async function prepare(rig: HostFixture, some: readonly Entry[], term = TERM): Promise<void> {
  await rig.wants({ type: 'prepared', term, entries: some });
}

async function commit(rig: HostFixture, some: readonly Entry[]): Promise<void> {
  await rig.wants({ type: 'apply', entries: some });
}

/** The replies that clients got: early replies, or the indexes in ordinary ones. */
function told(rig: HostFixture): readonly (EarlyReply | number)[] {
  return rig.links.toClients.map(({ message }) => {
    if (message.kind === 'client-reply') return message.signed.statement.index;
    if (message.kind !== 'read-reply') throw new Error(message.kind);
    expect(cluster.makeVerifier().reply(message).type).toBe('verified');
    const reply = decodeEarlyReply(message.result);
    if (!reply.ok) throw new Error(reply.reason);
    return reply.value;
  });
}

describe('C7: a client that asks for early replies', () => {
  test('A7: gets an ordinary reply if the speculative execution gives up', async ({
    asker: rig,
  }) => {
    const [first, second] = entries();
    await commit(rig, [first]);
    const execute = vi.spyOn(rig.machine, 'execute').mockResolvedValueOnce(null);
    await prepare(rig, [second]);
    expect(execute).toHaveBeenCalledOnce();
    expect(told(rig)).toEqual([]);
    await commit(rig, [second]);
    expect(told(rig)).toEqual([3]);
  });

  test('C7: gets one with the term when its request is prepared, and no other when the entry commits', async ({
    asker: rig,
  }) => {
    const [first, second] = entries();
    await prepare(rig, [first, second]);
    const early = {
      term: TERM,
      index: 3,
      requestDigest: requestOf(cluster, { session: SESSION }).digest,
      results: rig.machine.results,
    };
    expect(told(rig)).toEqual([early]);
    expect(rig.machine.applied.index).toBe(1);
    expect(rig.core.types).not.toContain('applied');
    await commit(rig, [first, second]);
    expect(told(rig)).toEqual([early]);
    expect(rig.machine.applied.index).toBe(3);
  });

  test('C7: gets another reply if a later term commits the request, because replies of different terms do not count together', async ({
    asker: rig,
  }) => {
    const both = entries();
    await prepare(rig, both, 2 as Term);
    await commit(rig, both);
    expect(told(rig)).toMatchObject([{ term: 2 }, 3]);
  });

  test('C7: gets another reply if it asks again before the commit', async ({ asker: rig }) => {
    const both = entries();
    await prepare(rig, both);
    const request = requestOf(cluster, { session: SESSION });
    await afterClientFrame(encodeClientMessage({ kind: 'client-request', request }), rig);
    await commit(rig, both);
    expect(told(rig)).toMatchObject([{ term: TERM }, 3]);
  });

  test('C7: gets the ordinary reply if the entry was committed first', async ({ asker: rig }) => {
    await commit(rig, entries());
    await prepare(rig, entries());
    expect(told(rig)).toEqual([3]);
  });

  test.each([
    ['that did not ask', new HostFixture()],
    [
      'that wants them no more',
      wanting(new HostFixture()).then((rig) => wanting(rig, encodeReplyModeQuery('usual'))),
    ],
    [
      'whose last connection has ended',
      wanting(new HostFixture()).then((rig) => {
        rig.host.clientDisconnected(cluster.clients[0]!.id);
        return rig;
      }),
    ],
  ])('C7: the node executes nothing before the commit for a client %s', async (_, given) => {
    const rig = await given;
    await prepare(rig, entries());
    expect(rig.machine.ahead).toEqual([]);
    await commit(rig, entries());
    expect(told(rig)).toEqual([3]);
  });

  test('C7: gets no early replies for requests of other programs with its key', async ({
    asker: rig,
  }) => {
    const both = entries('fedcba9876543210');
    await prepare(rig, both);
    expect(told(rig)).toEqual([]);
    await commit(rig, both);
    expect(told(rig)).toEqual([3]);
  });
});

test('C7: if another entry replaces a prepared one, the node executes it when it commits', async ({
  asker: rig,
}) => {
  const [first, second] = entries();
  await prepare(rig, [first, second]);
  const other = entryOn(first, batchOf(requestOf(cluster, { session: SESSION, first: 7n })));
  await commit(rig, [first, other]);
  expect(rig.machine.entries.map(({ hash }) => hash)).toEqual([first.hash, other.hash]);
  expect(told(rig)).toMatchObject([{ index: 3 }, 3]);
});

test('C7: a request that commits in another entry at the same index gets its reply', async ({
  asker: rig,
}) => {
  const [first, second] = entries();
  await prepare(rig, [first, second]);
  const request = requestOf(cluster, { session: SESSION });
  const other = entryOn(first, batchOf(requestOf(cluster, { first: 7n }), request));
  await commit(rig, [first, other]);
  expect(told(rig)).toMatchObject([{ index: 3 }, 3, 3]);
});

test('C7: the node executes only a few entries before their commit, and none that changes the configuration', async ({
  asker: rig,
}) => {
  const many = chainOf(cluster, 2 * limits.executedAheadMax);
  await prepare(rig, many);
  expect(rig.machine.ahead).toHaveLength(limits.executedAheadMax);
  await commit(rig, many.slice(0, 3));
  expect(rig.machine.ahead).toHaveLength(limits.executedAheadMax);

  const next = await wanting(new HostFixture());
  await prepare(next, [{ ...many[0]!, content: cluster.genesis.content }, ...many.slice(1)]);
  expect(next.machine.ahead).toEqual([]);
});

describe('N3: the voters that wait for the commit of an entry', () => {
  const { configuration } = cluster;
  const [first, second] = entries();

  test('are none if all requests of the entry were answered early', async ({
    asker: { replyModes },
  }) => {
    expect(replyModes.awaitedBy([second], mapClientsToOwnerNodes(configuration))).toEqual(
      new Set(),
    );
  });

  test('are all for the first entry of a term, and for programs that get ordinary replies', async ({
    asker: { replyModes },
  }) => {
    const [, other] = entries('fedcba9876543210');
    expect(replyModes.awaitedBy([first, second], new Map())).toBe('all');
    expect(replyModes.awaitedBy([other], new Map())).toBe('all');
  });

  test('include the node whose client wrote the entry, for its etcd clients (W10)', async ({
    asker: { replyModes },
  }) => {
    const [name = ''] = configuration.voters;
    const clients = configuration.clients.map((each) =>
      each.id === alice.id ? { ...each, name } : each,
    );
    const nodes = mapClientsToOwnerNodes({ ...configuration, clients });
    expect(replyModes.awaitedBy([second], nodes)).toEqual(new Set([name]));
  });

  test.each([true, false])(
    'are all if a client reads while this voter delays its Response: %s',
    async (holds) => {
      const rig = new HostFixture();
      rig.core.isHolding = holds;
      await sendRead(Uint8Array.of(2), rig);
      expect(rig.core.types.includes('read')).toBe(holds);
    },
  );
});
