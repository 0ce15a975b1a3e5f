/** Attacks with valid certificates: withheld, shown late, or used for something that they do not prove. */
import {
  electionBaseOf,
  certifiedPosition,
  type Certificate,
} from '../../../src/consensus/model/certificate.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage, RequestVote } from '../../../src/consensus/model/message.ts';
import {
  compareCertificateRanks,
  type CertificateRank,
} from '../../../src/consensus/model/position.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor, TangaroaAttack, TangaroaAttackDescriptor } from '../traitor.ts';
import {
  assemblePrepareCertificate,
  forgeOldTermCertificate,
  findHighestElectionBase,
  honestVotersNeeded,
  findNextHigherElectionBase,
} from './certificates-assembled.ts';

/** Calls `onRequest` once for each honest candidate, term and base that asks for votes. */
function onVoteRequests(onRequest: (request: RequestVote) => void, me: Traitor): TangaroaAttack {
  let last = '';
  return {
    onOverhear: (from, _, message) => {
      if (message.kind !== 'request-vote' || me.coordinator.isTraitor(from)) return;
      const { term, base } = message.signed.statement;
      const key = `${me.nowMs} ${from} ${term} ${base.hash}`;
      if (key === last) return;
      last = key;
      onRequest(message);
    },
  };
}

/**
 * Ends the traitor's term after an entry is accepted, but before it is prepared. The leader sends entries to just
 * enough honest voters to form a quorum with the traitors, and withholds its own Responses. It resigns once those
 * voters have accepted. Only the traitors can then prove that a quorum accepted.
 */
function makeTrap(
  me: Traitor,
  onSprung: (term: number, proof: Certificate) => void,
): TangaroaAttack {
  const partsOf = new Map<number, ReadonlySet<NodeId>>();
  const sprung = new Set<number>();
  const recipients = (term: number): ReadonlySet<NodeId> => {
    const known = partsOf.get(term);
    if (known !== undefined) return known;
    const left = [...me.coordinator.honest];
    while (left.length > honestVotersNeeded(me)) left.splice(me.random.below(left.length), 1);
    const chosen = new Set([...left, ...me.coordinator.traitors]);
    partsOf.set(term, chosen);
    return chosen;
  };
  return {
    onSend: (message, to) => {
      if (message.kind === 'append-entries-response') return [];
      if (message.kind !== 'append-entries') return [message];
      const { term } = message.signed.statement;
      return sprung.has(term) || !recipients(term).has(to) ? [] : [message];
    },
    onOverhear: (_, __, message) => {
      if (message.kind !== 'append-entries-response') return;
      const { term } = message.signed.statement;
      if (me.coordinator.candidateOf(term) !== me.id || sprung.has(term) || me.status.term > term)
        return;
      const proof = assemblePrepareCertificate(me, term);
      if (proof === null) return;
      sprung.add(term);
      me.log(
        `resigns term ${term}: only traitors have a quorum certificate for entry ${certifiedPosition(proof).index}`,
      );
      me.send('all', me.forge.resignation(me.id, term, term + 1));
      onSprung(term, proof);
    },
  };
}

type Show = 'suspect' | 'refusal' | 'request';

/** Whether a message would reveal the hidden entry or its certificate. */
function revealsEntry(message: PeerMessage, hidden: Hash): boolean {
  switch (message.kind) {
    case 'suspect':
    case 'request-vote':
    case 'vote-refusal':
      return message.certificate?.hash === hidden;
    case 'entries':
      return message.body.entries.some(({ hash }) => hash === hidden);
    default:
      return false;
  }
}

/**
 * Builds certificates that no honest node has. The traitor reveals each one late and only once, sometimes to a single
 * node.
 */
const withheld: TangaroaAttackDescriptor = {
  name: 'withheld-certificate',
  tries:
    'withholds a quorum certificate, reveals it late, and never serves its entries (E2, E3, E5)',
  suspectsTraitors: true,
  make: (me) => {
    const show = me.random.pick<Show>(['suspect', 'refusal', 'request']);
    const serves = me.random.chance(1, 2);
    let hidden: RankedElectionBase | null = null;
    const trap = makeTrap(me, (term, proof) => {
      hidden = electionBaseOf(proof);
      if (show !== 'suspect') return;
      const who = me.random.chance(1, 2) ? 'all' : me.coordinator.candidateOf(term + 1);
      me.send(who, me.forge.suspect(me.id, term + 1, 'resigned', proof));
    });
    const filterRevealing = (
      message: PeerMessage,
      { position }: RankedElectionBase,
    ): readonly PeerMessage[] => {
      if (message.kind === 'entries') return serves ? [message] : [];
      if (message.kind === 'request-vote' && show === 'request') {
        me.log(`reveals a withheld quorum certificate in term ${message.signed.statement.term}`);
        return [message];
      }
      // The honest core would reveal the certificate here. Send only its Suspects, without the certificate.
      if (message.kind !== 'suspect' || message.certificate?.hash !== position.hash) return [];
      const { wanted, reason } = message.signed.statement;
      return [me.forge.suspect(me.id, wanted, reason)];
    };
    const requests = onVoteRequests(({ signed: { signer, statement } }) => {
      if (hidden === null || hidden.rank.term >= statement.term) return;
      if (compareCertificateRanks(hidden.rank, statement.baseRank) <= 0) return;
      const refusal = show === 'refusal' ? me.forge.refusal(me.id, statement.term, hidden) : null;
      if (refusal === null) return;
      me.log(`refuses ${signer} in term ${statement.term} with a withheld quorum certificate`);
      me.send(signer, refusal);
    }, me);
    return {
      onSend: (message, to) => {
        const left = trap.onSend?.(message, to, me) ?? [message];
        const kept = hidden;
        if (kept === null) return left;
        return left.flatMap((one) =>
          revealsEntry(one, kept.position.hash) ? filterRevealing(one, kept) : [one],
        );
      },
      onOverhear: (from, to, message) => {
        trap.onOverhear?.(from, to, message, me);
        requests.onOverhear?.(from, to, message, me);
      },
    };
  },
};

