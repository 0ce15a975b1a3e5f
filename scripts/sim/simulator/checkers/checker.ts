/**
 * Checkers observe honest nodes and verify invariants. Each checker has its own file and state, and throws an
 * `InvariantViolation` at once. Traitors are not checked, because the protocol guarantees nothing about them.
 */
import type { CoreStatus, Effect, ClockReadings } from '../../../../src/consensus/core.ts';
import type {
  CompactionRecord,
  RecoveredState,
  StoreRecord,
} from '../../../../src/consensus/model/record.ts';
import type { Entry } from '../../../../src/consensus/model/entry.ts';
import type { Epoch, Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Position } from '../../../../src/consensus/model/position.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import type { EntryToExecute, RequestOutcome } from '../../../../src/machine/machine.ts';
import type { LocalNodeStatus } from '../../../../src/replica/clients/status.ts';
import { LogError } from '../../../../src/storage/log-errors.ts';

/** The invariant of each checker, as `npm run sim -- --list` prints it. */
export const CHECKER_DESCRIPTIONS = {
  agreement: 'one chain of committed entries, on every honest node, across restarts',
  survival:
    'what an honest node commits stays durable on as many honest voters as a quorum must contain',
  state:
    'equal digests of the state, sessions included, at equal indexes; equal snapshots; equal records at the end',
  snapshots:
    'every compacted entry is covered by a complete snapshot on the same disk, which an honest node signed; after every write, that disk can prove the snapshot by its checkpoint entry',
  'log size':
    'with --load: a log stays within a multiple of the state, and of what is written during a snapshot',
  certificates:
    'quorum certificates, votes and evidence that nodes store can be verified with the genesis document and the proofs of later epochs',
  specification:
    'the rules of scripts/sim/simulator/specification allow each signature and commit of an honest node, and each read of the client library; a node sends only promises that are durable',
  'stored promises':
    'no write and no restart lowers the term, the certificate or the accepted position of a node, except a switch of chains (N2)',
  succession:
    'each epoch has one configuration, whichever node proves it, and no honest node signs in an epoch older than the one on its disk',
  versions:
    'with --versions: the version of its epoch executes each command and query, no node signs without that version, and no client signs a switch that the nodes lack',
  clocks: "the log's time is ahead of some honest clock by no more than the allowed drift",
  convictions:
    'no honest node convicts another honest node, or accuses it of violating the protocol',
  exchanges:
    'only traitors lose their votes because of evidence, and at most f of them until an administrator acts',
  equivocation:
    'a node that contradicts itself is convicted as soon as one honest node has received both statements',
  memory: "every container of a core's state, and every queue of a host, stays within its bound",
  linearizable:
    "for each key, the clients' history has a linear order that agrees with real time and with every answer",
  'sent requests': 'every request that an honest node executes was sent by a client',
  'exactly once': 'an acknowledged increment was applied once, an unanswered one at most once',
  outcomes:
    'a write of the client library that ends with the outcome `not-applied` is never applied, nor is an abandoned one after a read',
  sessions: 'a reply belongs to the request that was executed under its sequence numbers',
  'local reads': 'local reads of one node are monotonic while its process runs',
  feeds:
    'a feed has every change of the committed log in order, a watch or scan shows one of its states, and only honest nodes can report lost history (C18, C19)',
  receipts: 'every receipt that a client gets proves its request to a third party (R3)',
  answers:
    'a client that accepts f+1 equal replies gets an answer to its request, and no call of the client library fails',
  locks:
    "with --locks: the guarded writes of two holders never interleave, tokens rise, and nobody takes, renews or frees another holder's lock (C15)",
  'etcd answers':
    'each response to an etcd client shows the state at the revision in its header, and is no staler than guaranteed; no write is executed twice',
  'etcd watches': 'a watch receives each event once, in order',
  'etcd leases': 'no lease expires early, and every lease eventually expires',
  'etcd votes':
    'a node that may only read changes nothing, except by a vote that f other voters share',
  'etcd locks':
    'a program that got a lock or won an election has the oldest key, until it releases it or its lease ends',
  'client traffic':
    'honest nodes send an honest client at most about twice the bytes that its own requests and queries explain',
  'idle traffic':
    'with --covert: once the traitors have gone, an idle cluster sends about as much as one that never had any, besides its small evidence, and one large piece a minute from each node',
  'timely calls':
    'with --covert: on a timely network, one traitor cannot fail a call that has the advised timeout',
  links:
    'no honest node closes its link to an honest node or client, unless the network has just forged a frame on it',
  stuck: 'once the faults have ended, no honest node reports an honest voter as stuck',
  running: 'no honest node stops, except after a disk failure',
  calm: 'with --calm: a cluster without a faulty node holds no election, and no entry or query stalls a node, whatever clients and administrators do',
  censorship:
    'with --censorship: a client that the leader singles out is answered within 5 election timeouts, whatever other clients do',
  'honest terms':
    "with --progress: on a timely network, no honest voter is the first to give up an honest candidate's term",
  backoff:
    'with --progress: on a timely network, timeouts double at most f+1 times, and halve in each stable period of an honest leader',
  'timely writes':
    'with --progress: on a timely network, a write waits at most 5 election timeouts, with their backoff, for each faulty candidate',
  'timely changes':
    'with --progress: a change that the administrators sign takes effect within the same time',
  liveness:
    'after the faults every request is answered, and all honest nodes reach the same state, within the bound; a node that is behind catches up within a few timeouts',
  promises: 'plain Raft: a vote and a term are durable before a message reveals them',
  'election safety':
    'plain Raft: a term has at most one leader, which leads it only until it restarts',
  'append-only': 'plain Raft: a leader never overwrites or drops an entry of its log',
  'log matching':
    'plain Raft: entries with equal index and term are equal, and so is everything below them',
  'leader completeness':
    'plain Raft: what was committed in a term is in the log of every later leader when it is elected',
  'state machine safety':
    'plain Raft: no two nodes apply different entries at one index; the entries themselves are compared, not their identifiers',
  sometimes:
    'plain Raft: asserts nothing; it counts forked logs, entries read back, and leaders that stepped down or handed over, all of which seeds must reach',
  assert: 'the expectations in a scenario file hold',
} as const;
export type CheckerName = keyof typeof CHECKER_DESCRIPTIONS;

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly checker: CheckerName;
  readonly what: string;

  constructor(checker: CheckerName, what: string) {
    super(`${checker}: ${what}`);
    this.what = what;
    this.checker = checker;
  }
}

