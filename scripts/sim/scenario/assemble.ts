/**
 * Assembles the certificates and bundles of traitors, from statements that were really signed in this run, and from the
 * traitors' own signatures. They cannot make signatures of others.
 */
import {
  electionBaseOf,
  type ElectionBase,
  type Certificate,
  type SuspicionCertificate,
} from '../../../src/consensus/model/certificate.ts';
import { positionOf, type Entry, type VoteBundle } from '../../../src/consensus/model/entry.ts';
import type { NodeId, Term } from '../../../src/consensus/model/ids.ts';
import { NO_POSITION, type Position } from '../../../src/consensus/model/position.ts';
import { isQuorum } from '../../../src/consensus/model/quorum.ts';
import type {
  NodeStatement,
  ResponseStatement,
  Signed,
} from '../../../src/consensus/model/statement.ts';
import { electionBaseKey } from '../../../src/consensus/tangaroa/term.ts';
import type { ScenarioRegistry } from './registry.ts';
import { ImpossibleActionError } from './tokenizer.ts';
import type { ScenarioCluster } from './cluster.ts';

/** Scenarios do not leave the first epoch. */
export const EPOCH = 0 as ResponseStatement['epoch'];

type Phase = Certificate['phase'];

/** The base with this name: the genesis, or the position that a certificate proves. */
export function findBase(world: ScenarioCluster, name: string): ElectionBase {
  return name === 'genesis'
    ? world.keys.keyring.epochStart
    : electionBaseOf(world.book.certificate(name));
}

export function electionStatement<K extends 'vote' | 'vote-refusal' | 'request-vote'>(
  kind: K,
  term: Term,
  { rank, position }: ElectionBase,
) {
  return { kind, epoch: EPOCH, term, baseRank: rank, base: position };
}

/** E4: assembles a vote bundle from the real votes for this base. */
export function assembleBundle(world: ScenarioCluster, term: Term, base: ElectionBase): VoteBundle {
  const statement = electionStatement('vote', term, base);
  const given = world.book.votes.filter(
    ({ statement: vote }) =>
      vote.term === term && electionBaseKey(vote) === electionBaseKey(statement),
  );
  return { votes: quorumOf(world, given, statement, `votes in term ${term}`) };
}

/** S2: assembles a suspicion certificate from the Suspects that ask for this term or a later one. */
export function assembleSuspicion(world: ScenarioCluster, term: Term): SuspicionCertificate {
  const given = world.book.suspects.filter(({ statement }) => statement.wanted >= term);
  const own = { kind: 'suspect', epoch: EPOCH, wanted: term, reason: 'silent' } as const;
  return { suspects: quorumOf(world, given, own, `suspicion for term ${term}`) };
}

/** Picks one statement of each signer, and sorts them. Traitors sign their own now. */
function quorumOf<S extends NodeStatement>(
  world: ScenarioCluster,
  given: readonly Signed<S>[],
  own: S,
  what: string,
): readonly Signed<S>[] {
  const bySigner = new Map(given.map((signed) => [signed.signer, signed]));
  for (const id of world.turned) bySigner.set(id, world.depsOf(id).sign(own));
  const signers = new Set(bySigner.keys());
  if (!isQuorum(world.configuration.voters, signers))
    throw new ImpossibleActionError(`no quorum of ${what}: ${[...signers].sort().join(' ')}`);
  return [...bySigner.values()].sort(bySignerName);
}

function bySignerName(a: Signed, b: Signed): number {
  return a.signer < b.signer ? -1 : 1;
}

/** N5: the headers run from the certified entry to the highest that a Response names. */
export function assembleCertificate(
  world: ScenarioCluster,
  phase: Phase,
  entry: Entry,
  term: Term,
  signers: readonly NodeId[],
): Certificate {
  const responses = signers
    .map((signer) => responseOf(world, signer, term, phase, entry))
    .sort(bySignerName);
  const highest = responses
    .map((signed) => counted(signed, phase))
    .reduce((best, position) => (position.index > best.index ? position : best));
  const below = world.book.positionBelow(entry);
  const headers = world.book.path(below, highest).map(({ header }) => header);
  return { phase, headers, hash: entry.hash, responses };
}

/** The lowest suitable Response that an honest signer really sent on this chain. A traitor signs what is needed. */
function responseOf(
  world: ScenarioCluster,
  signer: NodeId,
  term: Term,
  phase: Phase,
  entry: Entry,
): Signed<ResponseStatement> {
  const accepted = positionOf(entry);
  const prepared = phase === 'commit' ? accepted : NO_POSITION;
  const kind = 'append-entries-response';
  if (world.turned.includes(signer))
    return world.depsOf(signer).sign({ kind, epoch: EPOCH, term, accepted, prepared });
  const [lowest] = world.book.responses
    .filter((signed) => signed.signer === signer && signed.statement.term === term)
    .filter((signed) => reaches(world.book, counted(signed, phase), entry))
    .sort((a, b) => counted(a, phase).index - counted(b, phase).index);
  if (lowest !== undefined) return lowest;
  const what = `${phase === 'prepare' ? 'accepted' : 'prepared'} ${world.book.label(accepted)}`;
  throw new ImpossibleActionError(`${signer} never signed that it ${what} in term ${term}`);
}

function counted({ statement }: Signed<ResponseStatement>, phase: Phase): Position {
  return phase === 'prepare' ? statement.accepted : statement.prepared;
}

/** Whether the entry lies at or below the position. */
function reaches(book: ScenarioRegistry, position: Position, entry: Entry): boolean {
  let at = book.entryAt(position);
  while (at !== null && at.header.index > entry.header.index) at = book.parentOf(at);
  return at?.hash === entry.hash;
}
