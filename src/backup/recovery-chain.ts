/**
 * B4: from the logs of stopped nodes, chooses a chain of entries that provably contains every committed entry. It
 * chooses a chain that ends in the highest term, because a quorum elected that term's leader on a base that includes
 * all earlier commits (section 6 of protocol.md). Among such chains it prefers the highest certificate, and then the
 * longest chain.
 */
import { maxOf } from '../base/collections.ts';
import {
  certifiedHeader,
  certifiedPosition,
  certificateRankOf,
  type Certificate,
  type EpochProof,
} from '../consensus/model/certificate.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import {
  configurationOfEntry,
  endsEpoch,
  positionOf,
  type Entry,
  type HashedHeader,
} from '../consensus/model/entry.ts';
import { hashHeader, type EntryHeader } from '../consensus/model/header.ts';
import { compareEpochTerm, type Epoch, type LogIndex } from '../consensus/model/ids.ts';
import {
  compareCertificateRanks,
  type Position,
  type CertificateRank,
} from '../consensus/model/position.ts';
import { checkCertificate } from '../crypto/certificates.ts';
import { countAcceptableEntries } from '../crypto/entries.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import { SignatureChecker } from '../crypto/signatures.ts';
import { selectEntryChain } from '../storage/log-entries.ts';
import { BackupError } from './backup-error.ts';
import {
  passesEnd,
  prefixesOfLog,
  prefixOfTail,
  requireWithinEpochs,
  type SignedPrefix,
} from './former-keys.ts';
import { invalidProofError, type BackupVerifyContext } from './proven-snapshot.ts';
import { readLogEntries, type StoppedNodeLog } from './offline-log.ts';

/** A log prefix that a node held, in which every entry is valid. */
export interface VerifiedLogPrefix {
  readonly log: StoppedNodeLog;
  /** The entries above `log.recovered.committed`. */
  readonly tail: readonly Entry[];
  readonly last: HashedHeader;
  /** The entry after `last`, if that entry was excluded because its timestamp is in the future. */
  readonly ahead?: Entry | undefined;
  /** The first entry that was excluded because no voter would accept it. */
  readonly invalid?: Entry | undefined;
  /** The entry after `last`, if that entry was excluded because its epoch had ended before it. */
  readonly stale?: Entry | undefined;
}

export interface RecoveryChain extends VerifiedLogPrefix {
  readonly epochs: EpochHistory;
  /** The last configuration on the chain, whether it was committed or not. */
  readonly configuration: Configuration;
  /** The last entry that a quorum is known to have committed. */
  readonly certified: LogIndex;
  /** The last entry that a quorum has signed. The holder of the log can have chosen and dated all later ones. */
  readonly signed: EntryHeader;
  /** The best chain of each other node. */
  readonly others: readonly VerifiedLogPrefix[];
  /** The logs of which nothing shows whether the chain contains what they have committed, because they end too early. */
  readonly uncompared: readonly StoppedNodeLog[];
  /** What voters have signed in all the logs, and the chain's entries above that. */
  readonly prefixes: readonly SignedPrefix[];
}

/**
 * Checks the timestamps of entries against the local time `nowMs`, as a voter would (N2). Given the `proofs` of
 * epochs that the operator has, it leaves out the uncommitted entries after the end of their epoch. Otherwise it refuses
 * these (B2).
 * @throws BackupError `not-proven` if a log proves nothing, `forked` if more than f nodes were faulty
 */
export async function chooseRecoveryChain(
  logs: readonly StoppedNodeLog[],
  verifier: BackupVerifyContext,
  nowMs: number = Date.now(),
  proofs: readonly EpochProof[] | null = null,
): Promise<RecoveryChain> {
  const [{ epochs }] = logs.toSorted(
    (a, b) => b.epochs.configuration.epoch - a.epochs.configuration.epoch,
  ) as [StoppedNodeLog];
  const { configuration, current } = epochs;
  const signatures = new SignatureChecker({ epochStart: current, ...verifier.context }, verifier);
  // Only logs of the newest epoch are ranked, because a log of an earlier epoch has no entries beyond that epoch's end.
  const present = logs.filter((log) => log.epochs.configuration.epoch === configuration.epoch);
  const end = proofs === null ? undefined : findEpochEnd(configuration.epoch, proofs, logs);
  // An entry that was only prepared may have been replaced in a later term, so its certificate shows no fork.
  const certificates = present
    .flatMap((log) => certificatesOf(log, signatures))
    .filter((one) => one.phase === 'commit' || !isBeyond(one, end));
  const ranked: RankedChain[] = [];
  for (const whole of present.flatMap((log) => chainsOf(log, signatures, nowMs))) {
    const chain = withoutStaleEntries(whole, end);
    let { rank } = signatures.keyring.epochStart;
    for (const one of certificates)
      if (
        compareCertificateRanks(certificateRankOf(one), rank) > 0 &&
        (await containsPosition(chain, certifiedPosition(one), verifier))
      )
        rank = certificateRankOf(one);
    ranked.push({ chain, rank });
  }
  const [first, ...rest] = ranked.sort(compareChains);
  if (first === undefined) throw new Error('each log has a chain');
  const [best, others] = [first.chain, rest.map(({ chain }) => chain)];
  const committed = [
    positionOf(current),
    ...present.flatMap(({ snapshot }) => snapshot ?? []),
    ...certificates.filter(({ phase }) => phase === 'commit').map(certifiedPosition),
  ];
  // The chosen chain must contain every committed position, and every position certified in its own term.
  const ofTerm = certificates.filter(
    (one) => compareEpochTerm(certificateRankOf(one), best.last.header) === 0,
  );
  for (const position of [...committed, ...ofTerm.map(certifiedPosition)])
    if (!(await containsPosition(best, position, verifier))) throw forkError(best, position);
  const certified = maxOf(committed.map(({ index }) => index)) as LogIndex;
  const uncompared = await compareCommitted({ ...best, certified }, logs, verifier);
  const signedIndex = Math.max(certified, first.rank.index) as LogIndex;
  const signed = await chainEntryAt(best, signedIndex, verifier);
  if (signed === undefined) throw new Error('the chain contains its certified entries');
  const prefixes = [...logs.flatMap(prefixesOfLog), ...prefixOfTail(best.log, best.tail)];
  requireWithinEpochs(prefixes);
  const ending = best.tail.findLast(endsEpoch);
  return {
    ...best,
    epochs,
    configuration: ending === undefined ? configuration : configurationOfEntry(ending),
    certified,
    signed: signed.header,
    uncompared,
    prefixes,
    others: others.filter(
      ({ log }, i) => log !== best.log && others.findIndex((each) => each.log === log) === i,
    ),
  };
}

