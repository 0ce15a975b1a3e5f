/** Generates a run's plan from its seed. Each seed enables its own mix of features (swarm testing). */
import { utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import { ENTRY_CACHE_LIMITS } from '../../../src/consensus/raft/log.ts';
import type { AttackPlan } from '../../adversary/attack.ts';
import { FEED_LIES } from '../../adversary/attacks/false-changes.ts';
import {
  randomTraitorPlans,
  randomAttackTrigger,
  type AttackCatalogue,
  type TraitorPlan,
} from '../../adversary/random-plans.ts';
import { randomReconfigurationPlan } from './changes/change-plan.ts';
import { randomEtcdPlan } from './etcd-plan.ts';
import { SIM_FEATURES, HEALED_NETWORK_DELAY_MS, SLOW_NETWORK_DELAY_MS } from './features.ts';
import { randomRecentChangesSizes } from './recent-changes-sizes.ts';
import { SIM_MODES } from './modes.ts';
import { genesisNodeNames, type SimPlan, type SimPlanOverrides } from './plan.ts';
import { SIM_SETTINGS_BY_PROTOCOL } from './protocol-profiles.ts';
import { randomSnapshotPlan } from './snapshot-plan.ts';

/** Generates the plan of a seed, and applies the overrides. `hasScript` says whether an attack is a user's script. */
export function randomSimPlan(seed: number, fixed: SimPlanOverrides, hasScript = false): SimPlan {
  const generator = generatorsOf(seed);
  const storm = (more: Partial<SimPlanOverrides> = {}): SimPlan =>
    drawStorm(generator, { ...fixed, ...more }, hasScript);
  const plan = SIM_MODES[fixed.mode.name].plan({ seed, fixed, generator, storm });
  return fixed.without.reduce(leaveOut, plan);
}

function drawStorm(of: Generators, fixed: SimPlanOverrides, hasScript: boolean): SimPlan {
  const { snapshots, etcd, ...plan } = draw(of, fixed, hasScript);
  const hasEtcd = etcd !== null && !fixed.without.includes('etcd');
  const traitors =
    snapshots?.liesAlone === true || (hasEtcd && etcd.liesAlone)
      ? plan.traitors.map((traitor) => ({ ...traitor, attacks: [] }))
      : plan.traitors;
  return fixed.without.reduce(leaveOut, { ...plan, traitors, snapshots, etcd });
}

/** Returns a separate generator for each part of the plan, so that adding a part does not change the others. */
type Generators = (thing: string) => Random;

function generatorsOf(seed: number): Generators {
  return (thing) =>
    utf8(thing).reduce((random, byte) => new Random(random.u32() ^ byte), new Random(seed));
}

function leaveOut(plan: SimPlan, name: string): SimPlan {
  const feature = SIM_FEATURES[name];
  if (feature !== undefined) return feature.off(plan);
  const isOther = (attack: { readonly name: string }): boolean => attack.name !== name;
  const disarmed = (traitors: readonly TraitorPlan[]): readonly TraitorPlan[] =>
    traitors.map((traitor) => ({ ...traitor, attacks: traitor.attacks.filter(isOther) }));
  const { traitors, changes, snapshots, etcd, watches, feeds } = plan;
  return {
    ...plan,
    traitors: disarmed(traitors),
    changes: changes && {
      ...changes,
      traitors: disarmed(changes.traitors),
      attacks: changes.attacks.filter(isOther),
    },
    snapshots: snapshots && { ...snapshots, attacks: snapshots.attacks.filter(isOther) },
    etcd: etcd && { ...etcd, attacks: etcd.attacks.filter(isOther) },
    watches: watches && watches.filter(isOther),
    feeds: feeds && { ...feeds, attacks: feeds.attacks.filter(isOther) },
  };
}

/**
 * A seed turns on a feature with a probability of 1 in `OFTEN`, independently of other features. Features that slow a
 * run down use 1 in `RARELY`.
 */
const OFTEN = 2;

const RARELY = 4;
const FEEDS_ONE_IN = 8;

/** The smallest cluster that tolerates three traitors. Its runs are slow, so few seeds draw it. */
const LARGE_CLUSTER = { nodes: 10, oneIn: 24 } as const;

function drawWatchAttacks(
  random: Random,
  { attacks }: Pick<SimPlanOverrides, 'attacks'>,
  { onAnswers, onWatches }: AttackCatalogue,
  more: readonly { readonly name: string }[] = [],
): readonly AttackPlan[] {
  const drawn = [...more, ...onAnswers, ...onWatches].filter(
    () => attacks === null && random.chance(1, 3),
  );
  return drawn.map(({ name }) => ({ name, trigger: randomAttackTrigger(random) }));
}

function draw(of: Generators, fixed: SimPlanOverrides, hasScript: boolean): SimPlan {
  const maybe = (feature: string, oneIn = OFTEN): boolean => of(feature).chance(1, oneIn);
  const { sizes, storms, thinksMsMax, catalogue, toleratedFaults, hasFaultyClients, hasBackoff } =
    SIM_SETTINGS_BY_PROTOCOL[fixed.protocol];
  const isRaft = fixed.protocol === 'raft';
  // Plain Raft signs nothing, and so needs a network that changes nothing.
  const tamperEveryMs = (fault: string): number =>
    !isRaft && maybe(fault) ? of(`interval of ${fault}`).between(2_000, 12_000) : 0;
  const isLarge = !isRaft && fixed.nodes === null && maybe('ten nodes', LARGE_CLUSTER.oneIn);
  const size = isLarge ? LARGE_CLUSTER.nodes : of('nodes').pick(sizes);
  // By default there are enough nodes to tolerate the traitors. To test a cluster with too many traitors, the caller
  // sets `nodes`.
  const nodes = fixed.nodes ?? Math.max(size, 3 * (fixed.traitors ?? 0) + 1);
  const tolerated = toleratedFaults(nodes);
  const drawnTraitors = maybe('honesty', RARELY)
    ? 0
    : of('traitors').between(isLarge ? tolerated : Math.min(1, tolerated), tolerated);
  const count = fixed.traitors ?? drawnTraitors;
  const options = { nodes, traitors: count, attacks: fixed.attacks };
  const traitors = randomTraitorPlans(of('attacks'), options, catalogue);
  const honest = genesisNodeNames(nodes).filter((_, i) => traitors.every(({ node }) => node !== i));
  const storm = of('storm').pick(storms);
  const isSlow = hasBackoff && maybe('slow-for-good', RARELY);
  const healedDelayMsMax =
    fixed.healedDelayMs ?? (isSlow ? SLOW_NETWORK_DELAY_MS : HEALED_NETWORK_DELAY_MS);
  const mustFollow = fixed.feeds || FEED_LIES.some(({ name }) => fixed.attacks?.includes(name));
  // The library trusts any node of plain Raft, so it runs only beside honest ones, or to show what a lie does to it.
  const runsLibrary = !isRaft || count === 0 || hasScript || mustFollow;
  const bursts = runsLibrary && !fixed.without.includes('bursts');
  const clients = of('clients').between(1, 3);
  // A script gets few seeds, and may lie only about values that expire.
  const mustWatch = fixed.watches || (hasScript && maybe('watches beside a script'));
  const hasPrograms = runsLibrary && (maybe('programs') || mustWatch || mustFollow);
  const programs = hasPrograms ? of('how many programs').between(1, 2) : 0;
  return {
    protocol: fixed.protocol,
    nodes,
    // One simple client remains, for what the library cannot send.
    clients: bursts ? 1 : clients,
    thinkMsMax: of('thinking').pick(thinksMsMax),
    sharesKeys: maybe('processes'),
    repliesEarly: maybe('early-replies'),
    areBesideNodes: !isRaft && maybe('beside-nodes'),
    stormMs: fixed.stormMs ?? of('storm length').between(storm / 2, storm) * 1000,
    network: {
      lossPerMille: maybe('loss') ? of('losses').between(1, 150) : 0,
      duplicatePerMille: maybe('duplicates') ? of('copies').between(1, 100) : 0,
      delayMsMin: 1,
      delayMsMax: maybe('long delays', RARELY)
        ? of('delays').between(20, 200)
        : of('delays').between(1, 20),
      tailPerMille: maybe('tails') ? of('late frames').between(1, 50) : 0,
      dropEveryMs: tamperEveryMs('drops'),
      flipEveryMs: tamperEveryMs('bit-flips'),
      replayEveryMs: tamperEveryMs('replays'),
      redirectEveryMs: tamperEveryMs('redirects'),
      nonceReusePerMille: !isRaft && maybe('stolen-nonces') ? of('thefts').between(100, 500) : 0,
    },
    healedDelayMsMax,
    crashes: maybe('crashes'),
    partitions: maybe('partitions'),
    oneWay: maybe('one-way'),
    flapping: maybe('flapping', RARELY),
    isolations: isRaft && maybe('isolations'),
    allHear: isRaft && maybe('all-hear', RARELY),
    cacheEntries: isRaft ? of('cache').pick([1, 3, ENTRY_CACHE_LIMITS.entriesMax]) : 0,
    batchesWait: maybe('waiting-batches'),
    syncMsMax: of('syncs').pick([0, 1, 5, 50]),
    slowDisks: maybe('slow-disks', RARELY),
    skewMs: of('skew').pick([0, 10, 2_000, 20_000]),
    driftPpm: of('drift').pick([0, 0, 200, 20_000]),
    clockJumps: maybe('clock-jumps', RARELY),
    clockStops: !isRaft && maybe('clock-stops', RARELY),
    diskFailures: maybe('disk-failures', RARELY),
    crashInside: maybe('crash-inside'),
    resigns: maybe('resignations'),
    traitors,
    programs: bursts ? clients : programs,
    bursts,
    ...(hasScript && { races: true }),
    receipts: !isRaft && maybe('receipts'),
    faultyClients: hasFaultyClients && maybe('rogue-clients', RARELY) ? 1 : 0,
    // Plain Raft has no configuration changes and no snapshots.
    changes:
      !isRaft && (maybe('changes') || fixed.changes)
        ? randomReconfigurationPlan(of('administrator'), { ...fixed, nodes }, catalogue)
        : null,
    snapshots:
      !isRaft && (maybe('snapshots') || fixed.snapshots)
        ? randomSnapshotPlan(
            of('cuts'),
            { ...fixed, isSlow: healedDelayMsMax > HEALED_NETWORK_DELAY_MS },
            catalogue,
          )
        : null,
    etcd:
      !isRaft && honest.length > 0 && (maybe('etcd', RARELY) || fixed.etcd)
        ? randomEtcdPlan(
            of('servers'),
            { ...fixed, members: genesisNodeNames(nodes), honest },
            catalogue,
          )
        : null,
    expiry: maybe('expiry') || mustWatch,
    watches:
      (!isRaft || hasScript) && (hasPrograms || !bursts) && (maybe('watches') || mustWatch)
        ? drawWatchAttacks(of('wake-ups'), fixed, catalogue)
        : null,
    ...((mustFollow ||
      (fixed.mode.name === 'storm' && !hasScript && maybe('feeds', FEEDS_ONE_IN))) && {
      feeds: {
        attacks: isRaft ? [] : drawWatchAttacks(of('false changes'), fixed, catalogue, FEED_LIES),
        sizes: randomRecentChangesSizes(of('recent-changes')),
      },
    }),
  };
}
