/**
 * Expires leases (W6), because the state machine has no clock. Each server reads all leases once a second, and counts
 * how many successive readings showed the same last renewal. So a clock jump, a faulty leader or a lost quorum cannot
 * end a lease early.
 */
import { mayUseLease } from '../../machine/permission.ts';
import type { Lease } from '../../machine/query.ts';
import type { Caller } from '../calls.ts';
import { reasonOf } from '../errors.ts';
import type { Cluster } from '../state/cluster.ts';
import type { OwnState } from '../state/own-state.ts';
import type { AnswerTo, Freshness } from '../state/view.ts';
import { pause, type Time } from '../state/times.ts';
import type { Log } from '../ports.ts';

/** The pause between the end of a reading and the next one. So two readings are never closer together. */
const SECOND_MS = 1_000;
/** The leader's server ends expired leases. Other servers step in after this many further readings. */
const PATIENCE = 2;

interface Counted {
  readonly renewed: number;
  /** How many readings showed this renewal. */
  readonly readings: number;
}

export interface CountdownDeps {
  readonly state: Pick<OwnState, 'ask' | 'progress'>;
  readonly cluster: Pick<Cluster, 'execute'>;
  readonly time: Time;
  readonly log: Log;
  readonly own: string;
  /** Returns the role of the node's client, which ends leases. */
  readonly ownRole: () => string | null;
}

export class Countdown {
  readonly #deps: CountdownDeps;
  readonly #closing = new AbortController();
  #counted: ReadonlyMap<bigint, Counted> = new Map();
  readonly #ending = new Map<bigint, Promise<void>>();

  constructor(deps: CountdownDeps) {
    this.#deps = deps;
  }

  /** The remaining seconds of a lease, as this server has counted. */
  left({ lease, renewed, ttl }: Lease): number {
    const counted = this.#counted.get(lease);
    return counted?.renewed === renewed ? Math.max(0, ttl - counted.readings) : ttl;
  }

  async run(): Promise<void> {
    const { signal } = this.#closing;
    while (!signal.aborted) {
      await this.look().catch((error: unknown) => this.#report(error));
      await pause(this.#deps.time, SECOND_MS, signal);
    }
  }

  /** Makes one reading. A lease ends if its last renewal has stayed the same for longer than its TTL. */
  async look(): Promise<void> {
    // While there are no leases, the server sends no query to the cluster. So counting for the first lease may begin a
    // second late.
    if (this.#counted.size === 0 && (await this.all('known')).leases.length === 0) return;
    const { leases } = await this.all('newest');
    const isFirst = this.#deps.state.progress.leader === this.#deps.own;
    const role = this.#deps.ownRole() ?? '';
    const counted = new Map<bigint, Counted>();
    for (const one of leases) {
      const { lease, renewed, ttl, hasEnded } = one;
      const before = this.#counted.get(lease);
      const readings = before?.renewed === renewed ? before.readings + 1 : 1;
      counted.set(lease, { renewed, readings });
      const patience = isFirst ? 0 : PATIENCE;
      const isOver = readings > (hasEnded ? 0 : ttl) + patience;
      // P4: a server only ends leases that its client may write. Other servers end the remaining ones.
      if (isOver && mayUseLease(role, 'write', one)) this.#begin(one);
    }
    this.#counted = counted;
  }

  /** Returns all leases, and the revision of their first page. */
  async all(freshness: Freshness): Promise<Pick<AnswerTo<'leases'>, 'revision' | 'leases'>> {
    const { state } = this.#deps;
    const { revision, leases, next } = await state.ask({ type: 'leases', from: 0n }, freshness);
    const all = [...leases];
    for (let from = next; from !== null;) {
      const more: AnswerTo<'leases'> = await state.ask({ type: 'leases', from }, 'known');
      for (const one of more.leases) all.push(one);
      from = more.next;
    }
    return { revision, leases: all };
  }

  #begin({ lease, renewed }: Lease): void {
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
  async end(lease: bigint, renewed: number | null, caller?: Caller): Promise<number> {
    const { cluster, state } = this.#deps;
    let last = renewed;
    for (;;) {
      const command = { type: 'end', lease, renewed: last } as const;
      const { steps, revision } = await cluster.execute(command, caller);
      if (steps[1] !== 1) return revision;
      if (last !== null) continue;
      // The first command has marked the lease as ended, so other servers may now delete its keys, too. From here on
      // the command names the last renewal. Otherwise it could end a lease that was granted again under the same id.
      const { found } = await state.ask({ type: 'lease', lease, from: null }, 'known');
      if (found?.hasEnded !== true) return revision;
      last = found.renewed;
    }
  }

  /** Logs a failure. The next reading tries again. */
  #report(error: unknown): void {
    this.#deps.log('debug', 'etcd-leases-failed', reasonOf(error));
  }

  close(): void {
    this.#closing.abort();
  }
}
