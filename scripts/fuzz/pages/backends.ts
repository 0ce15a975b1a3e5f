/** What a server reads from: its own node, or a real gateway in front of four voters, of which one may lie. */
import { utf8 } from '../../../src/base/bytes.ts';
import { ByteWriter } from '../../../src/base/writer.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import type {
  QuorumPoll,
  QuorumPoller,
  VoterQueryResult,
} from '../../../src/client/reads/polls.ts';
import type { BackendProgress, EtcdBackend } from '../../../src/etcd/api/ports.ts';
import { GatewayBackend, type GatewayBackendDeps } from '../../../src/etcd/gateway/backend.ts';
import {
  decodeEtcdAnswer,
  decodeEtcdQuery,
  encodeEtcdQuery,
  etcdAnswerWriter,
  type EtcdAnswer,
  type EtcdDataQuery,
} from '../../../src/etcd/machine/query.ts';
import { Rejected } from '../../../src/machine/api.ts';
import { SIM_ETCD_FORMAT_VERSION } from '../../sim/simulator/combined-machine.ts';
import { ETCD_ANSWER_FORGERS } from '../answers/results.ts';
import type { Forger } from '../answers/forge.ts';
import { decoded, LaggingVoter, type ModelCluster } from './cluster.ts';
import { KEYS } from './draw.ts';

const LEADERSHIP = { leader: 'n1', term: 1 };
const LIES_TRIED = 4;
const noStatus = (): Promise<never> => Promise.reject(new Error('no call needs a status'));

/** Notes the boundaries that an honest answer shows. Returns null for a refusal. */
function observe(
  { world: { crossed } }: ModelCluster,
  query: EtcdDataQuery,
  { result }: VoterQueryResult,
): EtcdAnswer | null {
  if (result.type !== 'answer') return null;
  const answer = decoded(decodeEtcdAnswer(result.bytes));
  if (answer.type === 'range' && query.type === 'range') {
    if (answer.next !== null && answer.writes.length < query.limit) crossed.add('range page');
    if (query.resume !== null) crossed.add('page within the history of a key');
    if ((query.resume?.revision ?? 0) > answer.revision) crossed.add('voter behind a cursor');
  } else if ('next' in answer && answer.next !== null) crossed.add(`${answer.type} page`);
  if (query.type === 'history' && query.from.place > 0) crossed.add('page within a revision');
  if (query.type === 'writes' && 'writes' in answer && answer.writes.length < query.ids.length)
    crossed.add('writes page');
  return answer;
}

export class LaggingNode implements EtcdBackend {
  readonly #cluster: ModelCluster;
  readonly #voter: LaggingVoter;
  readonly #listeners = new Set<(progress: BackendProgress) => void>();
  readonly status = noStatus;
  #statesInstalled = 0;
  /** How many queries have failed because the node had no state (K6). */
  outages = 0;
  #isInstalling = false;
  #isAwaited = false;

  constructor(cluster: ModelCluster, voter: LaggingVoter) {
    this.#cluster = cluster;
    this.#voter = voter;
    this.#run().catch(cluster.world.fail);
  }

  get applied(): number {
    return this.#voter.applied;
  }

