/** The honest executions in which the exchanges of the table take place. */
import { toHex, utf8 } from '../../src/base/bytes.ts';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import type { Edit } from '../../src/client/admin/edit.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { ClientIdentity } from '../../src/client/identity.ts';
import { ZERO_HASH, type NodeId } from '../../src/consensus/model/ids.ts';
import { QuorumStateReader } from '../../src/etcd/gateway/quorum-state-reader.ts';
import { encodeEtcdQuery, type EtcdDataQuery } from '../../src/etcd/machine/query.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import {
  CANDIDATE,
  CLIENT,
  ed25519,
  FOLLOWER,
  isNode,
  LEADER,
  OTHER_CLIENT,
  OTHER_FOLLOWER,
  participant,
  WRITER,
} from './cluster.ts';
import type { Story } from './exchange.ts';
import { contentOf, messageIn, signedAgain, type Kind } from './messages.ts';
import type { Hop, World } from './world.ts';

/** Long enough for any call that needs no timeout. */
const CALL_MS = 50;
/** Long enough for a client to repeat a request. */
const TIMEOUT_MS = 600;

type Call = (client: TangaroaClient) => Promise<unknown>;

function calls(call: Call, name: string = CLIENT, ms: number = CALL_MS): Story {
  return async (world) => {
    if (world.partiesNamed(name).length === 0) await world.start(name);
    world.call(call, name);
    await world.run(ms);
  };
}

function inTurn(...stories: readonly Story[]): Story {
  return async (world) => {
    for (const story of stories) await story(world);
  };
}

function waits(ms: number): Story {
  return (world) => world.run(ms);
}

/** From now on the network loses these frames. The kind of a LinkFrame is that of its content. */
function loses(isLost: (hop: Hop, kind: string | undefined) => boolean): Story {
  return async (world) => {
    const { cluster } = world;
    world.loses = (hop) =>
      isLost(hop, contentOf(hop.frame, cluster) ?? messageIn(hop, cluster)?.statement.kind);
  };
}

function crashes(node: string): Story {
  return async (world) => world.crash(node);
}

/** The network heals, and links come up again. */
function reconnects(node: string, ...peers: readonly string[]): Story {
  return (world) => {
    world.loses = () => false;
    world.act((each) => {
      for (const peer of peers) {
        each.node(node)?.connected(peer);
        each.node(peer)?.connected(node);
      }
    });
    return world.run(CALL_MS);
  };
}

function changes(edit: Edit, name: string = CLIENT): Story {
  return calls((client) => client.change(edit).next(), name);
}

const putting: Call = (client) => client.put('key', 'value');
const otherPut = calls(putting, OTHER_CLIENT);

// Writes.

export const put = calls(putting);
export const putUntilCommit = inTurn(put, waits(CALL_MS));
export const putWithReceipt = calls((client) => client.put('key', 'value', { receipt: true }));

const withoutReplyModes = loses(({ from, frame }) => {
  return from === CLIENT && frame.at(-2) === NODE_OPCODES.replies;
});
export const putWithUsualReplies = inTurn(withoutReplyModes, put);
export const putWithReceiptQuery = inTurn(withoutReplyModes, putWithReceipt);

/** C10: five processes write at once. */
export const crowdedPut: Story = async (world) => {
  for (let i = 0; i < 4; i++) await world.start(WRITER);
  await world.run(CALL_MS);
  world.call(putting);
  await calls(putting, WRITER)(world);
};

/** The nodes refuse a client that their epoch no longer lists. */
export const putOfRemovedClient = inTurn(
  loses(({ to }, kind) => to === CLIENT && kind === 'succession'),
  put,
  changes({ type: 'remove-client', name: CLIENT }, OTHER_CLIENT),
  put,
);

export const putPastLeader = inTurn(
  loses(({ from, to }, kind) => from === CLIENT && to !== FOLLOWER && kind === 'client-request'),
  put,
  waits(TIMEOUT_MS),
);

export const putPastFollower = inTurn(
  loses(({ to }, kind) => to === FOLLOWER && kind === 'append-entries'),
  put,
  waits(200),
);

// Reads.

/** C5: a process reads through the log until it has written. */
function reads(call: Call): Story {
  return inTurn(put, waits(CALL_MS), calls(call));
}

export const get = reads((client) => client.get('key'));
export const scan = reads((client) => client.scanPage({ prefix: 'key' }));
export const localGet = reads((client) => {
  return client.get('key', { consistency: 'local', node: FOLLOWER });
});

export const watch = inTurn(
  reads(async (client) => {
    for await (const { value } of client.watch('new key')) if (value !== null) return;
  }),
  waits(100),
  calls((client) => client.put('new key', 'value'), OTHER_CLIENT, 2 * CALL_MS),
);

export const changesOfRange = reads((client) => client.changes({ prefix: 'key' }).next());

export const feed = inTurn(
  reads(async (client) => {
    for await (const batch of client.changes({ prefix: 'new' }))
      if (batch.changes.length > 0) return;
  }),
  waits(100),
  calls((client) => client.put('new key', 'value'), OTHER_CLIENT, 2 * CALL_MS),
);

function polling(since: number | null): Call {
  const query = encodeEtcdQuery({ type: 'nothing' });
  const judge = (results: readonly unknown[], faults: number): true | null =>
    results.length > faults ? true : null;
  return (client) => client.polls.ask({ query, since, isPatient: since !== null, judge });
}

export const poll = reads(polling(null));

