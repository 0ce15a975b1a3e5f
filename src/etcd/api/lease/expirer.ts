/**
 * Expires leases (W6), because the state machine has no clock. Each server polls all leases once a second, and counts
 * for each lease the successive polls that showed no new renewal. So a clock jump, a faulty leader or a lost quorum
 * cannot end a lease early.
 */
import { mayUseLease } from '../../machine/permission.ts';
import type { EtcdLease, EtcdAnswerOfType } from '../../machine/query.ts';
import type { EtcdCaller } from '../calls.ts';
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
  #counted: ReadonlyMap<bigint, RenewalAge> = new Map();
  readonly #ending = new Map<bigint, Promise<void>>();

  constructor(deps: LeaseExpirerDeps) {
    this.#deps = deps;
  }

  /** The remaining seconds of a lease, by this server's count. */
  remainingTtl({ lease, renewed, ttl }: EtcdLease): number {
    const counted = this.#counted.get(lease);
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
    const counted = new Map<bigint, RenewalAge>();
    for (const one of leases) {
      const { lease, renewed, ttl, hasEnded } = one;
      const before = this.#counted.get(lease);
      const readings = before?.renewed === renewed ? before.readings + 1 : 1;
      counted.set(lease, { renewed, readings });
      const grace = isFirst ? 0 : GRACE_READINGS;
      const isOver = readings > (hasEnded ? 0 : ttl) + grace;
      // P4: a server only ends leases that the role of its own client may write. Other servers end the rest.
      if (isOver && mayUseLease(role, 'write', one)) this.#beginExpiry(one);
    }
    this.#counted = counted;
  }

  /** Returns all leases, and the revision of their first page. */
  async all(
    freshness: ReadFreshness,
  ): Promise<Pick<EtcdAnswerOfType<'leases'>, 'revision' | 'leases'>> {
    const { state } = this.#deps;
    const { revision, leases, next } = await state.ask({ type: 'leases', from: 0n }, freshness);
    const all = [...leases];
    for (let from = next; from !== null;) {
      const more: EtcdAnswerOfType<'leases'> = await state.ask({ type: 'leases', from }, 'known');
      for (const one of more.leases) all.push(one);
      from = more.next;
    }
    return { revision, leases: all };
  }

  #beginExpiry({ lease, renewed }: EtcdLease): void {
    if (this.#ending.has(lease)) return;
    const ended = this.end(lease, renewed)
      .then(() => undefined)
      .catch((error: unknown) => this.#report(error))
      .finally(() => this.#ending.delete(lease));
    this.#ending.set(lease, ended);
  }

  async idle(): Promise<void> {
    await Promise.all(this.#ending.values());
  }

  /**
   * Ends a lease and deletes its keys, in as many batches as necessary (W5). If `renewed` is given, the lease only ends
   * if that is still its last renewal. Returns the newest revision.
   */
  async end(lease: bigint, renewed: number | null, caller?: EtcdCaller): Promise<number> {
    const { cluster, state } = this.#deps;
    let last = renewed;
    for (;;) {
      const command = { type: 'end', lease, renewed: last } as const;
      const { steps, revision } = await cluster.execute(command, caller);
      if (steps[1] !== 1) return revision;
      if (last !== null) continue;
      // The first command has marked the lease as ended, so another server may finish deleting it, and its id may be
      // granted again. Further commands name the last renewal, so that they cannot end such a new lease.
      const { found } = await state.ask({ type: 'lease', lease, from: null }, 'known');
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
