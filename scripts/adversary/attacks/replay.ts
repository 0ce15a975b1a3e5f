/** Attacks with real messages: repeated later, sent to other nodes, or suppressed. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { AppendEntries, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';
import { nodeIdOfAddress } from '../environment.ts';

interface RecordedMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: PeerMessage;
}

/** The size of the random sample (reservoir) that is kept for each kind of message. */
const KEPT_PER_KIND = 40;

class MessageSample {
  readonly #me: Traitor;
  readonly #byKind = new Map<PeerMessage['kind'], RecordedMessage[]>();
  readonly #seen = new Map<PeerMessage['kind'], number>();

  constructor(me: Traitor) {
    this.#me = me;
  }

  record(recorded: RecordedMessage): void {
    const { kind } = recorded.message;
    const kept = this.#byKind.get(kind) ?? [];
    this.#byKind.set(kind, kept);
    const seen = (this.#seen.get(kind) ?? 0) + 1;
    this.#seen.set(kind, seen);
    if (kept.length < KEPT_PER_KIND) kept.push(recorded);
    else if (this.#me.random.chance(KEPT_PER_KIND, seen))
      kept[this.#me.random.below(KEPT_PER_KIND)] = recorded;
  }

  /** Picks a recorded message at random. Every kind of message is equally likely. */
  draw(): RecordedMessage | null {
    const kinds = [...this.#byKind.values()];
    return kinds.length === 0 ? null : this.#me.random.pick(this.#me.random.pick(kinds));
  }
}

const REPLAY_EVERY_MS = 50;

/** Repeats old messages: to nodes that got them, to nodes that did not, and to their senders. */
const replay: TangaroaAttackDescriptor = {
  name: 'replayed-frames',
  tries: 'replays frames of this and older terms to any node, including their signers (M2, M4, M5)',
  make: (me) => {
    const sample = new MessageSample(me);
    return {
      onOverhear: (from, to, message) => sample.record({ from, to: nodeIdOfAddress(to), message }),
      onTick: throttle(REPLAY_EVERY_MS, () => {
        const recorded = sample.draw();
        if (recorded === null) return;
        const { from, to, message } = recorded;
        const who = me.random.pick([to, from, me.random.pick(me.coordinator.honest)]);
        if (who === me.id) return;
        me.log(`replays to ${who} the ${message.kind} of ${message.signed.signer}`);
        me.send(who, message);
      }),
    };
  },
};

/**
 * Makes a silent leader look alive by replaying its last heartbeats. That leader is another node, or the traitor itself
 * after it stops leading.
 */
const ghost: TangaroaAttackDescriptor = {
  name: 'dead-leader',
  tries:
    "repeats a silent leader's last heartbeats indefinitely (M2: a sequence number counts once)",
  make: (me) => {
    const heartbeats: AppendEntries[] = [];
    let newestMs = 0;
    let nextMs = 0;
    /** In its own terms, the traitor proposes this many entries and then falls silent. */
    const leadsFor = me.random.between(1, 8);
    let led = { term: 0, entries: 0 };
    return {
      onSend: (message) => {
        if (message.kind !== 'append-entries') return [message];
        const { term, head } = message.signed.statement;
        if (led.term !== term) led = { term, entries: head.index };
        return head.index - led.entries < leadsFor ? [message] : [];
      },
      onOverhear: (from, _, message) => {
        if (message.kind !== 'append-entries' || message.signed.signer !== from) return;
        const { term, sequence } = message.signed.statement;
        const known = heartbeats.at(-1)?.signed.statement ?? { term: 0, sequence: 0 };
        // Ignore replayed heartbeats.
        if (term < known.term || (term === known.term && sequence <= known.sequence)) return;
        if (term > known.term) heartbeats.length = 0;
        newestMs = me.nowMs;
        heartbeats.push(message);
        if (heartbeats.length > GHOST_HEARTBEATS) heartbeats.shift();
      },
      onTick: () => {
        const heartbeat = heartbeats.length === 0 ? null : me.random.pick(heartbeats);
        if (heartbeat === null || me.nowMs < nextMs || me.nowMs - newestMs < GHOST_AFTER_MS) return;
        nextMs = me.nowMs + REPLAY_EVERY_MS;
        const { signer, statement } = heartbeat.signed;
        me.log(
          `replays heartbeat ${statement.sequence} of ${signer}, which is silent in term ${statement.term}`,
        );
        me.send('all', heartbeat);
      },
    };
  },
};

const GHOST_HEARTBEATS = 16;
const GHOST_AFTER_MS = 200;

/** Sends lagging nodes an old Proof instead of the current one, or none. */
const staleProofs: TangaroaAttackDescriptor = {
  name: 'stale-proofs',
  tries:
    'answers nodes that are behind with outdated proofs of the term and commit index, or with none (M4, M5)',
  make: (me) => {
    const old: PeerMessage[] = [];
    const withholds = me.random.chance(1, 3);
    return {
      onSend: (message, to) => {
        if (message.kind !== 'proof') return [message];
        if (withholds || old.length === 0) {
          me.log(`withholds its proof of the term and commit index from ${to}`);
          return [];
        }
        me.log(`answers ${to} with an outdated proof of the term and commit index`);
        const { body } = me.random.pick(old) as Extract<PeerMessage, { kind: 'proof' }>;
        return [me.forge.body(me.id, { kind: 'proof', body })];
      },
      onOverhear: (_, __, message) => {
        if (
          message.kind === 'proof' &&
          old.length < OLD_PROOFS &&
          !me.coordinator.isTraitor(message.signed.signer)
        )
          old.push(message);
      },
    };
  },
};

const OLD_PROOFS = 8;

export const REPLAY_ATTACKS: readonly TangaroaAttackDescriptor[] = [replay, ghost, staleProofs];
