/** A traitor's node in plain Raft. Messages are unsigned, so other nodes cannot verify its claims. */
import type { Random } from '../../../src/base/random.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { createEntry, type Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientId, LogIndex, NodeId, Term } from '../../../src/consensus/model/ids.ts';
import { crashOnlyFaultModel, quorumSize } from '../../../src/consensus/model/quorum.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { RaftEntryId } from '../../../src/consensus/raft/log.ts';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import { EMPTY_SIGNATURE } from '../../../src/crypto/sign.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import type { WireContext } from '../../../src/wire/context.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import { decodeRaftMessage, encodeRaftMessage } from '../../../src/wire/raft.ts';
import { encodeCommands, makeRequest } from '../../../src/wire/request.ts';
import type { TriggeredAttack, AttackDescriptor } from '../attack.ts';
import { BaseTraitor, type AttackScheduler } from '../base-traitor.ts';
import type { ObservedRaftTraffic } from './observed-traffic.ts';

export type RaftAttackDescriptor = AttackDescriptor<RaftMessage, RaftTraitor>;

export interface RaftTraitorDeps {
  readonly genesis: Genesis;
  /** All nodes that the attacker controls. */
  readonly traitors: readonly NodeId[];
  readonly context: WireContext;
  readonly overheard: ObservedRaftTraffic;
  readonly scheduler: AttackScheduler;
  readonly random: Random;
  readonly trace: (what: string) => void;
}

export class RaftTraitor extends BaseTraitor<RaftMessage, RaftTraitor> {
  readonly genesis: Genesis;
  readonly overheard: ObservedRaftTraffic;
  readonly peers: readonly NodeId[];
  readonly accomplices: readonly NodeId[];
  readonly clients: readonly ClientId[];
  readonly majority: number;
  readonly context: WireContext;

  constructor(
    id: NodeId,
    attacks: readonly TriggeredAttack<RaftMessage, RaftTraitor>[],
    { genesis, overheard, traitors, ...deps }: RaftTraitorDeps,
  ) {
    super(id, {
      ...deps,
      encode: encodeRaftMessage,
      read: (frame) => tryDecodeRaftMessage(frame, deps.context),
    });
    const { members, clients } = genesis.configuration;
    this.genesis = genesis;
    this.overheard = overheard;
    this.context = deps.context;
    this.peers = members.map((member) => member.id).filter((other) => other !== id);
    this.accomplices = traitors.filter((other) => other !== id);
    this.clients = clients.map((client) => client.id);
    this.majority = quorumSize(members.length, crashOnlyFaultModel);
    this.arm(attacks);
  }

  protected get me(): RaftTraitor {
    return this;
  }

  /** Makes up an entry that follows `previous`. */
  entry(previous: RaftEntryId, term: Term, requests: readonly ClientRequest[]): Entry {
    const content = { kind: 'batch', requests } as const;
    const fields = {
      index: (previous.index + 1) as LogIndex,
      epoch: 0 as Entry['header']['epoch'],
      term,
      parent: previous.hash,
      kind: content.kind,
      timestamp: this.overheard.timestamp,
    };
    return createEntry(fields, encodeEntryContent(content), content, this.context.naming);
  }

  /** Forges a request in the name of a client. */
  request(client: ClientId, commands: readonly KeyValueCommand[]): ClientRequest {
    const encoded = commands.map(encodeCommand);
    const first = this.overheard.nextNumber(client);
    const statement = {
      kind: 'client-request',
      client,
      first,
      count: encoded.length,
      commandsDigest: this.context.digest(encodeCommands(encoded)),
      acknowledged: first - 1n,
    } as const;
    return makeRequest(statement, EMPTY_SIGNATURE, encoded, this.context);
  }

  /** Forges a put of a random value in the name of a random client. */
  anyRequest(): ClientRequest {
    const value = utf8(`forged-${this.random.u32()}`);
    const put = { type: 'put', key: utf8('shared 0'), value } as const;
    return this.request(this.random.pick(this.clients), [put]);
  }
}

/**
 * Decodes a frame, or returns null if it is invalid. Even honest nodes send invalid frames after a traitor has named
 * the highest possible term, because their next term is out of range.
 */
export function tryDecodeRaftMessage(frame: Uint8Array, context: WireContext): RaftMessage | null {
  const decoded = decodeRaftMessage(frame, context);
  return decoded.ok ? decoded.value : null;
}
