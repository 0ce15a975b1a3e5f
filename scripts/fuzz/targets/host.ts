/** One host among peers and clients that send anything, signed with any key. */
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { fuzzClusterOf } from '../fuzz-cluster.ts';
import { IsolatedHost, SELF, TICK_MS } from '../isolated-host.ts';
import { resealFrame } from '../reseal.ts';
import { decodeSteps, encodeSteps, STEPS_MAX, type FuzzStep } from '../steps.ts';
import type { Mutation, FuzzTarget, FuzzVerdict } from '../target.ts';
import { trafficOf, type RecordedTraffic } from '../traffic.ts';

/** The kinds of steps. `who` is the peer, the client, or the number of ticks of 25 ms. */
export const HOST_STEP_KIND = { peer: 0, client: 1, time: 2 } as const;

interface Heard {
  readonly atMs: number;
  readonly step: FuzzStep;
}

/** The steps that the host got in the recording, in order, with the time between them. */
export function stepsReceivedBy(
  self: NodeId,
  { peers, toNodes, world }: RecordedTraffic,
): readonly FuzzStep[] {
  const { members, clients } = world.genesis.configuration;
  const placeOf = (list: readonly { readonly id: string }[], id: string): number =>
    list.findIndex((each) => each.id === id);
  const heard: Heard[] = [
    ...peers
      .filter(({ to }) => to === self)
      .map(({ atMs, from, frame }) => {
        return {
          atMs,
          step: { kind: HOST_STEP_KIND.peer, who: placeOf(members, from), bytes: frame },
        };
      }),
    ...toNodes
      .filter(({ node }) => node === self)
      .map(({ atMs, client, frame }) => {
        return {
          atMs,
          step: { kind: HOST_STEP_KIND.client, who: placeOf(clients, client), bytes: frame },
        };
      }),
  ];
  heard.sort((a, b) => a.atMs - b.atMs);
  let now = 0;
  return heard.flatMap(({ atMs, step }) => {
    const ticks = Math.min(255, Math.floor((atMs - now) / TICK_MS));
    now += ticks * TICK_MS;
    return ticks === 0
      ? [step]
      : [{ kind: HOST_STEP_KIND.time, who: ticks, bytes: new Uint8Array(0) }, step];
  });
}

/** Prefixes of the history, because later steps depend on earlier ones. */
export function historyPrefixes(steps: readonly FuzzStep[]): readonly Uint8Array[] {
  return [20, 60, 150, 300, STEPS_MAX].map((count) => encodeSteps(steps.slice(0, count)));
}

/** Feeds the steps to a new host. */
export async function runSteps(lone: IsolatedHost, steps: readonly FuzzStep[]): Promise<void> {
  const { members, clients } = fuzzClusterOf(lone.protocol).genesis.configuration;
  for (const { kind, who, bytes } of steps) {
    if (lone.failure !== null) return;
    if (kind % 3 === HOST_STEP_KIND.time) {
      // Lets the host handle the earlier steps between two ticks.
      for (let tick = 0; tick < who % 64; tick++) lone.clock.jump(TICK_MS);
      await lone.settle();
    } else if (kind % 3 === HOST_STEP_KIND.peer) {
      const peer = members[who % members.length]?.id as NodeId;
      if (peer !== SELF) lone.fromPeer(peer, bytes);
    } else lone.fromClient(clients[who % clients.length]?.id as ClientId, bytes);
  }
  await lone.settle();
}

async function run(protocol: ProtocolName, input: Uint8Array): Promise<FuzzVerdict> {
  const lone = new IsolatedHost(protocol);
  await lone.open();
  try {
    await runSteps(lone, decodeSteps(input));
    // More than f nodes lie here, so a halt with a proof is correct (E5).
    lone.checkAlive(true);
    if (lone.failure !== null) return `halted: ${lone.failure.message.slice(0, 40)}`;
    lone.checkQueues();
    const client = fuzzClusterOf(protocol).genesis.configuration.clients[0]?.id as ClientId;
    await lone.checkAnswers(client);
    lone.checkAlive(true);
    const { core, counters } = lone.host.status();
    const amount = (count: number): number => Math.min(4, Math.ceil(Math.log2(1 + count) / 2));
    const { evidence, suspicions, pending, backoff } = core;
    return [
      core.role,
      Math.min(core.term, 6),
      ...[core.committed.index, evidence.length, suspicions.length, pending, backoff].map(amount),
      ...[counters.verified, counters.rejected, counters.refusals, lone.sent].map(amount),
    ].join(' ');
  } finally {
    await lone.end();
  }
}

/** Applies a mutation to one step of a kind. */
export function mutationOfKind(kind: number, change: Mutation, kinds = 3): Mutation {
  return (input, random, other) => {
    const steps = [...decodeSteps(input)];
    const places = steps.flatMap((step, at) => (step.kind % kinds === kind ? [at] : []));
    if (places.length === 0) return null;
    const at = random.pick(places);
    const donors = decodeSteps(other()).filter((step) => step.kind % kinds === kind);
    const step = steps[at] as FuzzStep;
    const donor = donors.length === 0 ? step : random.pick(donors);
    const bytes = change(step.bytes, random, () => donor.bytes);
    if (bytes === null) return null;
    steps.splice(at, random.below(2), { ...step, bytes });
    return encodeSteps(steps);
  };
}

export function hostTarget(protocol: ProtocolName): FuzzTarget {
  const { keys } = fuzzClusterOf(protocol);
  const reseal: Mutation = (bytes) => resealFrame(bytes, keys);
  const isSigned = protocol === 'tangaroa';
  return {
    name: `host-${protocol}`,
    takes: `a whole host of ${protocol}, its core, log and machine: frames of peers and of clients`,
    holds:
      'it does not fail, and halts only if the log forks; queues stay within their bounds; an honest client is answered',
    shape: 'steps',
    seeds: async () => historyPrefixes(stepsReceivedBy(SELF, await trafficOf(protocol))),
    mutations: isSigned
      ? [mutationOfKind(HOST_STEP_KIND.peer, reseal), mutationOfKind(HOST_STEP_KIND.client, reseal)]
      : [],
    run: (input) => run(protocol, input),
  };
}
