/** Traitors that lead with a made-up log, and send their followers different entries, or replace earlier ones. */
import type { Entry } from '../../../../../consensus/model/entry.ts';
import type { LogIndex, NodeId, Term } from '../../../../../consensus/model/ids.ts';
import type { Mark } from '../../../../../consensus/raft/log.ts';
import { Pace } from '../../../adversary/pace.ts';
import type { RaftTraitor } from '../traitor.ts';
import { Coup, dictate } from './coup.ts';
import type { RaftAttack } from './throne.ts';
import { fromBelow } from './throne.ts';

type Make = (me: RaftTraitor) => RaftAttack;

const COUPS_PER_SECOND = 1;

interface Dictator {
  readonly me: RaftTraitor;
  /** Creates an entry that differs from all others. */
  readonly makeEntry: () => Entry;
  readonly tell: (victim: NodeId, entry: Entry) => void;
}

/**
 * Wins fraudulent elections repeatedly. After each, `lead` sends entries that begin `below` entries under the last
 * known commit index.
 */
function coups(below: number, reign: (dictator: Dictator) => void): Make {
  return fromBelow((me) => {
    const pace = new Pace(COUPS_PER_SECOND);
    const coup = new Coup(me, (term) => {
      const previous = me.overheard.markAt((me.overheard.toldTo(me.id) - below) as LogIndex);
      if (previous !== null) reign(dictator(me, term, previous));
    });
    return {
      onTick: () => {
        if (me.overheard.leader !== null && pace.due(me.nowMs) > 0) coup.begin(me.peers);
      },
      onReceive: (message, from) => coup.onReceive(message, from),
    };
  });
}

function dictator(me: RaftTraitor, term: Term, previous: Mark): Dictator {
  return {
    me,
    makeEntry: () => me.entry(previous, term, [me.anyRequest()]),
    tell: (victim, entry) => {
      me.log(
        `tells ${victim} of an entry ${entry.header.index} of its own, and that it is committed`,
      );
      dictate(me, victim, term, previous, [entry]);
    },
  };
}

/** Each follower gets a different entry at the same index. */
export const twoFaces: Make = coups(0, ({ me, makeEntry, tell }) => {
  for (const victim of me.peers) tell(victim, makeEntry());
});

/** All followers but one get the same entry. */
export const singleOut: Make = coups(0, ({ me, makeEntry, tell }) => {
  const alone = me.random.pick(me.peers);
  const [shared, own] = [makeEntry(), makeEntry()];
  for (const victim of me.peers) tell(victim, victim === alone ? own : shared);
});

/** One follower gets an entry as committed that no other node gets. */
export const commitEarly: Make = coups(0, ({ me, makeEntry, tell }) =>
  tell(me.random.pick(me.peers), makeEntry()),
);

/** All followers get another entry in place of the last committed one. */
export const takeBack: Make = coups(1, ({ me, makeEntry, tell }) => {
  const entry = makeEntry();
  for (const victim of me.peers) tell(victim, entry);
});