export const waitingPoll: Story = (world) => {
  const next = world.node(LEADER)!.host.status().core.committed.index + 1;
  return inTurn(calls(polling(next)), otherPut)(world);
};

export function gatewayAsks(query: EtcdDataQuery): Story {
  return reads(({ polls }) =>
    new QuorumStateReader({ polls, onLearned: () => undefined }).ask(query, null),
  );
}

const FIRST_WRITE = { revision: 1, place: 0 };
export const ETCD_QUERIES: readonly EtcdDataQuery[] = [
  { type: 'state' },
  {
    type: 'range',
    keys: { isRange: false, key: utf8('key') },
    at: null,
    limit: 1,
    withValues: true,
    isCounting: true,
    resume: null,
  },
  { type: 'history', from: FIRST_WRITE },
  { type: 'writes', ids: [FIRST_WRITE] },
  { type: 'judge', transaction: { type: 'transaction', compares: [], then: [], else: [] } },
  { type: 'leases', from: 0n },
  { type: 'lease', lease: 1n, from: null },
];

export const status = calls((client) => client.status(FOLLOWER));
export const nextKey = calls((client) => client.nextKey(FOLLOWER));

/** For queries that no call of the client sends to these nodes. */
export const sendsQuery =
  (query: Uint8Array): Story =>
  (world) => {
    const { genesis, proofs: epochs } = world.cluster;
    const { secretKey } = participant(world.cluster, CLIENT);
    const identity = new ClientIdentity({ genesis, secretKey, epochs }, { digest, ed25519 });
    world.send(CLIENT, FOLLOWER, identity.read('01'.repeat(16), query));
    return world.run(CALL_MS);
  };

export const announcement: Story = async (world) => {
  world.act((each) => each.node(LEADER)?.announceTo(FOLLOWER));
};

// Snapshots.

export const snapshot = calls((client) => client.snapshots.order(), OTHER_CLIENT, 2 * CALL_MS);

/** K3: the leader gets no Checkpoint, only the certificate that other voters forward. */
export const snapshotPastLeader = inTurn(
  loses(({ to }, kind) => to === LEADER && kind === 'checkpoint'),
  snapshot,
  put,
  waits(250),
);

/** K6: the others truncate their logs while a follower is cut off. */
export const download = inTurn(
  loses(({ from, to }) => from === FOLLOWER || to === FOLLOWER),
  ...[snapshot, put, waits(250), snapshot, put, waits(250)],
  reconnects(FOLLOWER, OTHER_FOLLOWER, CANDIDATE),
);

export const backupInfo: Story = async (world) => {
  await snapshot(world);
  const { index } = lastOf(world, 'checkpoint', FOLLOWER).statement;
  await calls((client) => client.snapshots.about(FOLLOWER as NodeId, index))(world);
};

export const backupPart: Story = async (world) => {
  await snapshot(world);
  const { snapshot: manifest } = lastOf(world, 'checkpoint', FOLLOWER).statement;
  await calls((client) => client.snapshots.piece(FOLLOWER as NodeId, manifest, 0))(world);
};

// Elections and evidence.

export const resignation: Story = (world) => {
  world.act((each) => each.node(LEADER)?.host.resign());
  return world.run(CALL_MS);
};

export const electionOfLaggingCandidate = inTurn(
  loses(({ to }) => to === CANDIDATE),
  put,
  loses(({ to }, kind) => to === CANDIDATE && (kind === 'entries' || kind === 'append-entries')),
  resignation,
);

export const missedElection = inTurn(
  loses(({ to }) => to === FOLLOWER),
  resignation,
  waits(100),
  reconnects(FOLLOWER, OTHER_FOLLOWER),
);

/** One voter shows the leader a Response that contradicts its last one. */
export const equivocation: Story = async (world) => {
  await put(world);
  const response = lastOf(world, 'append-entries-response', OTHER_FOLLOWER);
  const accepted = { ...response.statement.accepted, hash: ZERO_HASH };
  const statement = { ...response.statement, accepted, prepared: accepted };
  world.send(OTHER_FOLLOWER, LEADER, signedAgain(response, { statement }, world.cluster).frame);
  await world.run(CALL_MS);
};

export const evidence = inTurn(
  equivocation,
  calls((client) => client.evidence()),
);

function lastOf<K extends Kind>({ hops, cluster }: World, kind: K, signer: string) {
  const messages = hops.flatMap((hop) => messageIn(hop, cluster) ?? []);
  const found = messages.findLast((each) => each.statement.kind === kind && each.signer === signer);
  return found as typeof found & { readonly statement: { readonly kind: K } };
}

// Changes.

const EDIT: Edit = { type: 'set-role', name: WRITER, role: 'reader' };

export const change = changes(EDIT);
export const changeByOther = changes(EDIT, OTHER_CLIENT);

export const changePastLeader = inTurn(
  loses(({ from, to }, kind) => !isNode(from) && to !== FOLLOWER && kind === 'change'),
  change,
  waits(TIMEOUT_MS),
);

export const missedChange = inTurn(
  loses(({ to }, kind) => to === FOLLOWER && kind === 'append-entries-response'),
  change,
  waits(TIMEOUT_MS),
);

export const keyRotation: Story = (world) => {
  const publicKey = toHex(world.node(FOLLOWER)!.data.keys.next.publicKey);
  return inTurn(changes({ type: 'rotate-key', id: FOLLOWER, publicKey }), waits(300))(world);
};

export const deadVoter = inTurn(
  changes({ type: 'set', deadAfterMs: 1_000 }),
  crashes(OTHER_FOLLOWER),
  waits(1_300),
);