/**
 * E5: checks that the chain contains what each log has committed, in whatever epoch. Returns the logs that end before
 * the chain begins, unless they lead to the end of their epoch, whose proof every log keeps (G5).
 * @throws BackupError `forked`
 */
async function compareCommitted(
  chain: VerifiedLogPrefix & Pick<RecoveryChain, 'certified'>,
  logs: readonly StoppedNodeLog[],
  verifier: BackupVerifyContext,
): Promise<readonly StoppedNodeLog[]> {
  const uncompared: StoppedNodeLog[] = [];
  const { epochs, base } = chain.log;
  const { header: last } = chain.last;
  // A later term than the chain's may have replaced its uncommitted entries.
  const mustBeOnChain = (rank: CertificateRank): boolean =>
    rank.index <= (compareEpochTerm(rank, last) > 0 ? chain.certified : last.index);
  for (const log of logs) {
    const { genesis, committed, recent, tail } = log.recovered;
    const { epoch } = log.epochs.configuration;
    if (epochs.beginningOf(epoch).hash !== genesis.hash)
      throw forkError(chain, positionOf(genesis));
    const end = epochs.proofOf((epoch + 1) as Epoch)?.entry;
    // G2: no log keeps the `term` entries above the end of an epoch, although they may have a certificate.
    const isDropped = ({ kind, index }: EntryHeader): boolean =>
      kind === 'term' && index > (end?.header.index ?? Infinity);
    const witnessed = log.haltCertificates
      .filter((one) => !isDropped(certifiedHeader(one)) && mustBeOnChain(certificateRankOf(one)))
      .map(certifiedPosition);
    const leadsToEnd = [...recent, ...tail].some(({ hash }) => hash === end?.hash);
    for (const position of leadsToEnd ? witnessed : [committed, ...witnessed])
      if (!(await containsPosition(chain, position, verifier))) throw forkError(chain, position);
    if (!leadsToEnd && committed.index < (base?.header.index ?? 0)) uncompared.push(log);
  }
  return uncompared;
}

/** The entry with which `epoch` has ended; undefined if no proof shows that. */
function findEpochEnd(
  epoch: Epoch,
  proofs: readonly EpochProof[],
  logs: readonly StoppedNodeLog[],
): Entry | undefined {
  const known = logs.flatMap((log) => log.known.proofOf((epoch + 1) as Epoch) ?? []);
  return (proofs[epoch] ?? known[0])?.entry;
}

function isBeyond(certificate: Certificate, end: Entry | undefined): boolean {
  if (end === undefined || certifiedPosition(certificate).hash === end.hash) return false;
  return passesEnd(certifiedHeader(certificate), end.header);
}

/**
 * B4: truncates a chain at its first uncommitted entry that passes the `end` of its epoch. The entries before it stay,
 * because they may have been acknowledged. So does a chain that contains the end, which only `term` entries follow (G2).
 */
function withoutStaleEntries(chain: VerifiedLogPrefix, end: Entry | undefined): VerifiedLogPrefix {
  const { log, tail } = chain;
  const [below] = log.recovered.recent.slice(-1) as [Entry];
  if (end === undefined || [below, ...tail].some(({ hash }) => hash === end.hash)) return chain;
  const at = tail.findIndex(({ header }) => passesEnd(header, end.header));
  if (at < 0) return chain;
  return { log, tail: tail.slice(0, at), last: tail[at - 1] ?? below, stale: tail[at] };
}

