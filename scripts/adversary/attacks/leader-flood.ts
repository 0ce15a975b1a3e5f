/** A leader that proposes more entries than a node may hold (N1, D5). */
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { EntryContent } from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { IncomingMessage, SenderId } from '../attack.ts';
import type { Traitor, TangaroaAttack, TangaroaAttackDescriptor } from '../traitor.ts';
import { interceptFetches, TraitorLeader } from './false-leader.ts';

const FLOOD_MESSAGES = 4;
const FLOOD_EACH = 50;
/** An upper bound for the overhead of one entry in a message, including its header. */
const ENTRY_BYTES = 1_024;

/** Proposes far more entries than N1's window allows, in otherwise valid messages. */
class Flood implements TangaroaAttack {
  readonly #me: Traitor;
  #leader: TraitorLeader | null = null;
  /** The sequence number after which the traitor drops its core's AppendEntries in this term. */
  #after = 0;
  /** How many more of the core's batches the traitor lets through before the next flood. */
  #waits = 0;

  constructor(me: Traitor) {
    this.#me = me;
  }

  onSend(message: PeerMessage): readonly PeerMessage[] {
    if (message.kind !== 'append-entries' || message.signed.signer !== this.#me.id)
      return [message];
    const { term, sequence } = message.signed.statement;
    if (this.#leader?.term === term) return sequence > this.#after ? [] : [message];
    const last = message.entries.at(-1);
    if (last?.content.kind !== 'batch' || this.#waits-- > 0) return [message];
    this.#waits = this.#me.random.below(40);
    const leader = new TraitorLeader(this.#me, { term, base: last, bundle: null, sequence });
    this.#leader = leader;
    this.#after = sequence;
    const fitting = Math.floor(limits.frameBytesMax / (last.payload.length + ENTRY_BYTES));
    const each = Math.min(FLOOD_EACH, fitting);
    const contents = Array.from(
      { length: each },
      () => last.content as EntryContent & { kind: 'batch' },
    );
    this.#me.delay(1, () => {
      this.#me.log(`proposes ${FLOOD_MESSAGES * each} entries above ${last.header.index}`);
      for (let i = 0; i < FLOOD_MESSAGES; i++)
        leader.propose(contents, this.#me.coordinator.honest);
    });
    return [message];
  }

  onTick(): void {
    if (this.#leader?.term === this.#me.status.term) this.#leader.tick(this.#me.coordinator.honest);
  }

  onReceive(message: IncomingMessage, from: SenderId): readonly IncomingMessage[] {
    return interceptFetches(this.#me, this.#leader, message, from);
  }
}

const flood: TangaroaAttackDescriptor = {
  name: 'leader-flood',
  tries:
    'proposes hundreds of entries above what is committed (N1, N5, D5: followers stop accepting in time)',
  make: (me) => new Flood(me),
};

const PHANTOM_EVERY_MS = 400;

/**
 * Sends heartbeats that name nonexistent heads, slightly or very far ahead. A fetch for such a head never completes.
 */
const phantom: TangaroaAttackDescriptor = {
  name: 'phantom',
  tries:
    'signs nonexistent log heads, slightly and far ahead (N2, D5: the held entries still make progress; V1)',
  make: (me) => {
    let lastMs = 0;
    return {
      onSend: (message, to) => {
        if (message.kind !== 'append-entries' || message.signed.signer !== me.id) return [message];
        if (message.entries.length > 0 || me.nowMs - lastMs < PHANTOM_EVERY_MS) return [message];
        lastMs = me.nowMs;
        const { term, head, sequence } = message.signed.statement;
        const index = (head.index + me.random.pick([1, 2, 40, 200, 2 ** 40])) as LogIndex;
        const hash = me.coordinator.context.digest(utf8(`a head of ${term} at ${index}`));
        const nowhere = { index, hash };
        me.log(`announces a nonexistent log head at index ${index} to ${to}`);
        const fields = { term, previous: nowhere, head: nowhere, sequence };
        return [me.forge.append(me.id, fields, [], message.commit)];
      },
    };
  },
};

export const LEADER_FLOOD_ATTACKS: readonly TangaroaAttackDescriptor[] = [flood, phantom];
