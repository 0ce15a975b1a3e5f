/** C1, C2, C3, C5: tests messages between clients and nodes. Each case changes one thing. */
import { describe, expect, it } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type {
  ClientId,
  Epoch,
  LogIndex,
  NodeId,
  PublicKey,
  Term,
} from '../../src/consensus/model/ids.ts';
import type {
  NodeReply,
  ReadRequest,
  ReadReply,
  Refusal,
  RefusalBody,
} from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type {
  ReadReplyStatement,
  ReadStatement,
  ReplyStatement,
  RequestStatement,
} from '../../src/consensus/model/statement.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import { MessageVerifier } from '../../src/crypto/verify.ts';
import { encodeResults } from '../../src/wire/client.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { itemAt, makeTestCluster, requestOf } from '../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4);
const [alice, bob] = cluster.clients as [(typeof cluster.clients)[0], (typeof cluster.clients)[0]];
const voter = itemAt(cluster.nodes, 2);
const nobody = 'ee'.repeat(32) as ClientId;

const unsigned = { signature: new Uint8Array(64) };

describe('C1, C2: a request', () => {
  const two = [utf8('a'), utf8('b')];
  const good = requestOf(cluster, { first: 5n, acknowledged: 4n }, two);
  /** Bytes with another statement under the same signature. */
  const forged = (
    request: ClientRequest,
    change: Partial<RequestStatement>,
    commands = request.commands,
  ): ClientRequest => {
    const commandsDigest = portableDigest(encodeCommands(commands));
    const statement = { ...request.statement, commandsDigest, ...change };
    return makeRequest(statement, request.signature, commands, cluster.context);
  };
  const session = '0123456789abcdef';
  const inSession = (first: bigint, acknowledged = 0n): ClientRequest =>
    requestOf(cluster, { session, first, acknowledged });
  const bad = /^invalid: invalid signature on a request/u;

  it.each<readonly [string, ClientRequest, RegExp]>([
    ['is valid with the signature of its client', good, /^verified$/u],
    ['is invalid without a signature', { ...good, ...unsigned }, bad],
    [
      'is invalid with the signature of another client',
      requestOf(cluster, { secretKey: bob.secretKey }),
      bad,
    ],
    ['is invalid for another client than its signer', forged(good, { client: bob.id }), bad],
    [
      'must come from a listed client',
      requestOf(cluster, { client: nobody }),
      /^unknown: client eeee/u,
    ],
    ['has a signature over its number', forged(good, { first: 6n }), bad],
    ['has a signature over the acknowledged number', forged(good, { acknowledged: 3n }), bad],
    ['has a signature over its commands', forged(good, {}, two.toReversed()), bad],
    ['has a signature over its session', forged(inSession(9n), { session: 'f'.repeat(16) }), bad],
    [
      'may use 256 numbers above the acknowledged one',
      requestOf(cluster, { first: 255n }, two),
      /^verified$/u,
    ],
    [
      'may not use higher numbers',
      requestOf(cluster, { first: 256n }, two),
      /beyond its session's window/u,
    ],
    [
      'may use higher numbers after a new acknowledgement',
      requestOf(cluster, { first: 256n, acknowledged: 1n }, two),
      /^verified$/u,
    ],
    ['may begin with any number in a session', inSession(1_700_000_000_000_000n), /^verified$/u],
    ['must begin above the acknowledged number', inSession(9n, 9n), /^invalid/u],
  ])('%s', (_, request, reason) => {
    const verdict = cluster.makeVerifier().request(request);
    expect('reason' in verdict ? `${verdict.type}: ${verdict.reason}` : verdict.type).toMatch(
      reason,
    );
  });

  it('G6, execution 12: may not be ordered in an epoch that does not list its client', () => {
    const later = makeTestCluster(4, {
      epoch: 1,
      adapt: (configuration) => ({ ...configuration, clients: [] }),
    });
    const { clusterId, genesis: epochStart, ed25519, context } = later;
    const linkKeys = (): readonly PublicKey[] => [alice.publicKey];
    const verifier = new MessageVerifier(
      { epochStart, clusterId, digest: context.digest, linkKeys },
      { ed25519 },
    );
    expect(verifier.request(good)).toMatchObject({ type: 'unknown' });
  });
});

describe('C5: a read', () => {
  const query = utf8('what');
  const read = (change: Partial<ReadStatement> = {}, self = alice): ReadRequest => {
    const statement: ReadStatement = {
      kind: 'read',
      client: self.id,
      nonce: '0'.repeat(32),
      queryDigest: portableDigest(query),
      ...change,
    };
    const options = {
      self: statement.client,
      secretKey: alice.secretKey,
      clusterId: cluster.clusterId,
    };
    const signature = makeClientSigner(options, cluster)(statement);
    return { kind: 'read', statement, signature, query };
  };

  it('needs the signature of the client that it names, over its query', () => {
    const typeOf = (value: ReadRequest): string => cluster.makeVerifier().read(value).type;
    expect(typeOf(read())).toBe('verified');
    expect(typeOf({ ...read(), signature: new Uint8Array(64) })).toBe('invalid');
    expect(typeOf(read({}, bob))).toBe('invalid');
    expect(typeOf(read({ client: nobody }))).toBe('unknown');
    const nonce = '1'.repeat(32);
    expect(typeOf({ ...read(), statement: { ...read().statement, nonce } })).toBe('invalid');
  });

  it('belongs to no epoch: a client of a later epoch may read with its own key', () => {
    const { genesis: epochStart, clusterId, ed25519 } = cluster;
    const linkKeys = (_: string, id: string): readonly PublicKey[] =>
      id === nobody ? [alice.publicKey] : [];
    const options = { epochStart, clusterId, digest: portableDigest, linkKeys };
    const verifier = new MessageVerifier(options, { ed25519 });
    const later = read({ client: nobody });
    expect(verifier.read(later).type).toBe('verified');
    expect(verifier.read({ ...later, ...unsigned }).type).toBe('invalid');
    expect(verifier.request(requestOf(cluster, { client: nobody })).type).toBe('unknown');
  });
});