interface RankedChain {
  readonly chain: VerifiedLogPrefix;
  readonly rank: CertificateRank;
}

function compareChains(a: RankedChain, b: RankedChain): number {
  const [one, other] = [a.chain.last.header, b.chain.last.header];
  return (
    compareEpochTerm(other, one) ||
    compareCertificateRanks(b.rank, a.rank) ||
    other.index - one.index
  );
}

function certificatesOf(
  { path, recovered: { commit, prepared } }: StoppedNodeLog,
  signatures: SignatureChecker,
): readonly Certificate[] {
  const certificates = [commit, prepared].filter((one) => one !== null);
  for (const one of certificates) {
    const fault = checkCertificate(one, signatures);
    if (fault !== null)
      throw invalidProofError(
        path,
        `a certificate for entry ${certificateRankOf(one).index} is invalid`,
      );
  }
  return certificates;
}

/**
 * Returns the branches of a log, each truncated before its first invalid entry, because a faulty node can write
 * anything into its own log.
 */
function chainsOf(
  log: StoppedNodeLog,
  signatures: SignatureChecker,
  nowMs: number,
): readonly VerifiedLogPrefix[] {
  const { committed, recent, tail, prepared } = log.recovered;
  const below = recent.at(-1);
  if (below === undefined) throw new Error('a log begins with an entry');
  const stored = new Map(tail.map((entry) => [entry.hash, entry]));
  const parents = new Set(tail.map(({ header }) => header.parent));
  const heads = tail.filter(({ hash }) => !parents.has(hash));
  const chains = heads.map((head) =>
    selectEntryChain(stored, positionOf(head), committed.index + 1),
  );
  const latestMs = nowMs + signatures.keyring.configuration.parameters.clockDriftMs;
  return [...chains, []].map((whole) => {
    const chain = truncateAtEpochEnd(whole);
    const isAccepted = chain.some(({ hash }) => hash === prepared?.hash);
    const accepted =
      prepared !== null && isAccepted ? certificateRankOf(prepared).index : (0 as LogIndex);
    const acceptable = chain.slice(
      0,
      countAcceptableEntries(chain, below.header, accepted, signatures),
    );
    const ahead = findFutureEntry(acceptable, below, accepted, latestMs);
    const valid = ahead === undefined ? acceptable : acceptable.slice(0, acceptable.indexOf(ahead));
    return {
      log,
      tail: valid,
      last: valid.at(-1) ?? below,
      ahead,
      invalid: whole[acceptable.length],
    };
  });
}

/** G2: after a change of the configuration, voters accept only entries that open terms. */
function truncateAtEpochEnd(chain: readonly Entry[]): readonly Entry[] {
  const end = chain.find(endsEpoch)?.header.index ?? Infinity;
  const beyond = chain.findIndex(({ header }) => header.index > end && header.kind !== 'term');
  return beyond < 0 ? chain : chain.slice(0, beyond);
}

/**
 * N2: finds the first entry whose timestamp is later than `latestMs`. Skips the entries that a quorum has accepted:
 * entries up to the index `accepted`, and entries before the last one that opens a term.
 */
function findFutureEntry(
  entries: readonly Entry[],
  below: HashedHeader,
  accepted: LogIndex,
  latestMs: number,
): Entry | undefined {
  const opening = entries.findLast(({ header }) => header.kind === 'term')?.header.index ?? 0;
  return entries.find(
    ({ header: { index, timestamp } }, at) =>
      index > Math.max(accepted, opening - 1) &&
      timestamp > Math.max(latestMs, (entries[at - 1] ?? below).header.timestamp),
  );
}

/** The entry at `index`, which must not lie beyond the end of the chain; undefined if the log begins above it. */
export async function chainEntryAt(
  { log, tail }: VerifiedLogPrefix,
  index: LogIndex,
  { context }: BackupVerifyContext,
): Promise<HashedHeader | undefined> {
  const { recent, committed } = log.recovered;
  const first = log.base?.header;
  // K4: the log keeps the header of the last deleted entry.
  if (first?.index === index) return { header: first, hash: hashHeader(first, context.digest) };
  const known = [...recent, ...tail].find(({ header }) => header.index === index);
  return known ?? (await readLogEntries(log, index, committed, context))[0];
}

/**
 * Whether a chain contains a position. A position below the log's first entry counts as contained, because compaction
 * deletes only committed entries.
 */
async function containsPosition(
  chain: VerifiedLogPrefix,
  { index, hash }: Position,
  verifier: BackupVerifyContext,
): Promise<boolean> {
  if (index > chain.last.header.index) return false;
  if (index < (chain.log.base?.header.index ?? 0)) return true;
  return (await chainEntryAt(chain, index, verifier))?.hash === hash;
}

function forkError({ log, last }: VerifiedLogPrefix, { index, hash }: Position): BackupError {
  const { header } = last;
  return new BackupError(
    'forked',
    log.path,
    `ends with entry ${header.index} of term ${header.term}, ${last.hash}, which does not follow entry ${index}, ${hash}, though a ` +
      'quorum has signed that one. So more nodes have lied than the cluster tolerates, and an operator must decide which log is right',
  );
}
