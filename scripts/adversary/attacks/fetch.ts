/** Attacks on fetches: misleading answers, Responses for positions that do not exist, and endless requests. */
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import {
  certifiedPosition,
  type CommitCertificate,
} from '../../../src/consensus/model/certificate.ts';
import {
  payloadBytesOf,
  type Entry,
  type HashedHeader,
} from '../../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import type { Hash, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody, FetchEntriesBody } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';

type Answer = Pick<FetchedEntriesBody, 'entries' | 'headers'> & Partial<FetchedEntriesBody>;

const MADE_UP_ENTRIES = 5;

function junk(me: Traitor, what: string): Hash {
  return me.coordinator.context.digest(utf8(`${me.nowMs} ${what}`));
}

/**
 * Makes up entries of the current term with real requests. The entries follow `parent`, or a nonexistent hash if
 * `parent` is null.
 */
function madeUp(me: Traitor, from: number, parent: HashedHeader | null): readonly Entry[] {
  const { requests } = me.coordinator.overheard;
  const { header, hash } = parent ?? me.coordinator.genesis.entry;
  let below: HashedHeader = {
    header: { ...header, index: (from - 1) as LogIndex },
    hash: parent === null ? junk(me, 'nowhere') : hash,
  };
  const entries: Entry[] = [];
  for (let i = 0; i < MADE_UP_ENTRIES; i++) {
    const content = {
      kind: 'batch',
      requests: requests.length === 0 ? [] : [me.random.pick(requests)],
    } as const;
    const entry = me.forge.entry(below, me.status.term, content);
    entries.push(entry);
    below = entry;
  }
  return entries;
}

function newestStatement(me: Traitor): FetchedEntriesBody['leader'] {
  const { appends } = me.coordinator.overheard;
  return appends.findLast(({ statement }) => statement.term === me.status.term) ?? null;
}

function commits(me: Traitor): readonly CommitCertificate[] {
  return me.coordinator.overheard.certificates.filter(
    (certificate): certificate is CommitCertificate => certificate.phase === 'commit',
  );
}

/**
 * Builds the answer that an honest node would give, limited to `count` entries. Returns null if the traitors have not
 * overheard all of its data.
 */
function honestAnswer(me: Traitor, { from, head }: FetchEntriesBody, count: number): Answer | null {
  const chain = me.coordinator.overheard.chainTo(head.hash, from);
  if (chain === null || chain.length > limits.fetchHeadersMax) return null;
  const entries: Entry[] = [];
  let bytes = 0;
  for (const { hash } of chain.slice(0, count)) {
    const entry = me.coordinator.overheard.entries.get(hash);
    if (entry === undefined) return null;
    bytes += payloadBytesOf([entry]);
    if (entries.length > 0 && bytes > limits.fetchBytesMax) break;
    entries.push(entry);
  }
  return { entries, headers: chain.slice(entries.length).map(({ header }) => header) };
}

function headersFrom(me: Traitor, parent: Entry): readonly EntryHeader[] {
  const link: HashedHeader = { header: parent.header, hash: parent.hash };
  return madeUp(me, parent.header.index + 1, link).map(({ header }) => header);
}

type Poison = (me: Traitor, asked: FetchEntriesBody) => Answer | null;

