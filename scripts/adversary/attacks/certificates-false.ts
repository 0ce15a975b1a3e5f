/**
 * Attacks that send certificates without a quorum, in every message type that carries a certificate. They certify
 * made-up entries, so a node that accepted one would diverge. `test/crypto/certificates.test.ts` covers each kind of
 * invalid certificate.
 */
import {
  electionBaseOf,
  type Certificate,
  type CommitCertificate,
  type SuspicionCertificate,
} from '../../../src/consensus/model/certificate.ts';
import { positionOf, type Entry, type VoteBundle } from '../../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage, TermProof } from '../../../src/consensus/model/message.ts';
import type { NodeStatement, Signed } from '../../../src/consensus/model/statement.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/**
 * The pause between invalid certificates. Each one makes the receiver close the link, so the traitor needs the pause to
 * take part in the protocol.
 */
const SHOW_EVERY_MS = 400;
const ENTRIES_BELOW = 8;

/**
 * Pads the traitors' signatures to a quorum: with duplicates, with copies under other nodes' names, or with real
 * signatures of another statement. Sometimes it adds nothing.
 */
function padSignatures<S extends NodeStatement>(
  { coordinator, random }: Traitor,
  own: readonly Signed<S>[],
  overheard: readonly Signed<S>[],
): readonly Signed<S>[] {
  const first = own[0] as Signed<S>;
  const names = coordinator.honest.slice(0, Math.max(0, coordinator.quorum - own.length));
  const others = random.pick([
    [],
    names.map(() => first),
    names.map((signer) => ({ ...first, signer })),
    names.flatMap((id) => overheard.findLast(({ signer }) => signer === id) ?? []),
  ]);
  return [...own, ...others].sort((a, b) => (a.signer < b.signer ? -1 : 1));
}

/** Makes up an entry that no leader proposed. It follows the leader's newest head, or replaces a recent entry. */
function makeUpEntry({ coordinator, forge, random, status }: Traitor): Entry | null {
  const { overheard } = coordinator;
  const newest = overheard.appends.findLast(({ statement }) => statement.term === status.term);
  const head = newest?.statement.head ?? status.committed;
  const index = Math.max(1, head.index - random.pick([0, 0, 0, 1, 2, 5]));
  const parent = overheard.chainTo(head.hash, index)?.[0];
  if (parent === undefined || overheard.requests.length === 0) return null;
  const content = { kind: 'batch', requests: [random.pick(overheard.requests)] } as const;
  return forge.entry(parent, status.term, content);
}

function certificateFor<P extends Certificate['phase']>(
  me: Traitor,
  phase: P,
  entry: Entry,
): Certificate<P> {
  const { overheard, traitors } = me.coordinator;
  const { header, hash } = entry;
  const position = positionOf(entry);
  const own = traitors.map((id) => me.forge.response(id, header.term, position, position).signed);
  const real = overheard.responses.filter(({ statement }) => statement.term === header.term);
  return { phase, headers: [header], hash, responses: padSignatures(me, own, real) };
}

function proof(me: Traitor, term: TermProof, commit: CommitCertificate | null = null): PeerMessage {
  return me.forge.body(me.id, { kind: 'proof', body: { term, commit } });
}

/** S2: forges a suspicion certificate for a term that no quorum asked for. */
export function forgeSuspicionCertificate(me: Traitor, term: number): SuspicionCertificate {
  const { traitors, overheard } = me.coordinator;
  const own = traitors.map((id) => me.forge.suspect(id, term, 'silent').signed);
  return { suspects: padSignatures(me, own, overheard.suspects) };
}

/** E4: forges a vote bundle for a base that no quorum voted for. */
export function forgeVoteBundle(me: Traitor, term: number, base: RankedElectionBase): VoteBundle {
  const { traitors, overheard } = me.coordinator;
  const own = traitors.map((id) => me.forge.vote(id, term, base).signed);
  return { votes: padSignatures(me, own, overheard.votes) };
}

