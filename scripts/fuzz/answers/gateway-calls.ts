/** One liar changes nothing for a gateway: its answers, the history of its watches and its status are true (W19). */
import { isDeepStrictEqual } from 'node:util';
import { maxOf } from '../../../src/base/collections.ts';
import type { Random } from '../../../src/base/random.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { GatewayBackend } from '../../../src/etcd/gateway/backend.ts';
import { ClusterStatusCache } from '../../../src/etcd/gateway/cluster-status.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import {
  decodeEtcdAnswer,
  encodeEtcdQuery,
  type EtcdAnswer,
  type EtcdAnswerOfType,
  type EtcdDataQuery,
  type RevisionCounters,
} from '../../../src/etcd/machine/query.ts';
import {
  endOfRevision,
  FIRST_REVISION,
  isEarlierWrite,
  type KeyWrite,
  type WriteId,
} from '../../../src/etcd/machine/write.ts';
import { Rejected } from '../../../src/machine/api.ts';
import { put, range, singleKey, txn } from '../../lib/fixtures/etcd-machine.ts';
import { SIM_ETCD_FORMAT_VERSION } from '../../sim/simulator/combined-machine.ts';
import { simulatedServerClock } from '../../sim/simulator/etcd/time.ts';
import type { FuzzVerdict } from '../target.ts';
import { flag } from './forge.ts';
import { check, LyingCluster } from './lying-cluster.ts';

const CALLS = 16;
const KEYS = ['a', 'b', 'c'];

/** An answer, or the code of a rejection. */
type QueryOutcome = EtcdAnswer | string;

function drawCommand(random: Random, revision: number): EtcdCommand {
  const lease = BigInt(random.between(1, 2));
  const puts = KEYS.slice(random.below(KEYS.length)).map((key) => put(key, String(revision)));
  if (flag(random)) return txn(puts);
  return random.pick<EtcdCommand>([
    txn([{ type: 'delete', keys: singleKey(random.pick(KEYS)) }]),
    txn([put('a', 'leased', lease)]),
    { type: 'grant', lease, ttl: 60 },
    { type: 'end', lease, renewed: null },
    { type: 'compact', revision: random.between(1, revision) },
  ]);
}

function drawQuery(random: Random, revision: number): EtcdDataQuery {
  const past = random.between(FIRST_REVISION, revision);
  const keys = flag(random) ? range('', null) : singleKey(random.pick(KEYS));
  const queries: { readonly [K in EtcdDataQuery['type']]: EtcdDataQuery & { readonly type: K } } = {
    state: { type: 'state' },
    range: {
      type: 'range',
      keys,
      at: random.pick([null, null, endOfRevision(past), endOfRevision(revision + 1)]),
      limit: random.below(4),
      withValues: true,
      isCounting: flag(random),
      resume: null,
    },
    history: { type: 'history', from: endOfRevision(past) },
    writes: { type: 'writes', ids: [{ revision: past, place: random.below(2) }] },
    judge: {
      type: 'judge',
      transaction: txn([], [{ target: 'version', keys, relation: 'greater', number: 1n }]),
    },
    leases: { type: 'leases', from: 0n },
    lease: { type: 'lease', lease: 1n, from: Uint8Array.of(0) },
  };
  return random.chance(1, 3) ? queries.range : random.pick(Object.values(queries));
}

function rejectionCode(error: unknown): string {
  if (error instanceof Rejected) return error.code;
  if (error instanceof TangaroaError && error.rejection !== null) return error.rejection.code;
  throw error;
}

/** Omits the counters that the gateway may take from another moment than the content. */
function contentOf(query: EtcdDataQuery, outcome: QueryOutcome): unknown {
  if (typeof outcome === 'string') return outcome;
  const isPinned = query.type === 'writes' || (query.type === 'range' && query.at !== null);
  return { ...outcome, compacted: 0, swept: 0, ...(isPinned && { revision: 0 }) };
}

class CheckedGateway {
  readonly #cluster: LyingCluster;
  readonly #backend: GatewayBackend;
  /** The true history and counters, from the witness. */
  readonly #writes: KeyWrite[] = [];
  #counters: RevisionCounters = { revision: FIRST_REVISION, compacted: 0, swept: 0 };

