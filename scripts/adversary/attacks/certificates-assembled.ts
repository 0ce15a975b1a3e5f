/**
 * Certificates that the traitors assemble from overheard Responses and their own. Honest nodes may hold the same
 * certificates.
 */
import {
  electionBaseOf,
  certificateRankOf,
  type Certificate,
} from '../../../src/consensus/model/certificate.ts';
import { limits } from '../../../src/base/limits.ts';
import type { HashedHeader } from '../../../src/consensus/model/entry.ts';
import type { Hash, NodeId } from '../../../src/consensus/model/ids.ts';
import {
  compareCertificateRanks,
  type Position,
  type CertificateRank,
} from '../../../src/consensus/model/position.ts';
import type { ResponseStatement, Signed } from '../../../src/consensus/model/statement.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { Traitor } from '../traitor.ts';

type Response = Signed<ResponseStatement>;

/** How many honest voters a quorum needs besides the traitors. */
export function honestVotersNeeded(me: Traitor): number {
  return Math.max(1, me.coordinator.quorum - me.coordinator.traitors.length);
}

function honestResponses(me: Traitor, term: number): readonly Response[] {
  return me.coordinator.overheard.responses.filter(
    ({ signer, statement }) =>
      statement.term === term && statement.accepted.index > 0 && !me.coordinator.isTraitor(signer),
  );
}

/** Returns the overheard headers of `term` that lead up to `hash`, oldest first. */
function chainOfTerm(me: Traitor, hash: Hash, term: number): readonly HashedHeader[] {
  const chain: HashedHeader[] = [];
  let link = me.coordinator.overheard.links.get(hash);
  while (link !== undefined && link.header.term === term) {
    chain.push(link);
    link = me.coordinator.overheard.links.get(link.header.parent);
  }
  return chain.reverse();
}

/** The part of a log that a quorum, with traitors in it, has accepted in a term. */
interface AcceptedChain {
  /** The entries from the term's first one to the highest one that an honest voter accepted. */
  readonly chain: readonly HashedHeader[];
  /** The highest index that enough honest voters accepted to form a quorum with the traitors. */
  readonly index: number;
  readonly responses: readonly Response[];
}

function findAcceptedChain(me: Traitor, term: number): AcceptedChain | null {
  const responses = honestResponses(me, term);
  const tried = new Set<Hash>();
  const tops = responses
    .map(({ statement }) => statement.accepted)
    .sort((a, b) => b.index - a.index);
  for (const top of tops) {
    if (tried.has(top.hash)) continue;
    const chain = chainOfTerm(me, top.hash, term);
    for (const { hash } of chain) tried.add(hash);
    const index = nthHighest(me, chain, responses);
    if (index !== null) return { chain, index, responses };
  }
  return null;
}

function nthHighest(
  me: Traitor,
  chain: readonly HashedHeader[],
  responses: readonly Response[],
): number | null {
  const first = chain[0]?.header.index;
  if (first === undefined) return null;
  const reached = new Map<NodeId, number>();
  for (const { signer, statement } of responses) {
    const { index, hash } = statement.accepted;
    if (chain[index - first]?.hash === hash)
      reached.set(signer, Math.max(reached.get(signer) ?? 0, index));
  }
  return [...reached.values()].sort((a, b) => b - a)[honestVotersNeeded(me) - 1] ?? null;
}

/**
 * Builds a prepare certificate for the entry at `index`, adding the traitors' own Responses for that entry. The
 * certificate is valid if the entry and the Responses have the same term.
 */
function certify(
  me: Traitor,
  chain: readonly HashedHeader[],
  { index, term, responses }: { index: number; term: number; responses: readonly Response[] },
): Certificate<'prepare'> | null {
  const first = chain[0];
  if (first === undefined) return null;
  const links = chain.slice(index - first.header.index).slice(0, limits.certificateHeadersMax);
  const certified = links[0];
  if (certified === undefined) return null;
  const position: Position = { index: certified.header.index, hash: certified.hash };
  const own = me.coordinator.traitors.map((id) => me.forge.response(id, term, position).signed);
  return me.forge.certificate('prepare', links, [...responses, ...own]);
}

/** The highest valid prepare certificate of a term. */
export function assemblePrepareCertificate(
  me: Traitor,
  term: number,
): Certificate<'prepare'> | null {
  const reached = findAcceptedChain(me, term);
  return reached === null ? null : certify(me, reached.chain, { ...reached, term });
}

const TERMS_SEARCHED = 4;

/** All overheard and assembled certificates of terms below `belowTerm`, lowest rank first. */
export function availableCertificates(me: Traitor, belowTerm: number): readonly Certificate[] {
  const all: Certificate[] = me.coordinator.overheard.certificates.filter(
    (certificate) => certificateRankOf(certificate).term < belowTerm,
  );
  for (let term = Math.max(1, belowTerm - TERMS_SEARCHED); term < belowTerm; term++) {
    const one = assemblePrepareCertificate(me, term);
    if (one !== null) all.push(one);
  }
  return all.sort((a, b) => compareCertificateRanks(certificateRankOf(a), certificateRankOf(b)));
}

/** Returns the lowest available certificate that outranks `rank`, as an election base. */
export function findNextHigherElectionBase(
  me: Traitor,
  rank: CertificateRank,
  belowTerm: number,
): RankedElectionBase | null {
  const next = availableCertificates(me, belowTerm).find(
    (one) => compareCertificateRanks(certificateRankOf(one), rank) > 0,
  );
  return next === undefined ? null : electionBaseOf(next);
}

export function findHighestElectionBase(me: Traitor, belowTerm: number): RankedElectionBase | null {
  const highest = availableCertificates(me, belowTerm).at(-1);
  return highest === undefined ? null : electionBaseOf(highest);
}

/**
 * Builds a certificate that violates N5: it has a quorum's Responses of `term`, but certifies an entry of an earlier
 * term, below the base. Its rank (term, index) would be above everything committed before that term. The entry
 * is `depth` entries below the term's first one, by default a random few.
 */
export function forgeOldTermCertificate(
  me: Traitor,
  term: number,
  depth?: number,
): RankedElectionBase | null {
  const reached = findAcceptedChain(me, term);
  const first = reached?.chain[0]?.header.index;
  if (reached === null || first === undefined) return null;
  const index = Math.max(2, first - (depth ?? me.random.between(1, 8)));
  const top = reached.chain.at(-1) as HashedHeader;
  const chain = me.coordinator.overheard.chainTo(top.hash, index);
  if (index >= first || chain === null) return null;
  const certificate = certifyBelow(me, chain, { first, term, responses: reached.responses });
  if (certificate === null) return null;
  const { epoch } = certificateRankOf(certificate);
  const { hash } = certificate;
  const position = { index: index as Position['index'], hash };
  const rank = { epoch, term: term as CertificateRank['term'], index: position.index };
  return { rank, position, certificate };
}

/** Builds the invalid certificate. To complete its quorum, the traitors sign Responses for the term's first entry. */
function certifyBelow(
  me: Traitor,
  chain: readonly HashedHeader[],
  { first, term, responses }: { first: number; term: number; responses: readonly Response[] },
): Certificate<'prepare'> | null {
  const own = chain.find(({ header }) => header.index === first) as HashedHeader;
  const position: Position = { index: own.header.index, hash: own.hash };
  const names = me.coordinator.traitors.map((id) => me.forge.response(id, term, position).signed);
  const links = chain.slice(0, limits.certificateHeadersMax);
  return me.forge.certificate('prepare', links, [...responses, ...names]);
}
