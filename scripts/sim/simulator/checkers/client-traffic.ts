/** L2: checks that nobody can make honest nodes flood a client with answers for which it has not asked. */
import type { ClientId, Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { NodeToClientMessage } from '../../../../src/consensus/model/message.ts';
import { decodeClientMessage, decodeNodeToClientMessage } from '../../../../src/wire/client.ts';
import type { WireContext } from '../../../../src/wire/context.ts';
import { InvariantViolation } from './checker.ts';

/** A node answers a request that it has only seen in the log, and may do so again after a restart or an election (C7). */
const UNASKED_ANSWERS_MAX = 2;
/** A client that has made few calls may still get some answers again, from nodes that restart often. */
const MARGIN_BYTES = 32_768;

interface ClientAccount {
  readonly requests: Set<Hash>;
  /** Answers less queries: for each node, and for each pair of a node and a subject. */
  readonly surplus: Map<string, number>;
  explainedBytes: number;
  unexplainedBytes: number;
}

export class ClientTrafficChecker {
  readonly #context: WireContext;
  readonly #accounts = new Map<ClientId, ClientAccount>();

  constructor(context: WireContext) {
    this.#context = context;
  }

  /** Called for each frame that reaches a node on a client's connection. */
  asked(client: ClientId, node: NodeId, frame: Uint8Array): void {
    const { requests, surplus } = this.#accountOf(client);
    add(surplus, node, -1);
    const decoded = decodeClientMessage(frame, this.#context);
    if (!decoded.ok || decoded.value.kind !== 'client-request') return;
    const { digest } = decoded.value.request;
    requests.add(digest);
    add(surplus, `${node} ${digest}`, -1);
  }

  /** Called for each frame that an honest node sends to an honest client. */
  answered(node: NodeId, client: ClientId, frame: Uint8Array): void {
    const account = this.#accountOf(client);
    const decoded = decodeNodeToClientMessage(frame, this.#context);
    const subject = decoded.ok ? subjectOf(decoded.value) : null;
    // Early replies and receipts look like answers to queries, so each request explains some of these, too.
    const isExplained =
      subject === null
        ? add(account.surplus, node, 1) <= UNASKED_ANSWERS_MAX * account.requests.size
        : add(account.surplus, `${node} ${subject}`, 1) <= UNASKED_ANSWERS_MAX;
    account[isExplained ? 'explainedBytes' : 'unexplainedBytes'] += frame.length;
    const { explainedBytes, unexplainedBytes } = account;
    if (unexplainedBytes > explainedBytes + MARGIN_BYTES)
      throw new InvariantViolation(
        'client traffic',
        `honest nodes have sent ${client.slice(0, 8)} ${explainedBytes + unexplainedBytes} bytes, but its calls explain only ${explainedBytes}`,
      );
  }

  #accountOf(client: ClientId): ClientAccount {
    const account: ClientAccount = this.#accounts.get(client) ?? {
      requests: new Set(),
      surplus: new Map(),
      explainedBytes: 0,
      unexplainedBytes: 0,
    };
    this.#accounts.set(client, account);
    return account;
  }
}

/** The request that a message answers, or the epoch that it announces to every client (G5). */
function subjectOf(message: NodeToClientMessage): Hash | null {
  if (message.kind === 'succession') return message.body.entry.hash;
  if (message.kind === 'client-reply') return message.signed.statement.requestDigest;
  return message.kind === 'shared-reply' ? message.requestDigest : null;
}

function add(counts: Map<string, number>, key: string, change: number): number {
  const count = (counts.get(key) ?? 0) + change;
  counts.set(key, count);
  return count;
}
