/** Tests the faults of an attacker on the path, and that checkers excuse only what those faults have caused. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { NO_NETWORK_FAULTS } from '../../scripts/sim/simulator/network.ts';
import { VirtualTimeScheduler } from '../../scripts/sim/simulator/scheduler.ts';
import {
  FrameTamperer,
  NO_TAMPERING,
  type TamperingRates,
} from '../../scripts/sim/simulator/tampering.ts';
import { SimTrace } from '../../scripts/sim/simulator/trace.ts';
import { Random } from '../../src/base/random.ts';
import type { ClientId, NodeId } from '../../src/consensus/model/ids.ts';
import { faultlessPlan } from './faultless-cluster.ts';

const [COMMON, RARE] = [1, 2];
const RUN_MS = 60_000;

interface Arrival {
  readonly to: string;
  readonly frame: Uint8Array;
  readonly sent: Uint8Array;
  readonly isForged: boolean;
}

/** `a` sends a common frame to `b` every 10 ms, and a rare one to `b`, `c` and `d` every 2 s. */
function traffic(rates: Partial<TamperingRates>) {
  const scheduler = new VirtualTimeScheduler();
  const tamperer = new FrameTamperer({
    scheduler,
    random: new Random(1),
    trace: new SimTrace(),
    rates: () => ({ ...NO_TAMPERING, ...rates }),
  });
  const arrivals: Arrival[] = [];
  let passed = 0;
  for (let atMs = 0; atMs < RUN_MS; atMs += 10) {
    const isRare = atMs % 2_000 === 0;
    const sent = Uint8Array.of(0, isRare ? RARE : COMMON, atMs >> 8, atMs & 255);
    for (const to of isRare ? ['b', 'c', 'd'] : ['b'])
      scheduler.after(atMs, () => {
        passed++;
        tamperer.pass({ from: 'a', to }, sent, (frame) =>
          arrivals.push({ to, frame, sent, isForged: tamperer.isForged(frame) }),
        );
      });
  }
  while (scheduler.nextMs !== null) scheduler.step();
  return { arrivals, passed, forged: arrivals.filter(({ isForged }) => isForged) };
}

function flippedBits({ frame, sent }: Arrival): number {
  return (
    [...frame]
      .map((byte, at) => (byte ^ sent[at]!).toString(2))
      .join('')
      .split('1').length - 1
  );
}

test('without tampering, every frame arrives once', () => {
  const { arrivals, passed } = traffic({});
  expect(arrivals.filter(({ frame, sent }) => frame === sent)).toHaveLength(passed);
  expect(arrivals).toHaveLength(passed);
});

test('a flip changes one bit, hits rare frames as often as common ones, and often several copies alike', () => {
  const { arrivals, passed, forged } = traffic({ flipEveryMs: 6_000 });
  expect(arrivals).toHaveLength(passed);
  for (const arrival of arrivals) expect(flippedBits(arrival)).toBe(arrival.isForged ? 1 : 0);
  const atB = (kind: number): number =>
    forged.filter(({ to, sent }) => to === 'b' && sent[1] === kind).length;
  for (const kind of [COMMON, RARE]) expect(Math.abs(atB(kind) - RUN_MS / 6_000)).toBeLessThan(6);
  expect(new Set(forged.map(({ frame }) => frame.join())).size).toBeLessThan(forged.length - 5);
});

test('drops lose frames, and replays repeat genuine ones', () => {
  const dropped = traffic({ dropEveryMs: 6_000 });
  expect(dropped.arrivals.length).toBeLessThan(dropped.passed - 10);
  const { arrivals, passed, forged } = traffic({ replayEveryMs: 6_000 });
  expect(arrivals.length).toBeGreaterThan(passed + 10);
  expect(arrivals.filter(({ to, frame }) => to !== 'b' && frame[1] === COMMON)).toEqual([]);
  expect(forged).toEqual([]);
});

test('a redirected frame also reaches a party that it was not sent to', () => {
  const { arrivals, passed, forged } = traffic({ redirectEveryMs: 3_000 });
  expect(arrivals).toHaveLength(passed + forged.length);
  const strays = arrivals.filter(({ to, frame }) => to !== 'b' && frame[1] === COMMON);
  expect(strays.length).toBeGreaterThan(0);
  expect(forged).toEqual(expect.arrayContaining(strays));
});

async function startCluster(): Promise<SimCluster> {
  const plan = { ...faultlessPlan(), programs: 1 };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  for (const node of world.nodes) node.start();
  // A run without any event would end before the nodes have opened their disks.
  world.scheduler.after(0, () => undefined);
  await world.run(5_000, () => world.nodes.some(({ status }) => status.role === 'leader'));
  return world;
}

function programOf(world: SimCluster): ClientId {
  return world.genesis.configuration.clients.find(({ id }) => world.kindOf(id) === 'program')!.id;
}

test.each([
  ['peer', 'n2 closed its link to honest n1'],
  ['client', 'n2 closed its link to honest client'],
])(
  'a malformed frame of an honest %s fails a run, unless the network has forged it',
  async (sender, violation) => {
    const world = await startCluster();
    const { network, scheduler } = world;
    world.clients.resume();
    network.faults = { ...NO_NETWORK_FAULTS, flipEveryMs: 300 };
    await world.run(scheduler.nowMs + 1_000);
    expect(world.trace.lines.join('\n')).toContain('closes its link');
    network.faults = NO_NETWORK_FAULTS;
    await world.run(scheduler.nowMs + 1_100);
    if (sender === 'peer') network.send('n1', 'n2' as NodeId, Uint8Array.of(0));
    else world.clients.send(programOf(world), 'n2' as NodeId, Uint8Array.of(0));
    await expect(world.run(scheduler.nowMs + 100)).rejects.toThrow(violation);
  },
);

test('C12: gets return their own values, although the answers of a nonce thief arrive first', async () => {
  const world = await startCluster();
  const client = openClientInSimulator(programOf(world), world);
  const values: unknown[] = [];
  const calls = (async () => {
    await Promise.all([client.put('key 0', 'own'), client.put('key 1', 'other')]);
    world.network.faults = { ...NO_NETWORK_FAULTS, nonceReusePerMille: 1_000 };
    while (values.length < 6) values.push((await client.get('key 0')).text());
  })();
  await world.run(20_000, () => values.length === 6);
  await calls;
  expect(new Set(values)).toEqual(new Set(['own']));
  expect([...world.clients.exercised.keys()]).toEqual(
    expect.arrayContaining(['client: stolen-nonce', 'client: stolen-nonce-and-key']),
  );
});

test('a leader whose clock has stopped reads no later time, and is replaced', async () => {
  const world = await startCluster();
  const { scheduler } = world;
  const leader = world.nodes.find(({ status }) => status.role === 'leader')!;
  const shown = new Set<number>();
  world.checkers.add({
    name: 'clocks',
    stepped: (node, { wallMs }) => node === leader.id && shown.add(wallMs),
  });
  const stoppedAtMs = world.wallMs();
  leader.clock.stop(5_000);
  await world.run(scheduler.nowMs + 4_900);
  expect([...shown]).toEqual([stoppedAtMs]);
  expect(world.elections.size).toBe(2);
  await world.run(scheduler.nowMs + 200);
  expect(leader.clock.offsetMs).toBe(-5_000);
});
