/**
 * The client library among a network that sends anything, and one node that signs anything. The seed input has what
 * honest nodes answered a fixed series of calls. It also has their genuine answers to other questions under the same
 * nonces, and their refusals of damaged copies. Whatever the fuzzer makes of that, a call returns what it returned in
 * the recording, or fails with a true outcome (C3, C12).
 */
import { toHex, utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import type { ReadRequest } from '../../../src/consensus/model/message.ts';
import { decodeClientMessage, encodeClientMessage } from '../../../src/wire/client.ts';
import { NODE_RUNTIME } from '../../sim/node-runtime.ts';
import { SimCluster } from '../../sim/simulator/cluster.ts';
import { NO_NETWORK_FAULTS } from '../../sim/simulator/network.ts';
import type { SimPlan } from '../../sim/simulator/plan.ts';
import { makeFuzzCluster } from '../fuzz-cluster.ts';
import { IsolatedClient, type SentFrame } from '../isolated-client.ts';
import { BYTE_MUTATIONS } from '../mutate.ts';
import { resealFrame } from '../reseal.ts';
import { decodeSteps, encodeSteps, type FuzzStep } from '../steps.ts';
import { FuzzInvariantError, type FuzzTarget, type FuzzVerdict } from '../target.ts';
import { planOf } from '../traffic.ts';
import { mutationOfKind } from './host.ts';

/** The kinds of steps. `who` is the node over whose link the frame arrives, or the number of rounds. */
const STEP_KIND = { frame: 0, time: 1 } as const;
const KINDS = 2;
/** Long enough for the cluster to answer a request. */
const ROUND_MS = 50;
const ROUNDS_MAX = 100;
const CALL = { timeoutMs: 20 * ROUND_MS };

/** The fuzzer has the key of this plan's traitor, which is honest during the recording. */
const PLAN: SimPlan = {
  ...planOf('tangaroa', []),
  faultyClients: 0,
  network: NO_NETWORK_FAULTS,
  syncMsMax: 1,
};
const CLUSTER = makeFuzzCluster(PLAN);
const [CLIENT, OTHER_CLIENT] = CLUSTER.genesis.configuration.clients.map(({ id }) => id) as [
  ClientId,
  ClientId,
];

/** The keys differ in the last bit, so that a query for one easily becomes a query for the other. */
const [KEY, OTHER_KEY] = ['price 0', 'price 1'];

export interface FuzzedCall {
  readonly name: string;
  /** For a write: text that occurs in its request, and in no other. */
  readonly writes?: string;
  /** Returns the answer as text. */
  readonly make: (client: TangaroaClient) => Promise<string>;
}

function put(key: string, value: string): FuzzedCall {
  const make: FuzzedCall['make'] = async (client) =>
    `revision ${(await client.put(key, value, CALL)).revision}`;
  return { name: `put ${key}`, writes: value, make };
}

function get(key: string, node?: NodeId): FuzzedCall {
  const from = node === undefined ? {} : ({ consistency: 'local', node } as const);
  const make: FuzzedCall['make'] = async (client) => {
    const answer = await client.get(key, { ...CALL, ...from });
    return `${answer.text()} of revision ${answer.revision}`;
  };
  return { name: `get ${key}${node === undefined ? '' : ` from ${node}`}`, make };
}

const CALLS: readonly FuzzedCall[] = [
  put(KEY, 'two thousand'),
  put(OTHER_KEY, 'one cent'),
  get(KEY),
  get(OTHER_KEY),
  get(KEY, 'n1' as NodeId),
  {
    name: 'increment',
    writes: 'visits',
    make: async (client) => `${(await client.increment('visits', 1n, CALL)).value}`,
  },
];

/** The answer of a call, or its error. */
export type CallResult = string | TangaroaError;

/** A client that makes the calls one after another. */
class Caller {
  readonly lone: IsolatedClient;
  readonly results: CallResult[] = [];
  readonly #done: Promise<void>;

  constructor() {
    this.lone = new IsolatedClient(CLIENT, CLUSTER);
    this.#done = this.#call();
    // `end` reports the error. This handler only prevents an "unhandled rejection".
    this.#done.catch(() => undefined);
  }

  async #call(): Promise<void> {
    for (const { make } of CALLS)
      try {
        this.results.push(await make(this.lone.client));
      } catch (error) {
        if (!(error instanceof TangaroaError)) throw error;
        this.results.push(error);
      }
  }

  async take({ kind, who, bytes }: FuzzStep): Promise<void> {
    const { voters } = CLUSTER.genesis.configuration;
    if (kind % KINDS === STEP_KIND.time) await this.lone.pass((who % 8) * ROUND_MS);
    else await this.lone.receive(voters[who % voters.length] as NodeId, bytes);
  }

  async end(): Promise<void> {
    await this.lone.client.close();
    await this.#done;
  }
}

interface Recording {
  readonly steps: readonly FuzzStep[];
  /** What each call returned. */
  readonly truth: readonly string[];
}