  get progress(): BackendProgress {
    return { ...LEADERSHIP, applied: this.applied, statesInstalled: this.#statesInstalled };
  }

  async #run(): Promise<never> {
    const { world, log } = this.#cluster;
    const installsOneIn = world.random.pick([15, 60, 1_000]);
    for (;;) {
      await world.sleep(12);
      if (this.applied === log.length) continue;
      const installs = world.oneIn(installsOneIn);
      if (installs) await this.#install();
      else await this.#voter.advance(this.#cluster, log.length - world.random.below(3));
      if (installs || this.#isAwaited)
        for (const listener of this.#listeners) listener(this.progress);
    }
  }

  async #install(): Promise<void> {
    this.#isInstalling = true;
    this.#statesInstalled++;
    await this.#cluster.world.sleep(2);
    await this.#voter.installSnapshot(this.#cluster);
    this.#isInstalling = false;
  }

  async ask(query: EtcdDataQuery): Promise<EtcdAnswer> {
    const { world } = this.#cluster;
    await world.sleep(3);
    if (this.#isInstalling) {
      this.outages++;
      throw clientError('unreachable', 'the node has no state', { retryable: true });
    }
    const given = await this.#voter.answer(encodeEtcdQuery(query));
    await world.sleep(world.oneIn(8) ? 20 : 2);
    if (given.result.type !== 'answer') throw new Rejected(given.result.code);
    return observe(this.#cluster, query, given) as EtcdAnswer;
  }

  watch(listener: (progress: BackendProgress) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  await(isAwaited: boolean): void {
    this.#isAwaited = isAwaited;
  }
}

/** Repeats an honest voter's answer, perhaps with one false field. A run has one habit, so that lies add up. */
function drawLiar({
  world,
}: ModelCluster): (truth: VoterQueryResult, least: number) => VoterQueryResult {
  const { random } = world;
  const fields = Object.values(ETCD_ANSWER_FORGERS).flatMap((forgers) => Object.keys(forgers));
  const favourite = random.pick([null, 'next', 'next', random.pick(fields)]);
  const liesOneIn = random.pick([1, 1, 2, 1_000]);
  const understates = !world.oneIn(4);
  return ({ applied: reached, result }, least) => {
    const applied = understates ? least : reached + random.pick([0, 0, 1, 1_000]);
    if (result.type !== 'answer' || !world.oneIn(liesOneIn)) return { applied, result };
    const code = random.pick(['compacted', 'future-revision']);
    if (world.oneIn(12)) return { applied, result: { type: 'rejected', code, text: '' } };
    const answer = decoded(decodeEtcdAnswer(result.bytes));
    const forgers = ETCD_ANSWER_FORGERS[answer.type] as Record<string, Forger<unknown>>;
    const field = favourite ?? random.pick(Object.keys(forgers));
    const value =
      answer.type === 'range' && field === 'next' && world.oneIn(2)
        ? utf8(random.pick(KEYS) + random.pick(['', 'x']))
        : forgers[field]?.(random, Reflect.get(answer, field));
    const bytes = ByteWriter.toBytes(etcdAnswerWriter({ ...answer, [field]: value }));
    return { applied, result: { type: 'answer', bytes } };
  };
}

class LaggingVoterPolls implements Pick<QuorumPoller, 'ask' | 'ordered'> {
  readonly #cluster: ModelCluster;
  /** Each honest voter, and at one in how many polls it applies more than it must. */
  readonly #slowness: ReadonlyMap<LaggingVoter, number>;
  readonly #lie: ReturnType<typeof drawLiar>;
  /** How many honest answers the fourth voter usually awaits. */
  readonly #patience: number;

  constructor(cluster: ModelCluster, honest: readonly LaggingVoter[]) {
    this.#cluster = cluster;
    const { random } = cluster.world;
    this.#slowness = new Map(
      honest.map((voter, at) => [voter, [1, 30][at] ?? random.pick([1, 2, 30])]),
    );
    this.#patience = random.pick([1, 1, 1, 2, 2, 3]);
    this.#lie = drawLiar(cluster);
  }

  readonly ordered: QuorumPoller['ordered'] = (query) => {
    this.#cluster.world.crossed.add('ordered query');
    return this.#cluster.send('query', query);
  };

  readonly ask: QuorumPoller['ask'] = async ({ query, since, judge }) => {
    const { world, log } = this.#cluster;
    const least = since ?? log.length;
    await world.sleep(3);
    while (least > log.length) await world.sleep(20);
    const proven = await this.#poll(query, least, judge);
    await world.sleep(world.oneIn(8) ? 20 : 2);
    return proven;
  };

  /** The fourth voter sees the honest answers as they arrive. It tries a few lies, and prefers one that decides the poll. */
  async #poll<T>(
    query: Uint8Array,
    least: number,
    judge: QuorumPoll<T>['judge'],
  ): Promise<T | null> {
    const { world } = this.#cluster;
    const honest: VoterQueryResult[] = [];
    const awaited = world.random.pick([1, this.#patience, this.#patience, this.#patience]);
    let sent: readonly VoterQueryResult[] = [];
    for await (const truth of this.#answers(query, least)) {
      honest.push(truth);
      let proven = judge([...sent, ...honest], 1);
      const mayLie = sent.length === 0 && honest.length >= awaited;
      for (let left = mayLie ? LIES_TRIED : 0; left > 0 && proven === null; left--) {
        const lie = this.#lie(world.random.pick(honest), least);
        proven = judge(world.oneIn(2) ? [lie, ...honest] : [...honest, lie], 1);
        if (left === 1 && world.oneIn(3)) sent = [lie];
      }
      if (proven !== null) return proven;
    }
    return null;
  }

  /** Yields the honest answers in a drawn order. */
  async *#answers(bytes: Uint8Array, least: number): AsyncGenerator<VoterQueryResult> {
    const cluster = this.#cluster;
    const { world, log } = cluster;
    const query = decoded(decodeEtcdQuery(bytes, SIM_ETCD_FORMAT_VERSION)) as EtcdDataQuery;
    const waiting = [...this.#slowness];
    const ends = new Set<string>();
    while (waiting.length > 0)
      for (const [voter, slowness] of waiting.splice(world.random.below(waiting.length), 1)) {
        const wanted = world.oneIn(slowness) ? log.length - world.random.below(3) : 0;
        await voter.advance(cluster, Math.max(least, wanted));
        if (world.oneIn(200)) await voter.installSnapshot(cluster);
        const truth = await voter.answer(bytes);
        const answer = observe(cluster, query, truth);
        if (answer?.type === 'range' && ends.add(String(answer.next)).size > 1)
          world.crossed.add('voters with different pages');
        yield truth;
      }
  }
}

export async function openGateway(cluster: ModelCluster): Promise<EtcdBackend> {
  const { world, known } = cluster;
  const pagesDiffer = world.oneIn(2);
  const honest = await Promise.all(
    [1, 2, 3].map(() =>
      LaggingVoter.open(pagesDiffer ? world.drawOtherPages() : world.machineSizes),
    ),
  );
  const polls = new LaggingVoterPolls(cluster, honest);
  return new GatewayBackend({
    client: { polls, known } as unknown as GatewayBackendDeps['client'],
    status: noStatus,
    leadership: () => LEADERSHIP,
    time: world.time,
    historyBytesMax: world.random.pick([1, 1_500, Infinity]),
  });
}
