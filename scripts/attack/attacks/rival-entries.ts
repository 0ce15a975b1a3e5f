/**
 * Leaders that try to make one voter commit another entry than the others. A false proof for an entry that commits
 * anyway would do no harm, even if a node accepted it.
 */
import { parentPosition, positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { AppendEntries, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../../adversary/traitor.ts';
import { makeEntry } from '../../lib/protocol/make-entry.ts';

type MakeAttack = TangaroaAttackDescriptor['make'];

/**
 * Builds the message that the victim gets in place of `entries`, which the leader has held back. `last` brought the last
 * of them, and `rival` replaces the first. Returns null to hold back a further entry.
 */
type Deception = (
  me: Traitor,
  held: { readonly entries: readonly Entry[]; readonly rival: Entry; readonly last: AppendEntries },
) => AppendEntries | null;

interface Hold {
  readonly untilMs: number;
  readonly rival: Entry;
  /** The true entries, from the one that `rival` replaces. */
  readonly entries: Entry[];
  readonly messages: { readonly message: PeerMessage; readonly to: NodeId }[];
}

/** How long the leader holds back its messages. If all waiting requests are in one entry, no further entry follows. */
const HOLD_MS = 100;
/** More holds could cost the leader its term (S5) before its next attack begins. */
const HOLDS_MAX = 10;
/** The time for the victim to restore the link, which it closes after an invalid message. */
const PAUSE_MS = 400;

/** An entry in place of `entry`, which repeats an earlier request. The writes of `entry` are lost in it. */
function rivalOf(me: Traitor, { header, content }: Entry): Entry | null {
  const { overheard } = me.coordinator;
  const parent = overheard.links.get(header.parent);
  const [earlier] = overheard.requests;
  if (parent === undefined || earlier === undefined || content.kind !== 'batch') return null;
  return me.forge.entry(parent, header.term, { ...content, requests: [earlier] }, header.timestamp);
}

/**
 * Deceives one voter, and then continues with the attack `next`. Until the lie is complete, the leader holds back its
 * messages to all peers. Otherwise the victim could fetch the true entry from them first.
 */
function deceiveOneVoter(deceive: Deception, next: MakeAttack): MakeAttack {
  return (me) => {
    const later = next(me);
    let [holdsLeft, laterMs] = [HOLDS_MAX, Infinity];
    let hold: Hold | null = null;
    const release = (held: Hold['messages']): void => {
      hold = null;
      if (holdsLeft === 0) laterMs = me.nowMs + PAUSE_MS;
      for (const { message, to } of held) me.send(to, message);
    };
    const beginHold = (message: PeerMessage): Hold | null => {
      const first = message.kind === 'append-entries' ? message.entries[0] : undefined;
      const rival = first === undefined || holdsLeft === 0 ? null : rivalOf(me, first);
      if (rival === null) return null;
      holdsLeft--;
      return { untilMs: me.nowMs + HOLD_MS, rival, entries: [], messages: [] };
    };
    return {
      onReceive: (message, from) => later.onReceive?.(message, from, me) ?? [message],
      onTick: () => {
        if (hold !== null && me.nowMs >= hold.untilMs) release(hold.messages);
      },
      onSend: (message, to) => {
        if (me.nowMs >= laterMs) return later.onSend?.(message, to, me) ?? [message];
        hold ??= beginHold(message);
        if (hold === null) return [message];
        const { rival, entries, messages } = hold;
        messages.push({ message, to });
        if (message.kind !== 'append-entries' || to !== me.coordinator.honest.at(-1)) return [];
        const tip = entries.at(-1)?.hash ?? rival.header.parent;
        if (message.signed.statement.previous.hash !== tip) return [];
        entries.push(...message.entries);
        const lie = deceive(me, { entries, rival, last: message });
        if (lie === null) return [];
        me.send(to, lie);
        holdsLeft = 0;
        release(messages.filter((one) => one.to !== to || one.message.kind !== 'append-entries'));
        return [];
      },
    };
  };
}

/** N5: the rival entry comes with a commit certificate that only the traitors have signed. */
export function commitRivalEntry(next: MakeAttack): MakeAttack {
  return deceiveOneVoter((me, { rival, last }) => {
    const head = positionOf(rival);
    const { header, hash } = rival;
    const responses = me.coordinator.traitors.map(
      (id) => me.forge.response(id, header.term, head, head).signed,
    );
    me.log(`tells one voter that another entry ${head.index} is committed`);
    const commit = { phase: 'commit', headers: [header], hash, responses } as const;
    return me.forge.append(me.id, { ...last.signed.statement, head }, [rival], commit);
  }, next);
}

/**
 * N2: the rival entry comes below the true later ones, under the true head. Without the hash chain, the quorum's
 * signatures on that head would commit the rival.
 */
export function breakHashChain(next: MakeAttack): MakeAttack {
  return deceiveOneVoter((me, { entries: [, ...above], rival, last }) => {
    if (above.length === 0) return null;
    const chain = [rival];
    for (const { header, payload, content } of above) {
      const parent = (chain.at(-1) as Entry).hash;
      chain.push(makeEntry({ ...header, parent }, payload, content, me.coordinator.context.digest));
    }
    me.log(`shows one voter another entry ${rival.header.index} below the true later entries`);
    const previous = parentPosition(rival.header);
    return me.forge.append(me.id, { ...last.signed.statement, previous }, chain);
  }, next);
}