/** Sends a node what resembles a frame of the client: a damaged request, or other reads under the same nonce. */
function sendLookalikes(world: SimCluster, { node, frame }: SentFrame): void {
  const sent = decodeClientMessage(frame, world.context);
  if (sent.ok && sent.value.kind === 'client-request') {
    const { signature } = sent.value.request;
    const damaged = Buffer.from(frame);
    damaged.fill(0, damaged.indexOf(signature), damaged.indexOf(signature) + 4);
    for (const { id } of world.nodes) world.clients.send(CLIENT, id, damaged);
  }
  if (!sent.ok || sent.value.kind !== 'read') return;
  const { statement, query } = sent.value;
  const otherQuery = query.map((byte, at) => (at === query.length - 1 ? byte ^ 1 : byte));
  const ask = (asker: ClientId, asked: Uint8Array): void => {
    const said = { ...statement, client: asker, queryDigest: world.context.digest(asked) };
    const signature = world.protocol.makeClientSigner(asker)(said);
    const read: ReadRequest = { kind: 'read', statement: said, signature, query: asked };
    world.clients.send(asker, node, encodeClientMessage(read));
  };
  ask(CLIENT, otherQuery);
  ask(OTHER_CLIENT, otherQuery);
}

/** Runs the calls against four honest nodes. In each round, the true answers come before the misleading ones. */
async function record(): Promise<Recording> {
  const world = new SimCluster({ ...PLAN, traitors: [] }, new Random(1), NODE_RUNTIME, {
    isChecked: false,
  });
  const arrived: FuzzStep[] = [];
  for (const id of [CLIENT, OTHER_CLIENT])
    world.clients.receiveFor(id, {
      received: (from, bytes) =>
        arrived.push({ kind: STEP_KIND.frame, who: world.nodeIds.indexOf(from), bytes }),
      closed: () => undefined,
    });
  for (const node of world.nodes) node.start();
  await world.run(1_000);
  const caller = new Caller();
  const steps: FuzzStep[] = [];
  for (let round = 0; round < ROUNDS_MAX && caller.results.length < CALLS.length; round++) {
    const sent = caller.lone.sent.splice(0);
    for (const { node, frame } of sent) world.clients.send(CLIENT, node, frame);
    await world.run(world.scheduler.nowMs + ROUND_MS);
    for (const each of sent) sendLookalikes(world, each);
    await world.run(world.scheduler.nowMs + ROUND_MS);
    arrived.push({ kind: STEP_KIND.time, who: 1, bytes: new Uint8Array(0) });
    for (const step of arrived.splice(0)) {
      steps.push(step);
      await caller.take(step);
    }
  }
  await caller.end();
  const truth = caller.results.map((result) => {
    if (typeof result !== 'string') throw result;
    return result;
  });
  return { steps, truth };
}

let recorded: Promise<Recording> | null = null;

function recording(): Promise<Recording> {
  return (recorded ??= record());
}

/** Checks one call against its true answer. The network may deliver a request that was sent, at any time. */
export function checkCall(
  { name, writes }: Omit<FuzzedCall, 'make'>,
  result: CallResult,
  truth: string,
  sent: readonly SentFrame[],
): void {
  if (typeof result === 'string') {
    if (result === truth) return;
    throw new FuzzInvariantError(`a false answer: ${name} returns ${result}, and not ${truth}`);
  }
  if (writes === undefined || result.outcome !== 'not-applied') return;
  if (sent.some(({ frame }) => toHex(frame).includes(toHex(utf8(writes)))))
    throw new FuzzInvariantError(
      `a false outcome: ${name} was sent, but ends with not-applied (${result.code})`,
    );
}

async function run(input: Uint8Array): Promise<FuzzVerdict> {
  const { truth } = await recording();
  const caller = new Caller();
  for (const step of decodeSteps(input)) await caller.take(step);
  const { closed, sent } = caller.lone;
  await caller.end();
  for (const [at, result] of caller.results.entries())
    checkCall(CALLS[at] as FuzzedCall, result, truth[at] as string, sent);
  const ends = caller.results.map((result) => (typeof result === 'string' ? 'true' : result.code));
  return `${ends.join(' ')}, ${Math.min(closed, 4)} links closed`;
}

export const clientTarget: FuzzTarget = {
  name: 'client',
  takes:
    "the client library: nodes' answers to its calls and to other questions, and anything that one node signs",
  holds: 'no call returns a false answer, and no write that was sent ends with not-applied',
  shape: 'steps',
  seeds: async () => [encodeSteps((await recording()).steps)],
  mutations: [
    mutationOfKind(
      STEP_KIND.frame,
      (frame, random, other) => {
        const changed = random.pick(BYTE_MUTATIONS)(frame, random, other);
        return changed && resealFrame(changed, CLUSTER.stolenKeys);
      },
      KINDS,
    ),
  ],
  run,
};
