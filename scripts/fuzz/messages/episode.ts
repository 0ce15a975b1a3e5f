/**
 * One run of a cluster with a faulty member. The simulator fails it if an honest node throws or halts. Afterwards the
 * honest nodes must commit without that member, pass an audit, restart, and commit again.
 */
import { limits } from '../../../src/base/limits.ts';
import { Random } from '../../../src/base/random.ts';
import type { RaftRole } from '../../../src/consensus/core.ts';
import { InvariantViolation } from '../../sim/simulator/checkers/checker.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import { livenessBoundMs } from '../../sim/simulator/liveness.ts';
import type { SimNode } from '../../sim/simulator/node/node.ts';
import { containerSizes } from './containers.ts';
import { FaultyMember } from './faulty-member.ts';
import { NEW_NAMES, drawBias } from './fields.ts';
import { ALL_KINDS, PEER_KINDS, type MessageKind } from './generators.ts';
import { SETTINGS, makeCluster, pass, startCluster, type SettingName } from './settings.ts';

export interface EpisodeOptions {
  readonly seed: number;
  readonly setting: SettingName;
  /** The node that the member floods with each kind in turn. By default it mixes kinds and receivers. */
  readonly floods?: RaftRole | undefined;
}

const PHASES = 6;
const STEPS_PER_PHASE = 16;
/** Above this size, a container must stop growing. The largest that one peer may fill holds its statements (V5). */
const CONTAINER_ITEMS_MAX = limits.witnessedIndexesMax + 32;

/** Returns how many messages of each kind reached a core. @throws InvariantViolation, BackupError */
export async function runEpisode({
  seed,
  setting,
  floods,
}: EpisodeOptions): Promise<ReadonlyMap<MessageKind, number>> {
  const random = new Random(seed);
  // The voters lead in turn, beginning with number 0.
  const faulty = floods === undefined ? random.pick([0, 0, 1, 2]) : 3;
  // G10: a flood soon convicts the member, but its further messages must still count.
  const replacesConvicted = floods === undefined && random.chance(1, 2);
  const { world, oldLog } = await makeCluster(
    { ...SETTINGS[setting], replacesConvicted },
    faulty,
    random,
  );
  const member = new FaultyMember(world, oldLog, random.fork());
  const episode = {
    world,
    member,
    random,
    kinds: world.plan.snapshots === null ? PEER_KINDS : ALL_KINDS,
  };
  await startCluster(world, SETTINGS[setting]);
  if (floods !== undefined) await flood(episode, floods);
  else for (let phase = 0; phase < PHASES; phase++) await runPhase(episode, phase);
  await recover(episode);
  return member.reached;
}

interface Episode {
  readonly world: SimCluster;
  readonly member: FaultyMember;
  readonly random: Random;
  readonly kinds: readonly MessageKind[];
}

function running({ honestNodes }: SimCluster): readonly SimNode[] {
  return honestNodes.filter(({ up }) => up);
}

function leaders(world: SimCluster): readonly SimNode[] {
  return running(world).filter(({ status }) => status.role === 'leader');
}

/** A phase sends only some kinds, because some, such as evidence, end the situations that others need. */
async function runPhase({ world, member, random, kinds }: Episode, phase: number): Promise<void> {
  const target = (): SimNode => random.pick(running(world));
  for (let i = 0; i < 200; i++) {
    // These are only shown to verifiers. Answers to fetches contain most kinds of parts.
    member.bias = drawBias(random);
    const kind = random.pick(['entries', random.pick(PEER_KINDS)] as const);
    // G7: an epoch in which the voters change is over within moments.
    member.generate(target(), kind, undefined, random.pick([0, 0, 1]));
  }
  const chosen: readonly MessageKind[] = [
    'append-entries',
    'append-entries-response',
    ...kinds.filter((kind) => random.chance(1, 2) && (kind !== 'evidence' || 2 * phase >= PHASES)),
  ];
  member.answers = true;
  const victim = target();
  const event = random.pick(['none', 'crash', 'isolation', 'isolation'] as const);
  const hasElections = random.chance(1, 3);
  member.isMute = event === 'none' || random.chance(1, 4);
  if (event === 'crash') victim.crash(random);
  const cut = event === 'isolation' ? world.honestNodes.map(({ id }) => `${id}>${victim.id}`) : [];
  world.network.partition(new Set(cut));
  if (random.chance(1, 2)) member.receiveChange();
  for (let step = 0; step < STEPS_PER_PHASE; step++) {
    if (hasElections && step % 6 === 0) for (const node of running(world)) node.resign();
    for (let i = 0; i < 6; i++)
      member.attempt(
        random.pick([running(world), [target()], [victim], leaders(world)]),
        random.pick(chosen),
      );
    await pass(world, random.pick([1, 10, 60]));
  }
  victim.start();
}