const ANSWERS: Readonly<Record<string, Poison>> = {
  'entries on nothing': (me, { from }) => ({ entries: madeUp(me, from, null), headers: [] }),
  /**
   * E5: made-up entries that fork off directly above the receiver's commit index, sent with a real statement of the
   * leader.
   */
  'another fork': (me, { from, head }) => {
    const chain = me.coordinator.overheard.chainTo(head.hash, Math.max(1, from - 1));
    const entries = madeUp(me, from, chain?.[0] ?? null);
    return { entries, headers: [], leader: newestStatement(me) };
  },
  'one entry': (me, asked) => honestAnswer(me, asked, 1),
  'no entry': (me, asked) => honestAnswer(me, asked, 0),
  'unrelated headers': (me, asked) => {
    const right = honestAnswer(me, asked, MADE_UP_ENTRIES);
    const last = right?.entries.at(-1);
    return right === null || last === undefined
      ? null
      : { entries: right.entries, headers: headersFrom(me, last) };
  },
  /**
   * E5: correct entries with a random commit certificate. The receiver may use the certificate only if the answer's
   * headers lead to it.
   */
  'an old certificate': (me, asked) => {
    const right = honestAnswer(me, asked, limits.fetchEntriesMax);
    const known = commits(me);
    if (right === null || known.length === 0) return null;
    return { ...right, commit: me.random.pick(known) };
  },
  'entries from the beginning': (me) => {
    const newest = commits(me).at(-1);
    if (newest === undefined) return null;
    const asked = { from: 2 as LogIndex, head: certifiedPosition(newest) };
    const right = honestAnswer(me, asked, MADE_UP_ENTRIES);
    return right === null ? null : { ...right, commit: newest };
  },
};

/** How many copies of an answer the attack sometimes sends. The receiver must count only the first as progress. */
const COPIES = 3;
const HINT_EVERY_MS = 250;

/** Gives misleading answers to fetches, and sends Responses for positions that do not exist. */
export const poisonedFetchAttack: TangaroaAttackDescriptor = {
  name: 'poisoned-fetch',
  tries:
    'answers fetches with garbage, other forks, one entry at a time, or proofs of something else (N2, F4, E5)',
  make: (me) => {
    const answer = (to: NodeId, asked: FetchEntriesBody): void => {
      const what = me.random.pick(Object.keys(ANSWERS));
      const made = ANSWERS[what]?.(me, asked) ?? null;
      if (made === null) return;
      me.log(`answers ${to} from ${asked.from} with ${what}`);
      const body: FetchedEntriesBody = { leader: null, commit: null, ...made };
      const message = me.forge.body(me.id, { kind: 'entries', body });
      for (let i = me.random.chance(1, 8) ? COPIES : 1; i > 0; i--) me.send(to, message);
    };
    return {
      onReceive: (message, from) => {
        if (message.kind !== 'fetch-entries') return [message];
        answer(from as NodeId, message.body);
        return [];
      },
      onTick: throttle(HINT_EVERY_MS, () => {
        const { committed, term } = me.status;
        const index = (committed.index + me.random.between(1, 200)) as LogIndex;
        const position: Position = { index, hash: junk(me, 'hint') };
        const to = me.random.pick(me.coordinator.honest);
        if (me.random.chance(3, 4)) {
          me.log(`announces the nonexistent entry ${index} to ${to}`);
          me.send(to, me.forge.response(me.id, term, position));
        } else answer(to, { from: (committed.index + 1) as LogIndex, head: position });
      }),
    };
  },
};

const ASK_EVERY_MS = 100;
const REQUESTS_PER_BURST = 3;

/** Fetches everything from all nodes, again and again. */
const fetchFlood: TangaroaAttackDescriptor = {
  name: 'fetch-flood',
  tries:
    'asks every node for entries faster than they are served, and for nonexistent entries (F5)',
  make: (me) => {
    return {
      onTick: throttle(ASK_EVERY_MS, () => {
        const { committed } = me.status;
        const to = me.random.pick(me.coordinator.honest);
        me.log(`asks ${to} ${REQUESTS_PER_BURST} times`);
        for (let i = 0; i < REQUESTS_PER_BURST; i++) {
          const below = me.random.pick([0, 5, 50, 1_000]);
          const from = Math.max(1, committed.index + 3 - me.random.between(0, below + 4));
          const hash = me.random.chance(1, 2) ? committed.hash : junk(me, `question ${i}`);
          const head = { index: committed.index, hash };
          const body: FetchEntriesBody = { from: from as LogIndex, head };
          me.send(to, me.forge.body(me.id, { kind: 'fetch-entries', body }));
        }
      }),
    };
  },
};

export const FETCH_ATTACKS: readonly TangaroaAttackDescriptor[] = [poisonedFetchAttack, fetchFlood];
