/**
 * Leaders that try to make one voter commit another entry than the others. A false proof for an entry that commits
 * anyway would do no harm, even if a node accepted it.
 */
import { parentPosition, positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { AppendEntries } from '../../../src/consensus/model/message.ts';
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

/** The victim may fetch the true entry first, so the leader tries several times. */
const DECEPTIONS = 3;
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

/** Deceives one voter, and then continues with the attack `next`. */
function deceiveOneVoter(deceive: Deception, next: MakeAttack): MakeAttack {
  return (me) => {
    const later = next(me);
    let [left, nextMs] = [DECEPTIONS, 0];
    let entries: readonly Entry[] = [];
    return {
      onReceive: (message, from) => later.onReceive?.(message, from, me) ?? [message],
      onSend: (message, to) => {
        if (me.nowMs < nextMs) return [message];
        if (left === 0) return later.onSend?.(message, to, me) ?? [message];
        if (message.kind !== 'append-entries' || to !== me.coordinator.honest.at(-1))
          return [message];
        const isNext = message.signed.statement.previous.hash === entries.at(-1)?.hash;
        entries = [...(isNext ? entries : []), ...message.entries];
        const rival = entries[0] === undefined ? null : rivalOf(me, entries[0]);
        if (rival === null) {
          entries = [];
          return [message];
        }
        const lie = deceive(me, { entries, rival, last: message });
        if (lie === null) return [];
        [left, nextMs, entries] = [left - 1, me.nowMs + PAUSE_MS, []];
        return [lie];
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
