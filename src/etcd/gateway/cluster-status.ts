/** The status of the cluster that a gateway shows: the leader, and how much is stored, as f+1 nodes report it. */
import { reportBug, type BugLogger } from '../../base/bug.ts';
import { isSpaceLimitFull } from '../../base/space-limit.ts';
import type { TangaroaClient } from '../../client/client.ts';
import { buildClusterView, STATUS_GRACE_MS, type NodeReport } from '../../client/status.ts';
import type { Epoch, NodeId } from '../../consensus/model/ids.ts';
import { faultsTolerated, isBlockingSet, isQuorum } from '../../consensus/model/quorum.ts';
import type { EtcdNodeStatus, BackendProgress } from '../api/ports.ts';
import type { ServerClock } from '../api/state/clock.ts';
import {
  confirmedCommitIndex,
  confirmedLeaderAndTerm,
  highestConfirmedValue,
  type ClusterView,
} from '../../health/cluster-view.ts';

/** How long a status is cached, because each node builds a new report for each query. */
const KEPT_MS = 1_000;
const TIMEOUT_MS = 1_000;

type Client = Pick<TangaroaClient, 'known' | 'statusAll' | 'leader'>;

export class ClusterStatusCache {
  readonly #client: Client;
  readonly #time: ServerClock;
  readonly #log: BugLogger | undefined;
  #cached: Promise<EtcdNodeStatus> | null = null;
  #cachedMs = -Infinity;
  #term = 0;

  constructor(client: Client, time: ServerClock, log?: BugLogger) {
    this.#client = client;
    this.#time = time;
    this.#log = log;
  }

  get leadership(): Pick<BackendProgress, 'leader' | 'term'> {
    return { leader: this.#client.leader, term: this.#term };
  }

  /** Never fails. If no node answers, the status has no leader. */
  now(): Promise<EtcdNodeStatus> {
    if (this.#cached === null || this.#time.now() - this.#cachedMs > KEPT_MS) {
      this.#cachedMs = this.#time.now();
      this.#cached = this.#fetch().catch((error: unknown) => {
        reportBug(this.#log, 'a status query', error);
        return this.#statusOf([]);
      });
    }
    return this.#cached;
  }

  async #fetch(): Promise<EtcdNodeStatus> {
    const graceMs = (arrived: readonly NodeReport[]): number => {
      if (!isQuorum(this.#client.known.voters, reportersOf(arrived))) return Infinity;
      return confirmedLeaderAndTerm(this.#viewOf(arrived)).leader === null ? STATUS_GRACE_MS : 0;
    };
    const options = { timeoutMs: TIMEOUT_MS, waitForAll: false, graceMs };
    return this.#statusOf(await this.#client.statusAll(options));
  }

  /** W19: the view has no reports unless f+1 voters have answered, because all others may be faulty. */
  #viewOf(answers: readonly NodeReport[]): ClusterView {
    const { known: configuration } = this.#client;
    // Stubs are enough here, because these functions only matter for evidence, which the gateway does not use.
    const known = { keySince: () => 0 as Epoch, replacementOf: () => null };
    const membership = { configuration, faults: faultsTolerated, ...known };
    const isConfirmed = isBlockingSet(configuration.voters, reportersOf(answers));
    return buildClusterView(membership, isConfirmed ? answers : []);
  }

  /** Rounds all numbers, because a faulty node can report a fraction between the values of two honest ones. */
  #statusOf(answers: readonly NodeReport[]): EtcdNodeStatus {
    const view = this.#viewOf(answers);
    const { configuration } = view;
    const { leader, term } = confirmedLeaderAndTerm(view);
    this.#term = Math.max(this.#term, Math.floor(term));
    const isLed = isQuorum(configuration.voters, reportersOf(answers));
    const quota = configuration.limits.find(({ prefix }) => prefix === '')?.bytes ?? 0;
    const used = highestConfirmedValue(
      view,
      ({ space }) => space?.find(({ prefix }) => prefix === '')?.used ?? 0,
    );
    return {
      leader: isLed ? leader : null,
      committed: Math.floor(confirmedCommitIndex(view)),
      quota,
      stateBytes: Math.floor(
        quota > 0 ? used : highestConfirmedValue(view, ({ disk }) => disk?.state ?? 0),
      ),
      isFull: quota > 0 && isSpaceLimitFull(used, quota),
      // Always false, because a gateway has no state of its own that could differ from the quorum's.
      isWrong: false,
    };
  }
}

function reportersOf(answers: readonly NodeReport[]): ReadonlySet<NodeId> {
  return new Set(answers.filter(({ ok }) => ok).map(({ node }) => node));
}
