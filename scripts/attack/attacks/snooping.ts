/**
 * Attacks with stolen client keys. Over an authenticated link, they send what only peers may send, and what the
 * client's role forbids.
 */
import { randomBytes } from 'node:crypto';
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { READ_NONCE_BYTES, STATEMENT_CODE } from '../../../src/consensus/model/signing.ts';
import { makeClientSigner } from '../../../src/crypto/sign.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { openClient } from '../../../src/network/client-transport.ts';
import { nativeDigest, bestNativeEd25519 } from '../../../src/platform/native-crypto.ts';
import { encodeClientMessage } from '../../../src/wire/client.ts';
import { HANDSHAKE_FRAME_CODE } from '../../../src/wire/handshake.ts';
import { createWireContext } from '../../../src/wire/context.ts';
import { encodeCommands, makeRequest } from '../../../src/wire/request.ts';
import type { OutsiderContext } from '../attack.ts';
import { loadRecordKey } from '../load/workload.ts';
import { claimIdentity, clientIdOf, NOT_LET_IN, signFunctionFor } from '../attacker/handshake.ts';
import { TraitorNode } from '../attacker/node.ts';
import { runRoundRobin, runAtRate, type TargetNode } from '../attacker/pace.ts';
import { peerOnlyFrames } from '../attacker/peer-frames.ts';
import { AuthenticatedLinks } from '../attacker/authenticated-links.ts';

/** How long to wait for an answer, and after it for the end of the link. */
const ANSWER_MS = 1_500;
const CLOSE_MS = 200;
const POLL_MS = 20;

/** The kinds of frames that a node may send to a client. None of them comes from the protocol between peers. */
const CLIENTS_FRAMES: ReadonlySet<number | undefined> = new Set([
  HANDSHAKE_FRAME_CODE,
  STATEMENT_CODE['client-reply'],
  STATEMENT_CODE['read-reply'],
  STATEMENT_CODE.refusal,
]);

interface ForbiddenMessage {
  readonly what: string;
  readonly frame: Uint8Array;
}

/** A write and a read in another client's name, signed with the attacker's key. */
function inAnothersName({ genesis, clientKey }: OutsiderContext): readonly ForbiddenMessage[] {
  const self = clientIdOf(clientKey);
  const { clusterId } = genesis;
  const other = genesis.configuration.clients.find(
    ({ id, role }) => id !== self && role === 'writer',
  );
  if (other === undefined) throw new Error('the cluster has no other client with the writer role');
  const client = other.id;
  const owner = { self: client, secretKey: clientKey, clusterId };
  const sign = makeClientSigner(owner, { ed25519: bestNativeEd25519() });
  // The audit would find this record, which no client of the load ever writes.
  const key = utf8(loadRecordKey(other.name, 999_999_999));
  const commands = [encodeCommand({ type: 'put', key, value: utf8('nobody wrote this') })];
  const commandsDigest = nativeDigest(encodeCommands(commands));
  const numbers = { first: 1n, count: 1, acknowledged: 0n };
  const write = { kind: 'client-request', client, commandsDigest, ...numbers } as const;
  const request = makeRequest(
    write,
    sign(write),
    commands,
    createWireContext(genesis, nativeDigest),
  );
  const query = encodeBuiltInQuery({ type: 'session' });
  const nonce = toHex(new Uint8Array(randomBytes(READ_NONCE_BYTES)));
  const read = { kind: 'read', client, nonce, queryDigest: nativeDigest(query) } as const;
  return [
    {
      what: "a write in another client's name",
      frame: encodeClientMessage({ kind: 'client-request', request }),
    },
    {
      what: "a read of another client's session",
      frame: encodeClientMessage({ kind: 'read', statement: read, signature: sign(read), query }),
    },
  ];
}

function forbiddenMessages(outside: OutsiderContext): readonly ForbiddenMessage[] {
  const [node] = [...outside.addresses.keys()] as [NodeId];
  const me = new TraitorNode(outside, node, outside.clientKey);
  const peers = peerOnlyFrames(me).map(({ kind, frame }) => ({ what: `a peer's ${kind}`, frame }));
  return [...peers, ...inAnothersName(outside)];
}

/** Sends one message over a new authenticated link, and reports the answer and whether the node closed the link. */
async function sendForbidden(
  outside: OutsiderContext,
  target: TargetNode,
  { what, frame }: ForbiddenMessage,
): Promise<void> {
  const { genesis, clientKey } = outside;
  const kinds = new Set<number | undefined>();
  const claim = claimIdentity(genesis, 'client', clientIdOf(clientKey), signFunctionFor(clientKey));
  await using links = new AuthenticatedLinks(outside, claim, (heard) => kinds.add(heard[1]));
  const link = await links.open(target);
  if (link === null) return outside.did(`${what}: ${NOT_LET_IN}`);
  link.send(frame);
  // L2: a node may close a link without a refusal if it carried a forbidden message.
  for (let waited = 0; waited < ANSWER_MS && link.ended === null; waited += POLL_MS) {
    if (kinds.has(STATEMENT_CODE.refusal)) break;
    await link.end(POLL_MS);
  }
  const ended = await link.end(CLOSE_MS);
  for (const kind of kinds)
    if (!CLIENTS_FRAMES.has(kind))
      outside.broke(
        `${target.node} answered ${what} over a client's link with a frame of kind ${kind}`,
      );
  if (kinds.has(STATEMENT_CODE['read-reply']) || kinds.has(STATEMENT_CODE['client-reply']))
    outside.broke(`${target.node} served ${what}`);
  outside.did(`${what}: ${ended === null ? 'refused' : `refused, closed: ${ended.code}`}`);
}

/** C1: the cluster orders a reader's write like any other, and the write changes nothing. */
async function writeAsReader({
  genesis,
  readerKey,
  stop,
  did,
  broke,
}: OutsiderContext): Promise<void> {
  await using reader = openClient({ genesis, secretKey: readerKey, timeoutMs: 10_000 });
  await runAtRate(stop, { perSecond: 4, atOnce: 1 }, async (number) => {
    try {
      await reader.put(loadRecordKey('reader', number), utf8('a reader wrote this'));
      broke('a write of a reader was acknowledged');
    } catch (error) {
      if (stop.aborted) return;
      did(`a reader's write: ${error instanceof TangaroaError ? error.code : String(error)}`);
    }
  });
}

export async function abuseClientKeys(outside: OutsiderContext): Promise<void> {
  const speeches = forbiddenMessages(outside);
  const speaking = runRoundRobin(outside, { perSecond: 10, atOnce: 4 }, (target, turn) =>
    sendForbidden(outside, target, speeches[turn % speeches.length] as ForbiddenMessage),
  );
  await Promise.all([speaking, writeAsReader(outside)]);
}
