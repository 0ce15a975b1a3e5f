/**
 * An attacker on the path of a client. It holds back the client's reads, asks the nodes for another key under the same
 * nonces, and hands over their genuine answers. The victim runs in this process, because the lab cannot put a proxy
 * between a client and all nodes; the attacker uses only what passes its transport.
 */
import { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { ClientIdentity } from '../../../src/client/identity.ts';
import type { ConnectionEvents, Transport } from '../../../src/client/ports.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { nodeClientDeps, openClient } from '../../../src/network/client-transport.ts';
import { decodeClientMessage, decodeNodeToClientMessage } from '../../../src/wire/client.ts';
import type { OutsiderContext } from '../attack.ts';
import { AuthenticatedLinks } from '../attacker/authenticated-links.ts';
import { claimIdentity, signFunctionFor } from '../attacker/handshake.ts';
import { runAtRate, targetNodeOf } from '../attacker/pace.ts';
import { STOLEN_PREFIX } from '../lab/cluster.ts';

/** The victim reads the first key, and the attacker the second. Each key has its own name as its value. */
const [ASKED_KEY, OTHER_KEY] = [`${STOLEN_PREFIX}asked`, `${STOLEN_PREFIX}other`];
/** How long the attacker holds back a read, so that the other answers arrive first. */
const HEAD_START_MS = 150;
const CALL = { timeoutMs: 10_000 };

/** Asks under the victim's nonces with one client key. */
class AnswerSwapper implements AsyncDisposable {
  readonly #outside: OutsiderContext;
  readonly #identity: ClientIdentity;
  readonly #links: AuthenticatedLinks;
  readonly #nonces = new Set<string>();
  /** The victim's end of its link to each node. */
  readonly #victim = new Map<NodeId, ConnectionEvents>();

  /** `what` describes a swapped answer in the report. */
  constructor(outside: OutsiderContext, secretKey: Uint8Array, what: string) {
    const { genesis, did } = outside;
    this.#outside = outside;
    this.#identity = new ClientIdentity({ genesis, secretKey }, nodeClientDeps());
    const { client, context } = this.#identity;
    const claim = claimIdentity(genesis, 'client', client.id, signFunctionFor(secretKey));
    this.#links = new AuthenticatedLinks(outside, claim, (frame, from) => {
      const answer = decodeNodeToClientMessage(frame, context);
      if (!answer.ok || answer.value.kind !== 'read-reply') return;
      if (!this.#nonces.has(answer.value.signed.statement.nonce)) return;
      this.#victim.get(from)?.received(frame);
      did(what);
    });
  }

  /** Returns a transport that passes the attacker. */
  intercept(transport: Transport): Transport {
    return (address, events, name, isEncrypted) => {
      const node = name as NodeId;
      const connection = transport(address, events, name, isEncrypted);
      const send = connection.send.bind(connection);
      this.#victim.set(node, events);
      connection.send = (frame) => {
        if (this.#askFirst(node, frame)) setTimeout(() => send(frame), HEAD_START_MS);
        else send(frame);
      };
      return connection;
    };
  }

  /** If the frame is a read of the victim's key, sends the node that read with the other key, and returns true. */
  #askFirst(node: NodeId, frame: Uint8Array): boolean {
    const sent = decodeClientMessage(frame, this.#identity.context);
    if (!sent.ok || sent.value.kind !== 'read') return false;
    const query = Buffer.from(sent.value.query);
    const at = query.indexOf(ASKED_KEY);
    if (at < 0) return false;
    query.write(OTHER_KEY, at);
    const { nonce } = sent.value.statement;
    this.#nonces.add(nonce);
    const read = this.#identity.read(nonce, query);
    void this.#links.to(targetNodeOf(this.#outside, node)).then((link) => link?.send(read));
    return true;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#links[Symbol.asyncDispose]();
  }
}

async function deceiveReader(
  outside: OutsiderContext,
  attackersKey: Uint8Array,
  what: string,
): Promise<void> {
  const { genesis, readerKey, stop, broke, late } = outside;
  await using swapper = new AnswerSwapper(outside, attackersKey, what);
  const deps = nodeClientDeps();
  await using victim = new TangaroaClient(
    { genesis, secretKey: readerKey },
    { ...deps, transport: swapper.intercept(deps.transport) },
  );
  await runAtRate(stop, { perSecond: 4, atOnce: 1 }, async () => {
    try {
      const value = (await victim.get(ASKED_KEY, CALL)).text();
      if (value !== ASKED_KEY) broke(`a get of ${ASKED_KEY} returned the value of ${value}`);
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      late(`a get failed, although its own answers arrived too: ${error.code}`);
    }
  });
}

export async function swapAnswers(outside: OutsiderContext): Promise<void> {
  const { genesis, clientKey, readerKey } = outside;
  await using writer = openClient({ genesis, secretKey: clientKey });
  await Promise.all([ASKED_KEY, OTHER_KEY].map((key) => writer.put(key, key)));
  await Promise.all([
    deceiveReader(outside, clientKey, 'answers to another client'),
    deceiveReader(outside, readerKey, 'answers to another process with the same key'),
  ]);
}