  constructor(cluster: LyingCluster) {
    this.#cluster = cluster;
    const time = simulatedServerClock(cluster);
    const status = new ClusterStatusCache(cluster.victim, time);
    this.#backend = new GatewayBackend({
      client: cluster.victim,
      time,
      status: () => status.now(),
      leadership: () => status.leadership,
    });
  }

  /** Makes a query during a write, so the true answers are the one before it and the one after it. */
  async checkQuery(): Promise<void> {
    const { random } = this.#cluster;
    this.#backend.await(random.chance(7, 8));
    const query = drawQuery(random, this.#counters.revision);
    const before = await this.#truth(query);
    const written = this.#write(drawCommand(random, this.#counters.revision));
    const asked = this.#ask(query).catch(rejectionCode);
    await Promise.allSettled([asked, written]);
    const [outcome] = await Promise.all([asked, written]);
    if (query.type === 'history') return this.#checkHistory(query.from, outcome);
    const truths = [before, await this.#truth(query)];
    if (query.type === 'range' && query.at === null && typeof before !== 'string') {
      // A page of the earlier revision may end at a key that the write has created.
      const pinned = await this.#truth({ ...query, at: endOfRevision(before.revision) });
      if (typeof pinned !== 'string') truths.push({ ...pinned, revision: before.revision });
    }
    const isTrue = truths.some((truth) =>
      isDeepStrictEqual(contentOf(query, truth), contentOf(query, outcome)),
    );
    check(isTrue, 'a false answer', { query, outcome, truths });
    if (typeof outcome !== 'string') this.#checkCounters(outcome);
  }

  /** Reads the newest writes as a watch does, usually from the gateway's cache. */
  async checkWatch(): Promise<void> {
    const from = endOfRevision(Math.max(FIRST_REVISION, this.#counters.revision - 2));
    this.#checkHistory(from, await this.#ask({ type: 'history', from }).catch(rejectionCode));
  }

  async checkStatus(): Promise<void> {
    const { committed, stateBytes, isFull } = await this.#backend.status();
    const { term, applied } = this.#backend.progress;
    const nodes = this.#cluster.nodes.flatMap((node) => node.poll()?.core ?? []);
    const isTrue =
      [committed, stateBytes, term].every(Number.isSafeInteger) &&
      term <= maxOf(nodes.map((node) => node.term)) &&
      Math.max(committed, applied) <= maxOf(nodes.map((node) => node.accepted.index));
    check(isTrue && !isFull, 'a false status', { committed, stateBytes, isFull, term, applied });
  }

  async #ask(query: EtcdDataQuery): Promise<EtcdAnswer> {
    const { random, scheduler } = this.#cluster;
    await new Promise<void>((resolve) => scheduler.after(random.below(30), resolve));
    return query.type === 'history' ? this.#backend.ask(query) : this.#backend.newest(query);
  }

  #truth(query: EtcdDataQuery): Promise<QueryOutcome> {
    return this.#cluster.witness.read(encodeEtcdQuery(query)).then(({ result }) => {
      const answer = decodeEtcdAnswer(result);
      check(answer.ok, 'honest nodes gave a malformed answer', answer);
      return answer.value;
    }, rejectionCode);
  }

  async #write(command: EtcdCommand): Promise<void> {
    await this.#cluster.witness.propose(encodeEtcdCommand(command)).catch(rejectionCode);
    const from = endOfRevision(this.#counters.revision);
    const page = (await this.#truth({ type: 'history', from })) as EtcdAnswerOfType<'history'>;
    for (const write of page.writes) this.#writes.push(write);
    this.#counters = page;
  }

  #checkHistory(from: WriteId, page: QueryOutcome): void {
    if (page === 'compacted' && from.revision < this.#counters.compacted) return;
    check(typeof page !== 'string' && page.type === 'history', 'a false answer', { from, page });
    const end = page.next ?? endOfRevision(page.revision);
    const truth = this.#writes.filter(
      (one) => !isEarlierWrite(one, from) && isEarlierWrite(one, end),
    );
    check(isDeepStrictEqual(page.writes, truth), 'a false history', { from, page, truth });
    this.#checkCounters(page);
  }

  #checkCounters(answer: RevisionCounters): void {
    const truth = this.#counters;
    for (const name of ['revision', 'compacted', 'swept'] as const)
      check(answer[name] <= truth[name], 'a false counter', { name, answer, truth });
  }
}

export async function lieToGateway(random: Random): Promise<FuzzVerdict> {
  const cluster = new LyingCluster(random, () => etcdMachine(SIM_ETCD_FORMAT_VERSION));
  const gateway = new CheckedGateway(cluster);
  for (let left = CALLS; left > 0; left--) {
    cluster.beginFaults();
    try {
      const queries = gateway.checkQuery().then(() => gateway.checkWatch());
      await cluster.complete(Promise.all([queries, gateway.checkStatus()]));
    } catch (error) {
      if (!cluster.isOutage(error)) throw error;
    }
  }
  return cluster.verdict;
}