/** Each function builds a message with a false proof. Some of these proofs certify the made-up `entry`. */
const FALSE_PROOF_MESSAGES: readonly ((
  me: Traitor,
  entry: Entry,
  term: number,
) => PeerMessage | null)[] = [
  (me, entry) =>
    me.forge.suspect(me.id, me.status.term + 1, 'silent', certificateFor(me, 'prepare', entry)),
  (me, entry) => proof(me, { type: 'prepare', certificate: certificateFor(me, 'prepare', entry) }),
  (me, entry) => proof(me, { type: 'genesis' }, certificateFor(me, 'commit', entry)),
  // M1: a leader's signature does not cover the attached certificate, so an invalid one must not convict the leader.
  (me, entry) => {
    const newest = me.coordinator.overheard.recorded.findLast(
      ({ message: { kind, signed } }) =>
        kind === 'append-entries' &&
        'term' in signed.statement &&
        signed.statement.term === me.status.term,
    )?.message;
    if (newest?.kind !== 'append-entries') return null;
    return { ...newest, commit: certificateFor(me, 'commit', entry) };
  },
  (me, entry, from) => {
    const term = me.coordinator.nextTraitorTerm(from);
    const base = electionBaseOf(certificateFor(me, 'prepare', entry));
    const suspicion = forgeSuspicionCertificate(me, term);
    return me.forge.requestVote(me.coordinator.candidateOf(term), term, base, suspicion);
  },
  (me, _, term) =>
    proof(me, { type: 'suspicion', certificate: forgeSuspicionCertificate(me, term) }),
  (me, _, term) =>
    proof(me, { type: 'bundle', bundle: forgeVoteBundle(me, term, me.forge.genesisBase) }),
];

const relabel: TangaroaAttackDescriptor = {
  name: 'forged-certificates',
  tries:
    'shows quorum certificates whose signatures are too few, repeated, or of other signers or entries (N5, S2, E4)',
  make: (me) => {
    /** The made-up entries, kept so that the traitor can serve them to a node that accepts the false proof. */
    const madeUp = new Map<Hash, Entry>();
    let nextMs = 0;
    const show = (to: NodeId, make: (entry: Entry) => PeerMessage | null): boolean => {
      const entry = me.nowMs < nextMs ? null : makeUpEntry(me);
      const message = entry === null ? null : make(entry);
      if (entry === null || message === null) return false;
      nextMs = me.nowMs + SHOW_EVERY_MS;
      madeUp.set(entry.hash, entry);
      me.log(`sends ${to} an invalid proof for entry ${entry.header.index} in a ${message.kind}`);
      me.send(to, message);
      return true;
    };
    return {
      onSend: (message, to) => {
        const carriesOne = message.kind === 'append-entries' || message.kind === 'entries';
        if (!carriesOne || me.coordinator.isTraitor(to)) return [message];
        const isShown = show(to, (entry) => {
          const commit = certificateFor(me, 'commit', entry);
          if (message.kind === 'append-entries') return { ...message, commit };
          return me.forge.body(me.id, { kind: 'entries', body: { ...message.body, commit } });
        });
        return isShown ? [] : [message];
      },
      onReceive: (message, from) => {
        if (message.kind !== 'fetch-entries') return [message];
        const entry = madeUp.get(message.body.head.hash);
        if (entry === undefined) return [message];
        // Include the preceding entries, because the receiver may be a little behind.
        const entries = [entry];
        for (let i = 0; i < ENTRIES_BELOW; i++) {
          const below = me.coordinator.overheard.entries.get(entries[0]?.header.parent as Hash);
          if (below !== undefined && below.header.index > 1) entries.unshift(below);
        }
        const commit = certificateFor(me, 'commit', entry);
        const body = { entries, headers: [], leader: null, commit };
        me.log(`serves ${from} the made-up entry ${entry.header.index}`);
        me.send(from as NodeId, me.forge.body(me.id, { kind: 'entries', body }));
        return [];
      },
      onOverhear: (from, _, message) => {
        if (message.kind !== 'request-vote' || me.coordinator.isTraitor(from)) return;
        const { term } = message.signed.statement;
        show(from, (entry) => {
          const base = electionBaseOf(certificateFor(me, 'prepare', entry));
          return base.rank.term < term ? me.forge.refusal(me.id, term, base) : null;
        });
      },
      onTick: () => {
        const term = me.status.term + me.random.pick([1, 2, 1_000]);
        const makeMessage = me.random.pick(FALSE_PROOF_MESSAGES);
        show(me.random.pick(me.coordinator.honest), (entry) => makeMessage(me, entry, term));
      },
    };
  },
};

export const FALSE_CERTIFICATE_ATTACKS: readonly TangaroaAttackDescriptor[] = [relabel];