const TERMS_SEARCHED = 3;

/**
 * Attempts the attack that N5 prevents. The traitor ends its terms after an entry is accepted but before it is
 * prepared, and then sends certificates for entries below the base.
 */
const belowBase: TangaroaAttackDescriptor = {
  name: 'below-base',
  tries:
    "offers one term's acknowledgements as a quorum certificate for an earlier term's entry (N5)",
  make: (me) => {
    const refused = new Set<string>();
    const trap = makeTrap(me, () => undefined);
    const offer = (term: number, rank: CertificateRank): RankedElectionBase | null => {
      for (let earlier = term - 1; earlier >= Math.max(2, term - TERMS_SEARCHED); earlier--) {
        const base = forgeOldTermCertificate(me, earlier);
        if (base !== null && compareCertificateRanks(base.rank, rank) > 0) return base;
      }
      return null;
    };
    const requests = onVoteRequests(({ signed: { signer, statement } }) => {
      const { term, baseRank } = statement;
      const key = `${term} ${statement.base.hash}`;
      const base = refused.has(key) ? null : offer(term, baseRank);
      const refusal = base === null ? null : me.forge.refusal(me.id, term, base);
      if (base === null || refusal === null) return;
      refused.add(key);
      const { rank } = base;
      me.log(
        `refuses ${signer} in term ${term} with a quorum certificate of term ${rank.term} for entry ${rank.index}, which is from an earlier term`,
      );
      me.send(signer, refusal);
    }, me);
    return {
      onSend: (message, to) => trap.onSend?.(message, to, me) ?? [message],
      onOverhear: (from, to, message) => {
        trap.onOverhear?.(from, to, message, me);
        requests.onOverhear?.(from, to, message, me);
      },
    };
  },
};

/** Refuses every RequestVote, each time with the next higher certificate. */
const drip: TangaroaAttackDescriptor = {
  name: 'drip',
  tries:
    'refuses each RequestVote with the next higher quorum certificate (E3: one refusal per voter and term)',
  make: (me) => {
    let term = 0;
    let shown: CertificateRank | null = null;
    return onVoteRequests(({ signed: { signer, statement } }) => {
      if (statement.term !== term) shown = null;
      term = statement.term;
      const above =
        shown !== null && compareCertificateRanks(shown, statement.baseRank) > 0
          ? shown
          : statement.baseRank;
      const next = findNextHigherElectionBase(me, above, term);
      const refusal = next === null ? null : me.forge.refusal(me.id, term, next);
      if (next === null || refusal === null) return;
      shown = next.rank;
      me.log(
        `refuses ${signer} in term ${term} with a quorum certificate of term ${next.rank.term} for entry ${next.rank.index}`,
      );
      me.send(signer, refusal);
    }, me);
  },
};

/**
 * Never votes. The traitor refuses every RequestVote with the highest available certificate, even one that does not
 * outrank the candidate's base.
 */
const refuseAll: TangaroaAttackDescriptor = {
  name: 'refuse-all',
  tries:
    'refuses every candidate with the highest quorum certificate it can make, and never votes (E3)',
  make: (me) => {
    const serves = me.random.chance(1, 2);
    const requests = onVoteRequests(({ signed: { signer, statement } }) => {
      const { term } = statement;
      const highest = findHighestElectionBase(me, term);
      const refusal = highest === null ? null : me.forge.refusal(me.id, term, highest);
      if (highest === null || refusal === null) return;
      const { rank } = highest;
      me.log(
        `refuses ${signer} in term ${term} with a quorum certificate of term ${rank.term} for entry ${rank.index}`,
      );
      me.send(signer, refusal);
    }, me);
    return {
      ...requests,
      onSend: (message) => {
        const { kind } = message;
        return kind === 'vote' || (kind === 'entries' && !serves) ? [] : [message];
      },
    };
  },
};

export const VALID_CERTIFICATE_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  withheld,
  belowBase,
  drip,
  refuseAll,
];
