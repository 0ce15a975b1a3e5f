/**
 * The types for attack scripts (docs/attacks.md). A script runs against both protocols, and gets its own copies of
 * messages, with plain numbers and strings.
 */
import type { Random } from '../base/random.ts';
import type { CoreStatus } from '../consensus/core.ts';
import type { NodeToClientMessage, PeerMessage } from '../consensus/model/message.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { NodeStatement, Signed } from '../consensus/model/statement.ts';
import type { RaftMessage } from '../consensus/raft/message.ts';
import type { KeyValueCommand } from '../key-value/command.ts';
import type { KeyValueResult } from '../key-value/result.ts';
import type { ProtocolName } from '../wire/protocol.ts';

/** `T` without branded types and `readonly`, and with `Bytes` instead of each byte array. */
type Plain<T, Bytes = Uint8Array> = T extends Uint8Array
  ? Bytes
  : T extends string | number
    ? T extends object
      ? T extends string
        ? string
        : number
      : T
    : { -readonly [K in keyof T]: Plain<T[K], Bytes> };

/** A message between nodes. Only Tangaroa's messages have the field `signed`. */
export type Message = Plain<PeerMessage | RaftMessage>;
export type ReceivedMessage = Message | Plain<{ kind: 'client-request'; request: ClientRequest }>;
export type Reply = Plain<NodeToClientMessage>;

/** The messages that replace the one that a hook received. If the hook returns nothing, that message is kept. */
type Replacement<M> = readonly M[] | void;

export interface ScriptNode {
  readonly id: string;
  readonly peers: readonly string[];
  /** The other members that the attacker controls. They run the same script, and share its variables. */
  readonly accomplices: readonly string[];
  readonly protocol: ProtocolName;
  readonly status: Plain<CoreStatus>;
  readonly nowMs: number;
  readonly random: Pick<Random, 'below' | 'between' | 'chance' | 'pick'>;
  /** Sends a message to the peer named `to`, or to all peers if `to` is `all`. No hook sees it. */
  send(to: string, message: Message): void;
  reply(client: string, message: Reply): void;
  /** Replaces `setTimeout`, which the simulator cannot replay. */
  delay(delayMs: number, action: () => void): void;
  /** Adds a line to the report. This is no action of the attack. */
  log(text: string): void;
  /** Signs any statement with this node's key, for a message's field `signed`. */
  sign<S extends Plain<NodeStatement>>(
    statement: S,
  ): Plain<Omit<Signed, 'statement'>> & { statement: S };
  /** Returns null if the bytes are not a command of the key-value store. */
  decodeCommand(bytes: Uint8Array): Plain<KeyValueCommand> | null;
  /** Accepts strings as well as bytes for keys and values. */
  encodeCommand(command: Plain<KeyValueCommand, Uint8Array | string>): Uint8Array;
  decodeResult(bytes: Uint8Array): Plain<KeyValueResult> | null;
  encodeResult(result: Plain<KeyValueResult, Uint8Array | string>): Uint8Array;
  /**
   * Replaces each result in the reply to a write or a read, or keeps it if `change` returns nothing. `command` is the
   * command or query that the result answers; null if it is none of the key-value store.
   */
  mapResults(
    reply: Reply,
    change: (result: Uint8Array, command: Plain<KeyValueCommand> | null) => Uint8Array | void,
  ): void;
}

export interface ScriptHooks {
  onSend?(message: Message, to: string, node: ScriptNode): Replacement<Message>;
  onReceive?(
    message: ReceivedMessage,
    from: string,
    node: ScriptNode,
  ): Replacement<ReceivedMessage>;
  onReply?(message: Reply, client: string, node: ScriptNode): Replacement<Reply>;
  /** Called before a leader makes an entry of these requests. Unlike a change in `onSend`, this one reaches its own log. */
  onPropose?(requests: Plain<ClientRequest>[], node: ScriptNode): Replacement<Plain<ClientRequest>>;
  onTick?(node: ScriptNode): void;
  /**
   * Only in the simulator, and until its faults end: called once for each message between any two processes. Returns
   * `'drop'`, a delay in milliseconds, or nothing. The second process of the twins `n1` is called `n1~2`.
   */
  onNetwork?(message: Message, from: string, to: string, node: ScriptNode): 'drop' | number | void;
}

/** The default export of a script. */
export interface AttackScript extends ScriptHooks {
  readonly name: string;
  /** Whether the attacker controls the leader or a follower. The default is a follower. */
  readonly role?: 'leader' | 'follower';
  /** Only in the simulator: each of the attacker's nodes has a second process with its key, which runs no hooks. */
  readonly twins?: boolean;
  /** What the attack tries, in a sentence for reports. */
  readonly tries?: string;
}