/** D5: doubles the messages of each kind for as long as some container of their receiver grows with them. */
async function flood({ world, member, random, kinds }: Episode, role: RaftRole): Promise<void> {
  world.clients.administrator?.conclude(null);
  const node =
    running(world).find(({ status }) => status.role === role) ?? random.pick(running(world));
  // The cache of signatures has a larger bound, and a test of its own. The rest is the simulator, and the disks.
  const isOutside = (name: string): boolean =>
    /^(?:SignatureCache|Sim(?!Process))|Level$|Disk/u.test(name);
  const measure = (): ReadonlyMap<string, number> => containerSizes(node, isOutside);
  let before = measure();
  for (const kind of kinds) {
    let growing: readonly string[] | null = null;
    for (let count = 32; growing?.length !== 0 && count <= 16 * CONTAINER_ITEMS_MAX; count *= 2) {
      for (let sent = 0; sent < count; sent++) {
        member.bias = random.pick([NEW_NAMES, NEW_NAMES, drawBias(random)]);
        const made = member.generate(node, kind);
        if (made !== null && made.outcome !== 'invalid') member.send(node, made);
      }
      do await pass(world, 20);
      while (
        (node.poll()?.queues.peerFrames ?? 0) > 0 ||
        (node.up && !world.network.isUp(member.node.id, node.id))
      );
      const [earlier, sizes] = [before, measure()];
      const sizeAt = (path: string): number => sizes.get(path) ?? 0;
      const candidates: readonly string[] = growing ?? [...sizes.keys()];
      growing = candidates.filter((path) => sizeAt(path) - (earlier.get(path) ?? 0) >= count / 16);
      // Whatever holds committed entries grows with the log.
      const itemsMax = CONTAINER_ITEMS_MAX + node.status.committed.index;
      const unbounded = growing.find((path) => sizeAt(path) > itemsMax);
      if (unbounded !== undefined)
        throw new InvariantViolation(
          'memory',
          `messages of the kind ${kind} have grown ${node.id}${unbounded} to ${sizeAt(unbounded)} items`,
        );
      before = sizes;
    }
  }
}

async function recover({ world, member, random }: Episode): Promise<void> {
  // K6: a silent peer with a link costs each download a second, and these clusters replace their snapshots faster.
  member.node.crash(random);
  member.isMute = true;
  member.answers = false;
  world.network.partition(new Set());
  world.clients.administrator?.conclude(null);
  await expectCommit(world);
  for (const node of running(world)) {
    node.crash(random);
    await member.oracles.audit(node);
  }
  for (const node of world.honestNodes) node.start();
  await expectCommit(world);
}

/** Every honest voter must apply an entry that none of them has accepted yet. */
async function expectCommit(world: SimCluster): Promise<void> {
  const { history, honestNodes, scheduler } = world;
  const index = Math.max(...honestNodes.map(({ status }) => status.accepted.index));
  const behind = (): readonly SimNode[] =>
    honestNodes.filter(
      ({ id, isReady, status }) =>
        history.configuration.voters.includes(id) && !(isReady && status.applied > index),
    );
  const boundMs = livenessBoundMs(world);
  await world.run(scheduler.nowMs + boundMs, () => behind().length === 0);
  const [node] = behind();
  if (node !== undefined)
    throw new InvariantViolation(
      'liveness',
      `${node.id} has applied nothing above entry ${index} within ${boundMs} ms`,
    );
}
