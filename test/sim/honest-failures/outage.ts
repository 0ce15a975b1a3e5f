/**
 * One outage of a cluster without traitors, on a perfect network. A voter is away, and misses something. Then as many
 * other voters stop as the cluster tolerates, so that the quorum needs the voter that returns.
 */
import { assert } from '../../../src/base/assert.ts';
import { Random } from '../../../src/base/random.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { NodeId, Term } from '../../../src/consensus/model/ids.ts';
import { quorumSize } from '../../../src/consensus/model/quorum.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import {
  addRandomClient,
  type ConfigurationChanger,
} from '../../../scripts/sim/simulator/changes/next-change.ts';
import {
  addNodeAsStandby,
  replaceVoters,
  rotateVoterKeys,
} from '../../../scripts/sim/simulator/changes/next-node-change.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import type { SimNode } from '../../../scripts/sim/simulator/node/node.ts';
import {
  faultlessPlan,
  FREQUENT_SNAPSHOTS,
  reconfigurationPlanWith,
} from '../faultless-cluster.ts';

export interface Outage {
  readonly voters: number;
  /** The absent voter's place in the order of candidates when it leaves. The leader has place 0. */
  readonly place: number;
  readonly absence: 'stopped' | 'cut off';
  readonly missed: readonly MissedEvent[];
  readonly stopping: 'the leader and its successors' | 'the last candidates';
  readonly time: 'before' | 'after';
  readonly isGraceful: boolean;
}

const NEWCOMERS = ['m1', 'p1', 'p2', 'm2'] as NodeId[];
const [JOINING, REPLACING, STANDBY, SPARE] = NEWCOMERS as [NodeId, NodeId, NodeId, NodeId];

export const MISSED_EVENTS = {
  writes: (run) => run.write(3),
  'an election': (run) => run.elect(),
  'a truncation': (run) => run.truncate(),
  'a new client': (run) => run.change(addRandomClient),
  'a transfer to it': (run) => run.change(() => ({ first: run.absent.id })),
  'a new key': (run) => run.change(rotateVoterKeys([run.lastCandidate])),
  'a new voter': (run) => run.change(replaceVoters([], [JOINING])),
  'a removal': (run) => run.change(replaceVoters([run.lastCandidate], [])),
  'a new machine for the leader': (run) => run.change(replaceVoters([run.leader.id], [REPLACING])),
  'a new standby': (run) => run.change(standby(STANDBY, null)),
  'its replacement as dead': (run) => run.replaceAsDead(),
} satisfies Record<string, (run: OutageRun) => Promise<void>>;

export type MissedEvent = keyof typeof MISSED_EVENTS;

function standby(id: NodeId, deadAfterMs: number | null): ConfigurationChanger {
  return (present, deps) => ({ ...addNodeAsStandby(id)(present, deps), deadAfterMs });
}

/** No step of the preparation takes this long. */
const STEP_MS_MAX = 30_000;
/** How long the cluster has no quorum, if the others stop first. */
const GAP_MS = 1_000;
/** If the others stop later, the returning voter has had time for a first exchange of messages, but not to catch up. */
const HEAD_START_MS = 5;
/** As in `handOverLeadership`. */
const HANDOVER_MS = 1_000;

export interface OutageResult {
  /** The time of a write that begins when a quorum runs again, and the others have stopped. */
  readonly pauseMs: number;
  readonly electionTimeoutMs: number;
}

export async function runOutage(outage: Outage): Promise<OutageResult> {
  const run = new OutageRun(outage);
  await run.start();
  run.leave();
  for (const event of outage.missed) {
    await run.settle();
    await MISSED_EVENTS[event](run);
  }
  return run.failOver();
}

class OutageRun {
  readonly #outage: Outage;
  readonly #world: SimCluster;
  readonly #writer: TangaroaClient;
  /** Has had no slow answer, so its first retry comes in time (C4). */
  readonly #timed: TangaroaClient;
  readonly absent: SimNode;

  constructor(outage: Outage) {
    const isTruncated = outage.missed.includes('a truncation');
    const plan = {
      ...faultlessPlan(),
      nodes: outage.voters,
      clients: 2,
      changes: reconfigurationPlanWith(...NEWCOMERS),
      snapshots: isTruncated ? FREQUENT_SNAPSHOTS : null,
    };
    // The checkers would take most of the time. Random seeds run the same rules under them.
    const world = new SimCluster(plan, new Random(1), NODE_RUNTIME, { isChecked: false });
    for (const node of world.nodes) node.start();
    [this.#writer, this.#timed] = world.genesis.configuration.clients
      .filter(({ id }) => world.kindOf(id) === 'honest')
      .map(({ id }) => openClientInSimulator(id, world)) as [TangaroaClient, TangaroaClient];
    this.#outage = outage;
    this.#world = world;
    this.absent = world.nodes[outage.place]!;
  }

  get #configuration(): Configuration {
    return this.#world.history.configuration;
  }

