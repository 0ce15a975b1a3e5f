/**
 * Answers to fetches that hide a forged election in an entry of index 0. No log can hold that entry, but a node that
 * did not verify it would still use its votes (M1, M4).
 */
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { AppendEntries, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import { throttle } from '../pace.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { INVALID_ENTRY_REWRITES } from './entry-defects.ts';
import type { EntryRewrite } from './leader-chain.ts';

const ANNOUNCE_EVERY_MS = 250;
const ENTRIES_AHEAD = 200;
const TERMS_AHEAD = 1_000;
/** A node must have handled the forged election before it verifies the forged request. */
const SECOND_ANSWER_DELAY_MS = 50;

function answerWith(
  me: Traitor,
  entry: Entry,
  leader: AppendEntries['signed'] | null,
): PeerMessage {
  const body = { entries: [entry], headers: [], leader, commit: null };
  return me.forge.body(me.id, { kind: 'entries', body });
}

/** An answer in which the traitor's vote alone elects the leader of `term`, with `position` as its base. */
function forgedElection(me: Traitor, term: number, position: Position): PeerMessage {
  const rank = { ...me.forge.genesisBase.rank, index: position.index };
  const { signed } = me.forge.vote(me.id, term, { rank, position, certificate: null });
  const { header, hash } = me.coordinator.genesis.entry;
  const parent = { header: { ...header, index: -1 as LogIndex }, hash };
  return answerWith(
    me,
    me.forge.entry(parent, term, { kind: 'term', bundle: { votes: [signed] } }),
    null,
  );
}

/** A base that lacks committed entries would prove a fork, on which a node halts permanently (E5). */
export const forgedForkAttack: TangaroaAttackDescriptor = {
  name: 'forged-fork',
  tries:
    'answers fetches with a forged election that contradicts the log, to halt the nodes (M1, E5)',
  make: (me) => ({
    onTick: throttle(ANNOUNCE_EVERY_MS, () => {
      const { committed, term } = me.status;
      const index = (committed.index + ENTRIES_AHEAD) as LogIndex;
      me.log(`announces the nonexistent entry ${index}`);
      me.send('all', me.forge.response(me.id, term, { ...committed, index }));
    }),
    onReceive: (message, from) => {
      if (message.kind !== 'fetch-entries') return [message];
      const term = me.status.term + TERMS_AHEAD;
      me.log(`answers ${from} with a forged election for term ${term}`);
      me.send(from as NodeId, forgedElection(me, term, me.forge.genesisBase.position));
      return [];
    },
  }),
};

interface Forgery {
  readonly entry: Entry;
  readonly announcement: AppendEntries;
}

/** Continues the message's chain with a forged request; null unless the message ends with requests to imitate. */
function forgeAfter(me: Traitor, { entries, signed }: AppendEntries): Forgery | null {
  const last = entries.at(-1);
  if (last?.content.kind !== 'batch') return null;
  const { term, sequence } = signed.statement;
  const addForgedRequest = INVALID_ENTRY_REWRITES.get('forged request') as EntryRewrite;
  const entry = addForgedRequest(me.forge.entry(last, term, last.content), last, me);
  const head = positionOf(entry);
  const announcement = me.forge.append(me.id, {
    term,
    previous: head,
    head,
    sequence: sequence + 1,
  });
  return { entry, announcement };
}

/** Voters skip the clients' signatures up to the leader's base, because a quorum has checked them (N2). */
export const forgedBaseAttack: TangaroaAttackDescriptor = {
  name: 'forged-base',
  tries:
    'leads, and presents an entry with a forged request as the base of its election (M1, C1, N2)',
  make: (me) => {
    let forgery: Forgery | null = null;
    return {
      onSend: (message) => {
        if (message.kind !== 'append-entries') return [message];
        const { term, head } = message.signed.statement;
        if (forgery?.entry.header.term !== term) forgery = forgeAfter(me, message);
        if (forgery === null) return [message];
        const { entry, announcement } = forgery;
        return head.index < entry.header.index ? [message, announcement] : [announcement];
      },
      onReceive: (message, from) => {
        if (message.kind !== 'fetch-entries' || message.body.head.hash !== forgery?.entry.hash)
          return [message];
        const { entry, announcement } = forgery;
        const to = from as NodeId;
        me.log(`presents the forged entry ${entry.header.index} to ${to} as its base`);
        me.send(to, forgedElection(me, entry.header.term, positionOf(entry)));
        me.delay(SECOND_ANSWER_DELAY_MS, () =>
          me.send(to, answerWith(me, entry, announcement.signed)),
        );
        return [];
      },
    };
  },
};
