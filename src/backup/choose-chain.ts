/**
 * B4: from the logs of stopped nodes, chooses a chain that provably contains every committed entry. Such a chain ends
 * in the highest term: by section 6, a quorum elected that term's leader on a base that includes all earlier commits.
 * Among the chains of that term, the highest certificate decides, and then the length.
 */
import type { Certificate } from '../consensus/model/certificate.ts';
import { certifiedPosition, rankOf } from '../consensus/model/certificate.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import { configurationIn, endsEpoch, positionOf } from '../consensus/model/entry.ts';
import { hashHeader } from '../consensus/model/header.ts';
import type { Entry, Linked } from '../consensus/model/entry.ts';
import { compareEpochTerm } from '../consensus/model/ids.ts';
import type { LogIndex } from '../consensus/model/ids.ts';
import { compareRank } from '../consensus/model/position.ts';
import type { Position, Rank } from '../consensus/model/position.ts';
import { checkCertificate } from '../crypto/certificates.ts';
import { countAcceptable } from '../crypto/entries.ts';
import type { Epochs } from '../crypto/epochs.ts';
import { Keyring } from '../crypto/keyring.ts';
import { Signatures } from '../crypto/signatures.ts';
import { chainTo } from '../storage/log-entries.ts';
import { BackupError } from './backup-error.ts';
import { notProven } from './proven-snapshot.ts';
import type { Judge } from './proven-snapshot.ts';
import { entriesOf } from './stopped-log.ts';
import type { StoppedLog } from './stopped-log.ts';

/** A log prefix that a node held, in which every entry is valid. */
export interface Chain {
  readonly log: StoppedLog;
  /** The entries above `log.recovered.committed`. */
  readonly tail: readonly Entry[];
  readonly last: Linked;
  /** The next entry, if it is left out because its timestamp is in the future. */
  readonly ahead?: Entry | undefined;
}

export interface Choice extends Chain {
  readonly epochs: Epochs;
  /** The last configuration on the chain, whether it was committed or not. */
  readonly configuration: Configuration;
  /** The last entry that a quorum is known to have committed. */
  readonly certified: LogIndex;
  /** The best chain of each other node. */
  readonly others: readonly Chain[];
}

/**
 * `nowMs` is the local time, against which timestamps are checked as a voter would check them (N2).
 *
 * @throws BackupError `not-proven` if a log proves nothing, `forked` if more than f nodes were faulty
 */
export async function chooseChain(
  logs: readonly StoppedLog[],
  judge: Judge,
  nowMs: number = Date.now(),
): Promise<Choice> {
  const [{ epochs }] = logs.toSorted(
    (a, b) => b.epochs.configuration.epoch - a.epochs.configuration.epoch,
  ) as [StoppedLog];
  const { configuration, current } = epochs;
  const keyring = new Keyring({ configuration, genesis: current });
  const signatures = new Signatures({ keyring, ...judge.context }, judge);
  // A node in an earlier epoch has no entries above the end of that epoch.
  const present = logs.filter((log) => log.epochs.configuration.epoch === configuration.epoch);
  const certificates = present.flatMap((log) => certificatesOf(log, signatures));
  const ranked: Ranked[] = [];
  for (const chain of present.flatMap((log) => chainsOf(log, signatures, nowMs))) {
    let { rank } = keyring.genesis;
    for (const one of certificates)
      if (compareRank(rankOf(one), rank) > 0 && (await isOn(chain, certifiedPosition(one), judge)))
        rank = rankOf(one);
    ranked.push({ chain, rank });
  }
  const [best, ...others] = ranked.sort(byStanding).map(({ chain }) => chain);
  if (best === undefined) throw new Error('each log has a chain');
  const committed = [
    positionOf(current),
    ...present.flatMap(({ snapshot }) => snapshot ?? []),
    ...certificates.filter(({ phase }) => phase === 'commit').map(certifiedPosition),
  ];
  // The chosen chain must contain every committed position, and every position certified in its own term.
  const ofTerm = certificates.filter(
    (one) => compareEpochTerm(rankOf(one), best.last.header) === 0,
  );
  for (const position of [...committed, ...ofTerm.map(certifiedPosition)])
    if (!(await isOn(best, position, judge))) throw forked(best, position);
  const certified = Math.max(...committed.map(({ index }) => index)) as LogIndex;
  const ending = best.tail.findLast(endsEpoch);
  return {
    ...best,
    epochs,
    configuration: ending === undefined ? configuration : configurationIn(ending),
    certified,
    others: others.filter(
      ({ log }, i) => log !== best.log && others.findIndex((each) => each.log === log) === i,
    ),
  };
}

