/**
 * Expires leases (W6), because the state machine has no clock. Each server polls all leases once a second, and counts
 * for each lease the successive polls that showed no new renewal. So a clock jump, a faulty leader or a lost quorum
 * cannot end a lease early.
 */
import { toMapKey } from '../../../base/collections.ts';
import type { UnsplitEtcdCommand } from '../../machine/command.ts';
import { mayUseLease } from '../../machine/permission.ts';
import { NO_LEASE_KEYS, type EtcdLease, type EtcdAnswerOfType } from '../../machine/query.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { etcdErrorMessage } from '../errors.ts';
import type { CommandProposer } from '../state/proposer.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { ReadFreshness } from '../state/view.ts';
import { sleepOnClock, type ServerClock } from '../state/clock.ts';
import type { EtcdLogger } from '../ports.ts';

/** The pause between the end of one poll and the start of the next, so that each poll stands for at least a second. */
const SECOND_MS = 1_000;
/** The leader's server ends expired leases. Other servers step in after this many further polls. */
const GRACE_READINGS = 2;
/**
 * W23: the server ends leases in rounds, so that a write waits for one round at most. The first round is small, because
 * a lease may have many keys. Each further one is sized to delete about `ROUND_KEYS` keys.
 */
const FIRST_ROUND_LEASES = 4;
const ROUND_LEASES_MAX = 128;
const ROUND_KEYS = 2_048;

interface RenewalAge {
  readonly renewed: number;
  readonly readings: number;
}

export interface LeaseExpirerDeps {
  readonly state: Pick<EtcdStateReader, 'ask' | 'progress'>;
  readonly cluster: Pick<CommandProposer, 'execute'>;
  readonly time: ServerClock;
  readonly log: EtcdLogger;
  readonly own: string;
  /** Returns the role of the node's own client, which signs the commands that end leases. */
  readonly ownRole: () => string | null;
}

export class LeaseExpirer {
  readonly #deps: LeaseExpirerDeps;
  readonly #closing = new AbortController();
  #counted: ReadonlyMap<string, RenewalAge> = new Map();
  /** The leases that had expired at the last poll, and for which no command was sent since. */
  #expired: EtcdLease[] = [];
  #ending: Promise<void> | null = null;

  constructor(deps: LeaseExpirerDeps) {
    this.#deps = deps;
  }

  /** The remaining seconds of a lease, by this server's count. */
  remainingTtl({ lease, renewed, ttl }: EtcdLease): number {
    const counted = this.#counted.get(toMapKey(lease));
    return counted?.renewed === renewed ? Math.max(0, ttl - counted.readings) : ttl;
  }

  async run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await this.poll().catch((error: unknown) => this.#report(error));
      await sleepOnClock(this.#deps.time, SECOND_MS, signal);
    }
  }

  /** Reads all leases once, and ends those that were not renewed for longer than their TTL. */
  async poll(): Promise<void> {
    // While the local state has no leases, the server sends no query to the cluster. So the countdown of the first
    // lease may begin a second late.
    if (this.#counted.size === 0 && (await this.all('known')).leases.length === 0) return;
    const { leases } = await this.all('newest');
    const isFirst = this.#deps.state.progress.leader === this.#deps.own;
    const role = this.#deps.ownRole() ?? '';
    const counted = new Map<string, RenewalAge>();
    const expired: EtcdLease[] = [];
    for (const one of leases) {
      const { lease, renewed, ttl, hasEnded } = one;
      const key = toMapKey(lease);
      const before = this.#counted.get(key);
      const readings = before?.renewed === renewed ? before.readings + 1 : 1;
      counted.set(key, { renewed, readings });
      const grace = isFirst ? 0 : GRACE_READINGS;
      const isOver = readings > (hasEnded ? 0 : ttl) + grace;
      // P4: a server only ends leases that the role of its own client may write. Other servers end the rest.
      if (isOver && mayUseLease(role, 'write', one)) expired.push(one);
    }
    this.#counted = counted;
    // Servers begin at different leases, so that they do not repeat each other's work, and no lease is always last.
    const start = Math.floor(this.#deps.time.random() * expired.length);
    this.#expired = [...expired.slice(start), ...expired.slice(0, start)];
    if (expired.length > 0) this.#ending ??= this.#endExpired();
  }

  /** Returns all leases, and the revision of their first page. */
  async all(
    freshness: ReadFreshness,
    caller?: WaitingEtcdCaller,
  ): Promise<Pick<EtcdAnswerOfType<'leases'>, 'revision' | 'leases'>> {
    const { state } = this.#deps;
    const { revision, leases, next } = await state.ask(
      { type: 'leases', from: 0n },
      freshness,
      caller,
    );
    const all = [...leases];
    for (let from = next; from !== null;) {
      const more: EtcdAnswerOfType<'leases'> = await state.ask(
        { type: 'leases', from },
        'known',
        caller,
        true,
      );
      for (const one of more.leases) all.push(one);
      from = more.next;
    }
    return { revision, leases: all };
  }

  async #endExpired(): Promise<void> {
    try {
      for (let size = FIRST_ROUND_LEASES; this.#expired.length > 0;) {
        const round = this.#expired.splice(0, size);
        const deleted = await Promise.all(round.map((lease) => this.#endOnce(lease)));
        const keys = deleted.reduce((sum, count) => sum + count, 1);
        size = Math.min(Math.ceil((round.length * ROUND_KEYS) / keys), 2 * size, ROUND_LEASES_MAX);
        if (this.#closing.signal.aborted) return;
      }
    } finally {
      this.#ending = null;
    }
  }

  /**
   * Ends a lease unless it was renewed, and returns the number of deleted keys. If more keys remain (W5), the lease
   * waits for another round.
   */
  async #endOnce(expired: EtcdLease): Promise<number> {
    const { lease, renewed } = expired;
    try {
      const { steps } = await this.#deps.cluster.execute({ type: 'end', lease, renewed });
      if (steps[1] === 1) this.#expired.push(expired);
      return steps[0] ?? 0;
    } catch (error) {
      this.#report(error);
      return 0;
    }
  }

  async idle(): Promise<void> {
    await this.#ending;
  }

  /** Ends a lease and deletes its keys, in as many batches as necessary (W5). Returns the newest revision. */
  async revoke(lease: bigint, caller?: WaitingEtcdCaller): Promise<number> {
    const { cluster, state } = this.#deps;
    let last: number | null = null;
    for (;;) {
      const command: UnsplitEtcdCommand = { type: 'end', lease, renewed: last };
      const { steps, revision } = await cluster.execute(command, caller);
      if (steps[1] !== 1) return revision;
      if (last !== null) continue;
      // The first command has marked the lease as ended, so another server may finish deleting it, and its id may be
      // granted again. Further commands name the last renewal, so that they cannot end such a new lease.
      const { found } = await state.ask({ type: 'lease', lease, from: NO_LEASE_KEYS }, 'known');
      if (found?.hasEnded !== true) return revision;
      last = found.renewed;
    }
  }

  /** Logs a failure. The next poll tries again. */
  #report(error: unknown): void {
    this.#deps.log('debug', 'etcd-leases-failed', etcdErrorMessage(error));
  }

  close(): void {
    this.#closing.abort();
  }
}
