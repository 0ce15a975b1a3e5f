/** Builds the simulator plan for a playground cluster, which has no faults except those that the user causes. */
import { ENTRY_CACHE_LIMITS } from '../../../src/consensus/raft/log.ts';
import { NO_NETWORK_FAULTS, type NetworkFaults } from '../../sim/simulator/network.ts';
import type { SimPlan } from '../../sim/simulator/plan.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import {
  CLIENT_NAMES,
  allNodeNames,
  type StartAttackAction,
  type PlaygroundSetup,
} from './setup.ts';

/** Longer than any run. */
const NEVER_MS = 1_000_000_000;

/** The delays are long enough for the user to follow single messages, and far below every timeout. */
export const PLAYGROUND_NETWORK: NetworkFaults = {
  ...NO_NETWORK_FAULTS,
  delayMsMin: 20,
  delayMsMax: 30,
};

/** `lies` lists the attacks that may start in this run, and `isLying` returns whether one of them is active now. */
export function buildPlaygroundPlan(
  setup: PlaygroundSetup,
  protocol: ProtocolName,
  lies: readonly StartAttackAction[],
  isLying: (lie: StartAttackAction) => boolean,
): SimPlan {
  const names = allNodeNames(setup);
  // In plain Raft, no nodes can be added later.
  const members = protocol === 'raft' ? names.slice(0, setup.nodes) : names;
  const traitors = members.filter((id) =>
    lies.some(({ node, attacks }) => node === id && attacks[protocol] !== null),
  );
  return {
    protocol,
    nodes: setup.nodes,
    clients: CLIENT_NAMES.length,
    thinkMsMax: 0,
    sharesKeys: false,
    repliesEarly: false,
    areBesideNodes: false,
    stormMs: 0,
    network: PLAYGROUND_NETWORK,
    healedDelayMsMax: PLAYGROUND_NETWORK.delayMsMax,
    crashes: false,
    partitions: false,
    oneWay: false,
    flapping: false,
    isolations: false,
    allHear: false,
    cacheEntries: ENTRY_CACHE_LIMITS.entriesMax,
    batchesWait: true,
    syncMsMax: 2,
    slowDisks: false,
    skewMs: 0,
    driftPpm: 0,
    clockJumps: false,
    clockStops: false,
    diskFailures: false,
    crashInside: false,
    resigns: false,
    traitors: traitors.map((traitor) => ({
      node: names.indexOf(traitor),
      attacks: lies.flatMap((lie) => {
        const name = lie.attacks[protocol];
        if (lie.node !== traitor || name === null) return [];
        return [{ name, trigger: { type: 'switch', isOn: () => isLying(lie) } }];
      }),
      twin: false,
      rollsBack: false,
    })),
    programs: 0,
    bursts: false,
    receipts: false,
    faultyClients: 0,
    changes:
      protocol === 'raft'
        ? null
        : {
            pauseMsMax: NEVER_MS,
            newcomers: names.slice(setup.nodes),
            losesDisks: false,
            replacesConvicted: true,
            traitors: [],
            attacks: [],
          },
    snapshots: null,
    etcd: null,
    expiry: false,
    watches: null,
  };
}
