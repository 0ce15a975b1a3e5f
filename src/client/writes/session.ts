/**
 * C2: the session of this process under its client key. Its sequence numbers are timestamps in microseconds, raised
 * above every number that was used with the key. While a cluster still has a node of an earlier release, all processes
 * with the same key share one session, and their numbers may collide.
 */
import { reportBug } from '../../base/bug.ts';
import { backoffMs } from '../../base/backoff.ts';
import { toHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import { isReadOnlyRole } from '../../base/role.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { RequestStatement } from '../../consensus/model/statement.ts';
import { SESSION_ID_BYTES } from '../../consensus/model/signing.ts';
import { decodeBuiltInQueryResult, encodeBuiltInQuery } from '../../machine/built-in-query.ts';
import { clientClosedError } from '../error-messages.ts';
import { TangaroaError } from '../errors.ts';
import type { LeaderTracker } from '../connection/leader-tracker.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';
import type { NodeQuerySender } from '../reads/local-reads.ts';

const SESSION_QUERY: Uint8Array = encodeBuiltInQuery({ type: 'session' });
/** How long the first round of queries waits for a quorum. Each later one waits twice as long, up to a limit. */
const ROUND_TIMEOUT = { minMs: 1_000, maxMs: 8_000 } as const;

export type RequestSequenceNumbers = Pick<RequestStatement, 'session' | 'first' | 'acknowledged'>;

export class ClientProcessSession {
  readonly #deps: ClientComponentDeps;
  readonly #reads: NodeQuerySender;
  readonly #leader: LeaderTracker;
  #state: 'closed' | 'opening' | 'open' = 'closed';
  #id: string | undefined;
  /** The next free sequence number, above all used ones. */
  #next = 1n;
  /** The requests that the nodes still remember, from the oldest unacknowledged one on. */
  #unacknowledged: readonly { readonly first: bigint; readonly last: bigint }[] = [];
  /** The last number of this process's newest acknowledged request. */
  #ownAcknowledged = 0n;
  #isReadOnly = false;

  constructor(deps: ClientComponentDeps, reads: NodeQuerySender, leader: LeaderTracker) {
    this.#deps = deps;
    this.#reads = reads;
    this.#leader = leader;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** The id of the session; undefined for the session of the key, which all processes share. */
  get id(): string | undefined {
    return this.#id;
  }

  get isPerProcess(): boolean {
    return this.#id !== undefined;
  }

  /**
   * C2: whether the session began under a role that can only read. Such a key has no writes to void, so the session
   * acknowledges only its own numbers, and leaves the requests of other processes alone.
   */
  get isReadOnly(): boolean {
    return this.#isReadOnly && this.isPerProcess;
  }

  /**
   * Whether this process needs a new session: it uses the shared one although the cluster now supports per-process
   * sessions, or a read-only one although its role now permits more.
   */
  get isOutdated(): boolean {
    if (!this.isOpen) return false;
    return this.isPerProcess
      ? this.#isReadOnly && !this.#hasReadOnlyRole
      : this.#leader.supportsSessions;
  }

  get #hasReadOnlyRole(): boolean {
    return isReadOnlyRole(this.#deps.identity.client.role);
  }

  /**
   * Opens the session by asking the nodes which sequence numbers are free. Returns false if the session is already open
   * or opening. Also returns false while it is unknown whether the cluster supports per-process sessions, so that the
   * process does not needlessly fall back to the shared session.
   */
  async open(): Promise<boolean> {
    if (this.#state !== 'closed' || this.#leader.isUndecided) return false;
    this.#state = 'opening';
    try {
      const used = await this.#highestUsed();
      if (this.#leader.isUndecided) return false;
      if (this.#isReadOnly && !this.#hasReadOnlyRole) this.#id = undefined;
      if (this.#leader.supportsSessions && this.#id === undefined) {
        this.#id = toHex(this.#deps.randomBytes(SESSION_ID_BYTES));
        this.#isReadOnly = this.#hasReadOnlyRole;
      }
      // A whole session window is skipped, because another process may have outstanding requests with numbers in that
      // window.
      this.#advancePast(used + BigInt(limits.sessionWindow));
      this.#state = 'open';
      return true;
    } finally {
      if (!this.isOpen) this.#state = 'closed';
    }
  }

  /**
   * Closes the session, so that the next `open` must look for unused sequence numbers. Pass `isForgotten` if the nodes
   * have evicted the session; the next session then gets a new id.
   */
  close({ isForgotten }: { readonly isForgotten: boolean }): void {
    if (this.isOpen) this.#state = 'closed';
    if (isForgotten) this.#id = undefined;
  }

  #advancePast(number: bigint): void {
    const micros = BigInt(Math.max(0, Math.floor(this.#deps.clock.wallMs() * 1_000)));
    this.#next = [number + 1n, micros].reduce((a, b) => (a > b ? a : b), this.#next);
  }

  /**
   * How many commands the next request may have; 0 if it must wait. Nodes remember a limited number of requests per
   * process, and beyond that limit would treat the oldest pending request as too old. `oldest` is the lowest sequence
   * number that must not be acknowledged yet.
   */
  capacity(oldest: bigint | undefined): number {
    if (oldest === undefined) return limits.commandsPerRequestMax;
    if (this.#id === undefined) return Number(oldest + BigInt(limits.sessionWindow) - this.#next);
    const isFull = this.unacknowledged(oldest) >= limits.processRequestsMax;
    return isFull ? 0 : limits.commandsPerRequestMax;
  }

  /**
   * The number of requests that the nodes still have to remember. `oldest` is the lowest sequence number that must not
   * be acknowledged yet.
   */
  unacknowledged(oldest: bigint | undefined): number {
    if (oldest === undefined) return 0;
    return this.#unacknowledged.filter(({ first }) => first >= oldest).length;
  }

  takeNumbers(commands: number, oldest: bigint = this.#next): RequestSequenceNumbers {
    if (this.#id !== undefined) this.#advancePast(0n);
    const first = this.#next;
    this.#next += BigInt(commands);
    const passed = this.#unacknowledged.findLast((each) => each.first < oldest);
    this.#ownAcknowledged = passed?.last ?? this.#ownAcknowledged;
    const kept = this.#unacknowledged.filter((each) => each.first >= oldest);
    this.#unacknowledged = [...kept, { first, last: this.#next - 1n }];
    const numbers = { first, acknowledged: this.isReadOnly ? this.#ownAcknowledged : oldest - 1n };
    return this.#id === undefined ? numbers : { session: this.#id, ...numbers };
  }

  /**
   * The highest used sequence number that f+1 nodes confirm, so that a faulty node cannot inflate it. If honest nodes
   * lag, the number may be too low. Then the cluster voids the next request, and this process asks again.
   */
  async #highestUsed(): Promise<bigint> {
    const reports = new Map<NodeId, bigint>();
    for (let round = 0; !this.#reads.isClosed; round++) {
      await this.#askAll(reports, backoffMs(ROUND_TIMEOUT, round));
      const descending = [...reports].sort(([, a], [, b]) => (a < b ? 1 : a > b ? -1 : 0));
      const reaching = new Set<NodeId>();
      for (const [node, number] of descending)
        if (this.#deps.identity.isBlockingSet(reaching.add(node))) return number;
    }
    throw clientClosedError('not-applied');
  }

  /** Waits until a quorum has answered, or until every node has answered or timed out. */
  #askAll(reports: Map<NodeId, bigint>, timeoutMs: number): Promise<void> {
    const { identity, links } = this.#deps;
    return new Promise((resolve) => {
      const answers = links.all.map(async ({ id }) => {
        const asked = this.#reads.ask(id, SESSION_QUERY, { timeoutMs }, { isOwn: true });
        // The client also needs to know whether the node supports per-process sessions. Otherwise it would fall back to
        // the shared session.
        const [{ result }] = await Promise.all([asked, this.#leader.poll(id)]);
        if (!this.#leader.hasReported(id)) return;
        const decoded = decodeBuiltInQueryResult(result);
        if (!decoded.ok || decoded.value.type !== 'session') return;
        const { acknowledged, executed } = decoded.value;
        reports.set(id, acknowledged > executed ? acknowledged : executed);
        if (identity.isQuorum(reports.keys())) resolve();
      });
      const onError = (error: unknown): void => {
        if (!(error instanceof TangaroaError)) reportBug(this.#deps.log, 'a session query', error);
      };
      void Promise.all(answers.map((answer) => answer.catch(onError))).then(() => resolve());
    });
  }
}