  /** The voters that run, apart from the absent one. */
  get #present(): readonly SimNode[] {
    const voters = this.#configuration.voters.map((id) => this.#world.node(id));
    return voters.filter((node) => node.up && node !== this.absent);
  }

  get leader(): SimNode {
    return this.#present.find(({ status }) => status.role === 'leader')!;
  }

  /** All voters in the order of candidates, from the leader on. */
  get #candidates(): readonly SimNode[] {
    const { epoch, term } = this.leader.status;
    return this.#configuration.voters.map((_, turn) =>
      this.#world.node(this.#world.history.candidateOf(epoch, (term + turn) as Term)!),
    );
  }

  get lastCandidate(): NodeId {
    return this.#candidates.findLast((node) => node !== this.absent)!.id;
  }

  async start(): Promise<void> {
    await this.#until('the first write', this.#put(this.#timed));
    await this.#world.run(this.#world.scheduler.nowMs + 200);
    assert(this.#world.nodes[0]!.poll()?.core.role === 'leader', 'the first node leads');
  }

  leave(): void {
    const { network, nodeIds, random } = this.#world;
    const { id } = this.absent;
    if (this.#outage.absence === 'stopped') this.absent.crash(random);
    else network.partition(new Set(nodeIds.flatMap((peer) => [`${id}>${peer}`, `${peer}>${id}`])));
  }

  async write(count: number): Promise<void> {
    for (let at = 0; at < count; at++) await this.#until('a write', this.#put(this.#writer));
  }

  async elect(): Promise<void> {
    const { leader } = this;
    leader.resign();
    await this.#until('the end of the term', () => leader.status.role !== 'leader');
  }

  async truncate(): Promise<void> {
    const needed = this.absent.status.accepted.index + 1;
    const isKept = (): boolean => this.#present.some(({ logFrom }) => logFrom <= needed);
    for (let writes = 0; writes < 200 && isKept(); writes++) await this.write(1);
    assert(!isKept(), 'the voters delete entries that the absent one needs');
  }

  /** As the client library does, a change leaves the leader in office unless it names another one. */
  async change(changer: ConfigurationChanger): Promise<void> {
    const administrator = this.#world.clients.administrator!;
    const { epoch } = this.#configuration;
    const first = this.leader.id;
    administrator.conclude((present, deps) => {
      const fields = changer(present, deps);
      return fields && { first, ...fields };
    });
    await this.#until('a change', () => administrator.idle && this.#configuration.epoch > epoch);
  }

  /** G9. The absent node returns as a standby, so no quorum needs it. It must still catch up. */
  async replaceAsDead(): Promise<void> {
    await this.change(standby(SPARE, 1_000));
    await this.#until('G9', () => !this.#configuration.voters.includes(this.absent.id));
  }

  async failOver(): Promise<OutageResult> {
    const { scheduler } = this.#world;
    const { stopping, time } = this.#outage;
    await this.settle();
    const { voters, parameters } = this.#configuration;
    const count = voters.length - quorumSize(voters.length);
    const others = this.#candidates.filter((node) => node !== this.absent);
    const stopped =
      stopping === 'the last candidates' ? others.slice(-count) : others.slice(0, count);
    if (time === 'after') await this.#return(HEAD_START_MS);
    for (const node of stopped) await this.#stop(node);
    const isEarlierWriteDone = this.#put(this.#writer);
    if (time === 'before') {
      await this.#world.run(scheduler.nowMs + GAP_MS);
      await this.#return(0);
    }
    const sinceMs = scheduler.nowMs;
    let pauseMs = Infinity;
    const isDone = this.#put(this.#timed, () => (pauseMs = scheduler.nowMs - sinceMs));
    await this.#until('the write after the outage', isDone);
    await this.#until('the write during the outage', isEarlierWriteDone);
    const applied = Math.max(...this.#present.map((node) => node.poll()?.core.applied ?? 0));
    await this.#until('the catch-up', () => this.absent.status.applied >= applied);
    return { pauseMs, electionTimeoutMs: parameters.electionTimeoutMs };
  }

  async #return(forMs: number): Promise<void> {
    if (this.#outage.absence === 'stopped') this.absent.start();
    else this.#world.network.partition(new Set());
    await this.#world.run(this.#world.scheduler.nowMs + forMs);
  }

  async #stop(node: SimNode): Promise<void> {
    const world = this.#world;
    const { role, term } = node.poll()!.core;
    if (this.#outage.isGraceful && role === 'leader') {
      node.resign();
      await world.run(world.scheduler.nowMs + HANDOVER_MS, () => node.status.term > term);
    }
    node.crash(world.random);
  }

  /** Waits until all present voters follow one of them in the newest epoch, and removed nodes have left. */
  settle(): Promise<void> {
    const { nodes } = this.#world;
    return this.#until('a leader', () => {
      const { epoch, members } = this.#configuration;
      const { leader } = this as Partial<OutageRun>;
      const follows = ({ status }: SimNode): boolean =>
        status.epoch === epoch && status.leader === leader?.id && status.committed.index > 0;
      const isRemoved = (node: SimNode): boolean => members.every(({ id }) => id !== node.id);
      return this.#present.every(follows) && !nodes.some((node) => node.up && isRemoved(node));
    });
  }

  /** Returns a function that says whether the put has succeeded. */
  #put(client: TangaroaClient, onDone?: () => void): () => boolean {
    let isDone = false;
    const put = client.put('key', 'v'.repeat(100), { timeoutMs: 10 * STEP_MS_MAX });
    void put.then(() => (isDone = true)).then(onDone);
    return () => isDone;
  }

  async #until(what: string, isDone: () => boolean): Promise<void> {
    const { scheduler, nodes } = this.#world;
    await this.#world.run(scheduler.nowMs + STEP_MS_MAX, isDone);
    if (isDone()) return;
    const states = nodes
      .filter(({ up }) => up)
      .map(
        ({ id, status: s }) =>
          `${id}: ${s.role}, epoch ${s.epoch}, term ${s.term}, applied ${s.applied}`,
      );
    throw new Error(`${what} has not happened after ${STEP_MS_MAX} ms\n${states.join('\n')}`);
  }
}