/**
 * D1: converts the error of a node that could not start. A node that refuses its own log has lost or miswritten data,
 * which is a violation. Any other error is a bug in the simulator.
 */
export function classifyStartError(node: NodeId, error: unknown): Error {
  const known = error instanceof Error ? error : new Error(String(error));
  // During catch-up, the host wraps the log's error as the cause of its own error.
  const isRefused = known instanceof LogError || known.cause instanceof LogError;
  return isRefused
    ? new InvariantViolation('running', `${node} cannot start: ${known.message}`)
    : known;
}

/**
 * Converts the error with which a host stopped. Returns null after a disk failure, which is the only legitimate reason
 * to stop.
 */
export function classifyStopError(
  node: NodeId,
  error: unknown,
  hasDiskFailed: boolean,
): Error | null {
  const { cause, message } = classifyStartError(node, error);
  // For programming errors, the original stack is more useful than a violation.
  if (cause instanceof TypeError || cause instanceof ReferenceError) return cause;
  // If a checker threw a violation inside a state machine, later errors carry it in their chain of causes. Report that
  // violation.
  for (let inner = cause; inner instanceof Error; inner = inner.cause)
    if (inner instanceof InvariantViolation) return inner;
  return hasDiskFailed ? null : new InvariantViolation('running', `${node} stopped: ${message}`);
}

/** An entry that a node's state machine has just applied, and the digest of the resulting state. */
export interface AppliedEntry {
  readonly index: number;
  readonly hash: string;
  readonly stateDigest: string;
}

export interface DiskContents {
  /** The durable parts of snapshots. */
  readonly parts: { readonly files: ReadonlyMap<Hash, Uint8Array> };
  hasEntry(position: Position): boolean;
}

export interface NodeLogLine {
  readonly code: string;
  readonly text: string;
  readonly detail: Readonly<Record<string, unknown>>;
}

/**
 * A checker implements only the event methods that it needs, and they are called in the order of events. `M` is the
 * protocol's message type, and `S` the state of its core. A checker that uses neither works with every protocol.
 */
export interface InvariantChecker<M = never, S = never> {
  readonly name: CheckerName;
  /** Counts of what the checker has checked, for the summary. */
  readonly tallies?: Readonly<Record<string, number>>;
  /** A node has read its disk and is about to run. */
  started?(node: NodeId, recovered: RecoveredState): void;
  /** G6, K6: a running node has replaced its replica. The new one knows only what is on the disk. */
  replaced?(node: NodeId): void;
  /** A node's process has ended. Data that was not durable may be lost. */
  ended?(node: NodeId): void;
  /** A node has started to write these records. */
  storing?(node: NodeId, records: readonly StoreRecord[]): void;
  /** The records of an earlier `storing` event are now durable. */
  stored?(node: NodeId, records: readonly StoreRecord[]): void;
  /** A process has opened its log. The log begins at `base` (K4) and ends in `epoch`. */
  opened?(node: NodeId, base: CompactionRecord | null, data: DiskContents, epoch: Epoch): void;
  /** A node has deleted parts of snapshots. */
  partsDeleted?(node: NodeId): void;
  /**
   * A node has lost its data directory, and got a new one with another key. Its earlier promises do not bind the new
   * key.
   */
  diskReplaced?(node: NodeId): void;
  /** G8: a node has stopped permanently, because it is not a member from `epoch` on. */
  left?(node: NodeId, epoch: Epoch): void;
  /** C7: the state machine is about to execute an entry that is prepared, but not committed yet. */
  prepared?(node: NodeId, entry: EntryToExecute): void;
  /** The state machine has executed a committed entry, with these outcomes of its requests. */
  executed?(node: NodeId, entry: EntryToExecute, outcomes: readonly RequestOutcome[]): void;
  /** In a calm seed: an entry or a batch of queries has read a record. Its reads have taken `tookMs` so far. */
  readState?(node: NodeId, tookMs: number): void;
  applied?(node: NodeId, applied: AppliedEntry): void;
  /** The core is about to take a step. `now` is the time on the node's own clock. */
  stepped?(node: NodeId, now: ClockReadings): void;
  /** The core has taken a step, with these effects; `status` is its status afterwards. */
  decided?(node: NodeId, effects: readonly Effect<M>[], status: () => CoreStatus): void;
  /** The core has just handled a verified message; `status` is its status afterwards. */
  received?(node: NodeId, from: NodeId, message: M, status: CoreStatus): void;
  /** A node has signed a statement. */
  signed?(node: NodeId, signed: Signed): void;
  /** Entries that the core reports as committed. */
  committed?(node: NodeId, entries: readonly Entry[]): void;
  reported?(node: NodeId, report: NodeLogLine): void;
  /** Called periodically, with the node's status and the whole state of its core. */
  polled?(node: NodeId, status: LocalNodeStatus, state: S): void;
  /** The run has ended: every request was answered, and all honest nodes have the same state. */
  finished?(): void;
}