interface Ranked {
  readonly chain: Chain;
  readonly rank: Rank;
}

function byStanding(a: Ranked, b: Ranked): number {
  const [one, other] = [a.chain.last.header, b.chain.last.header];
  return compareEpochTerm(other, one) || compareRank(b.rank, a.rank) || other.index - one.index;
}

function certificatesOf(
  { path, recovered: { commit, prepared } }: StoppedLog,
  signatures: Signatures,
): readonly Certificate[] {
  const certificates = [commit, prepared].filter((one) => one !== null);
  for (const one of certificates) {
    const fault = checkCertificate(one, signatures);
    if (fault !== null)
      throw notProven(path, `a certificate for entry ${rankOf(one).index} is invalid`);
  }
  return certificates;
}

/** The chains in a log, each up to its first invalid entry. A faulty node can write anything into its own log. */
function chainsOf(log: StoppedLog, signatures: Signatures, nowMs: number): readonly Chain[] {
  const { committed, recent, tail, prepared } = log.recovered;
  const below = recent.at(-1);
  if (below === undefined) throw new Error('a log begins with an entry');
  const stored = new Map(tail.map((entry) => [entry.hash, entry]));
  const parents = new Set(tail.map(({ header }) => header.parent));
  const heads = tail.filter(({ hash }) => !parents.has(hash));
  const chains = heads.map((head) => chainTo(stored, positionOf(head), committed.index + 1));
  const latestMs = nowMs + signatures.keyring.configuration.parameters.clockDriftMs;
  return [...chains, []].map((chain) => {
    const isAccepted = chain.some(({ hash }) => hash === prepared?.hash);
    const accepted = prepared !== null && isAccepted ? rankOf(prepared).index : (0 as LogIndex);
    const sound = chain.slice(0, countAcceptable(chain, below.header, accepted, signatures));
    const ahead = firstAhead(sound, below, accepted, latestMs);
    const valid = ahead === undefined ? sound : sound.slice(0, sound.indexOf(ahead));
    return { log, tail: valid, last: valid.at(-1) ?? below, ahead };
  });
}

/**
 * N2: finds the first entry whose timestamp is beyond `latestMs`, and for which only its leader vouches. A quorum has
 * accepted the entries up to `accepted`, and those below the last vote bundle.
 */
function firstAhead(
  entries: readonly Entry[],
  below: Linked,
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
export async function entryAt(
  { log, tail }: Chain,
  index: LogIndex,
  { context }: Judge,
): Promise<Linked | undefined> {
  const { recent, committed } = log.recovered;
  const first = log.base?.header;
  // K4: the log keeps the header of the last deleted entry.
  if (first?.index === index) return { header: first, hash: hashHeader(first, context.digest) };
  const known = [...recent, ...tail].find(({ header }) => header.index === index);
  return known ?? (await entriesOf(log, index, committed, context))[0];
}

/**
 * Whether a chain contains a position. Entries below the beginning of the log were committed before they were deleted.
 */
async function isOn(chain: Chain, { index, hash }: Position, judge: Judge): Promise<boolean> {
  if (index > chain.last.header.index) return false;
  if (index < (chain.log.base?.header.index ?? 0)) return true;
  return (await entryAt(chain, index, judge))?.hash === hash;
}

function forked({ log, last }: Chain, { index, hash }: Position): BackupError {
  const { header } = last;
  return new BackupError(
    'forked',
    log.path,
    `ends with entry ${header.index} of term ${header.term}, ${last.hash}, which does not follow entry ${index}, ${hash}, ` +
      'though a quorum has signed that one. So more nodes have lied than the cluster tolerates, and people must decide which log is right',
  );
}
