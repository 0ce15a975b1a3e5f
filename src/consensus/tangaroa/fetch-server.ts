/** Answers to fetches: uncommitted entries come from memory, and the replica reads committed ones from the store. */
import { limits } from '../../base/limits.ts';
import { certifiedPosition } from '../model/certificate.ts';
import type { Entry } from '../model/entry.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';
import type { FetchedEntriesBody, FetchEntries } from '../model/message.ts';
import type { Position } from '../model/position.ts';
import type { AppendEntriesStatement, Signed } from '../model/statement.ts';
import type { Verified } from '../model/verified.ts';
import { provenCommitIndex, type TangaroaState } from './state.ts';

/** F5: handles a fetch. The replica decides when to send the answer. */
export function onFetchEntries(
  s: TangaroaState,
  from: NodeId,
  { body }: Verified<FetchEntries>,
): void {
  if (s.role.type === 'leader') s.role.farPeers.onFetch(from, body.from);
  // G5: entries of an earlier epoch are proven by the certificate that ended that epoch.
  if (body.from <= s.genesis.position.index)
    return void s.effects.push({ type: 'serve', to: from, from: body.from, proof: null });
  const chain = chainFor(s, body.head);
  if (body.from <= s.chain.committed.index) return serveCommitted(s, from, body.from, chain);
  const answer = chain === null ? null : answerFrom(chain, body.from);
  if (answer === null) return;
  const after = s.ticket > s.durable ? s.ticket : null;
  s.effects.push({ type: 'answer', to: from, body: answer, after });
}

function serveCommitted(
  s: TangaroaState,
  to: NodeId,
  from: LogIndex,
  chain: ProvenChain | null,
): void {
  const commit = s.newestCommit;
  if (commit !== null && provenCommitIndex(s) >= from) {
    const proof = { committed: certifiedPosition(commit), headers: [], leader: null, commit };
    s.effects.push({ type: 'serve', to, from, proof });
  } else if (chain !== null) {
    const headers = chain.entries.map(({ header }) => header);
    const proof = { committed: s.chain.committed, headers, leader: chain.leader, commit: null };
    s.effects.push({ type: 'serve', to, from, proof });
  }
}

/** A chain above the commit index. It ends at a position that the requesting node knows, or that the leader signed. */
interface ProvenChain {
  readonly entries: readonly Entry[];
  readonly leader: Signed<AppendEntriesStatement> | null;
}

/**
 * The uncommitted chain with which to answer a fetch. It ends at the leader's last accepted head if `asked` is unknown
 * here or lies on the way to that head. Otherwise it ends at `asked`.
 */
function chainFor(s: TangaroaState, asked: Position): ProvenChain | null {
  const leader = s.acceptance.statement;
  const own = leader === null ? null : s.chain.ascend(leader.statement.head);
  const isBelow = !s.chain.holds(asked) || own?.some(({ hash }) => hash === asked.hash) === true;
  if (own !== null && isBelow) return { entries: own, leader };
  const entries = s.chain.ascend(asked);
  return entries === null ? null : { entries, leader: null };
}

function answerFrom(
  { entries: chain, leader }: ProvenChain,
  from: LogIndex,
): FetchedEntriesBody | null {
  const requested = chain.filter((entry) => entry.header.index >= from);
  const entries: Entry[] = [];
  let bytes = 0;
  let signatures = 0;
  for (const entry of requested) {
    bytes += entry.payload.length;
    signatures += signaturesIn(entry);
    const tooMuch = bytes > limits.fetchBytesMax || signatures > limits.unprovenSignaturesMax;
    if (entries.length > 0 && (tooMuch || entries.length >= limits.fetchEntriesMax)) break;
    entries.push(entry);
  }
  const headers = requested.slice(entries.length).map((entry) => entry.header);
  if (entries.length === 0 || headers.length > limits.fetchHeadersMax) return null;
  return { entries, headers, leader, commit: null };
}

/**
 * How many signatures in an entry the receiver will verify. `countEntrySignatures` in `wire/entry.ts` reads the same
 * number from the encoded payload, whose layout the core does not know.
 */
function signaturesIn({ content }: Entry): number {
  switch (content.kind) {
    case 'batch':
      return content.requests.length;
    case 'checkpoint':
      return content.checkpoints.length;
    case 'term':
      return content.bundle.votes.length;
    case 'configuration':
    case 'malformed':
      return 0;
  }
}