describe('C3: answers of nodes', () => {
  const results = [utf8('yes'), utf8('no')];
  const statement: ReplyStatement = {
    kind: 'client-reply',
    epoch: 0 as Epoch,
    client: alice.id,
    first: 1n,
    requestDigest: portableDigest(utf8('request')),
    index: 7 as LogIndex,
    resultsDigest: portableDigest(encodeResults(results)),
  };
  const typeOf = (message: NodeReply): string => cluster.makeVerifier().reply(message).type;
  const reply = (change: Partial<ReplyStatement> = {}, signer = voter): NodeReply => ({
    kind: 'client-reply',
    signed: cluster.signer(signer).sign({ ...statement, ...change }),
    results,
  });
  const readReply = (change: Partial<ReadReplyStatement> = {}, signer = voter): ReadReply => ({
    kind: 'read-reply',
    signed: cluster.signer(signer).sign({
      kind: 'read-reply',
      epoch: 0 as Epoch,
      nonce: '0'.repeat(32),
      queryDigest: portableDigest(utf8('what')),
      applied: 7 as LogIndex,
      prepared: 8 as LogIndex,
      resultDigest: portableDigest(itemAt(results, 0)),
      ...change,
    }),
    result: itemAt(results, 0),
  });
  const sharedReply = (change: { epoch?: Epoch } = {}, signer = voter): NodeReply => ({
    kind: 'shared-reply',
    signed: cluster.signer(signer).sign({
      kind: 'shared-reply',
      epoch: 0 as Epoch,
      index: 7 as LogIndex,
      term: 1 as Term,
      count: 1,
      root: statement.requestDigest,
      ...change,
    }),
    place: 0,
    path: [],
    requestDigest: statement.requestDigest,
    results,
  });
  const body: RefusalBody = { code: 'overloaded', first: 1n, detail: 'try later' };
  const refusal = (signer = voter): Refusal => cluster.signer(signer).signRefusal(body);

  it.each([
    ['client-reply', reply],
    ['read-reply', readReply],
    ['shared-reply', sharedReply],
  ] as const)('a %s needs the signature of a voter of this epoch', (_, make) => {
    expect(typeOf(make())).toBe('verified');
    expect(typeOf(make({}, 'n99' as NodeId))).toBe('unknown');
    expect(typeOf(make({ epoch: 1 as Epoch }))).toBe('other-epoch');
    const message = make();
    const forged = { ...message.signed, ...unsigned };
    expect(typeOf({ ...message, signed: forged } as NodeReply)).toBe('invalid');
    const elsewhere = { ...message.signed, signer: itemAt(cluster.nodes, 1) };
    expect(typeOf({ ...message, signed: elsewhere } as NodeReply)).toBe('invalid');
  });

  it('C5: a single node that answers a local read may be in any epoch, and may be a learner', () => {
    const joint = makeTestCluster(5, { learners: 1 });
    const learner = joint.signer(itemAt(joint.nodes, 4));
    const { signed, result } = readReply({ epoch: 1 as Epoch });
    const said = { kind: 'read-reply', signed: learner.sign(signed.statement), result } as const;
    expect(joint.verifier.reply(said).type).not.toBe('verified');
    expect(joint.verifier.singleNodeReply(said).type).toBe('verified');
    expect(joint.verifier.singleNodeReply(learner.signRefusal(body)).type).toBe('verified');
    const forged = { ...said.signed, signature: new Uint8Array(64) };
    expect(joint.verifier.singleNodeReply({ ...said, signed: forged }).type).toBe('invalid');
  });

  it('may not come from a learner', () => {
    const joint = makeTestCluster(5, { learners: 1 });
    const by = (i: number): string =>
      joint.verifier.reply({
        kind: 'client-reply',
        signed: joint.signer(itemAt(joint.nodes, i)).sign(statement),
        results,
      }).type;
    expect(by(3)).toBe('verified');
    expect(by(4)).toBe('unknown');
  });

  it("a refusal needs a voter's signature, with its own kind", () => {
    expect(typeOf(refusal())).toBe('verified');
    expect(typeOf(refusal('n99' as NodeId))).toBe('unknown');
    const message = refusal();
    const signed = cluster.signer(voter).sign({ ...message.signed.statement, kind: 'forward' });
    expect(typeOf({ ...message, signed })).toBe('invalid');
  });
});
