/**
 * Four real nodes in the simulator, and two real clients. One node lies to the _victim_, while honest nodes lag and their
 * answers get lost. The _witness_ gets only true answers.
 */
import { inspect } from 'node:util';
import type { Random } from '../../../src/base/random.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError, type TangaroaErrorCode } from '../../../src/client/errors.ts';
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import type { NodeToClientMessage } from '../../../src/consensus/model/message.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeNodeToClientMessage,
} from '../../../src/wire/client.ts';
import { fakeEd25519 as ed25519 } from '../../lib/protocol/fake-ed25519.ts';
import { NODE_RUNTIME } from '../../sim/node-runtime.ts';
import { openClientInSimulator } from '../../sim/simulator/clients/library.ts';
import { SimCluster } from '../../sim/simulator/cluster.ts';
import { withoutFaults } from '../../sim/simulator/faultless-plan.ts';
import { NO_PLAN_OVERRIDES } from '../../sim/simulator/plan.ts';
import { randomSimPlan } from '../../sim/simulator/random-plan.ts';
import { FuzzInvariantError, type FuzzVerdict } from '../target.ts';
import { Liar } from './liar.ts';

/** Longer than all timeouts of a call together. */
const HANG_MS = 120_000;
/** Honest answers are missing for at most this long, which exceeds `SHORT_TIMEOUT_MS`. */
const OUTAGE_MS = 1_500;
const SHORT_TIMEOUT_MS = 700;
const OUTAGE_CODES: readonly TangaroaErrorCode[] = [
  'timeout',
  'no-quorum',
  'overloaded',
  'no-receipt',
];

export function check(holds: boolean, fault: string, detail: unknown): asserts holds {
  if (!holds) throw new FuzzInvariantError(`${fault}\n${inspect(detail, { depth: 5 })}`);
}

interface Faults {
  /** Honest nodes whose answers get lost until `untilMs`. */
  readonly muted: readonly NodeId[];
  readonly untilMs: number;
  /** The number of false messages in place of each true one. */
  readonly liesPerAnswer: number;
}

export class LyingCluster extends SimCluster {
  readonly victim: TangaroaClient;
  readonly witness: TangaroaClient;
  readonly liarId: NodeId;
  readonly #victimId: ClientId;
  readonly #liar: Liar;
  #faults: Faults | null = null;
  #lies = 0;

  constructor(random: Random, makeMachine: () => RawMachine) {
    const plan = withoutFaults(randomSimPlan(1, { ...NO_PLAN_OVERRIDES, nodes: 4, traitors: 0 }));
    super({ ...plan, clients: 2 }, random, NODE_RUNTIME, { isChecked: false, makeMachine });
    const [victim, witness] = this.genesis.configuration.clients.map(({ id }) => id) as [
      ClientId,
      ClientId,
    ];
    this.#victimId = victim;
    this.liarId = random.pick(this.nodeIds);
    const { secretKey } = this.keysOf(this.liarId).present;
    const signer = makeSigner(
      { self: this.liarId, secretKey, ...this.context },
      { ed25519, encodeBody },
    );
    this.#liar = new Liar(signer, random.fork());
    const send = this.clients.send.bind(this.clients);
    this.clients.send = (client, to, frame) => {
      if (client === victim) this.#overhear(frame);
      send(client, to, frame);
    };
    for (const node of this.nodes) node.start();
    this.victim = openClientInSimulator(victim, this);
    this.witness = openClientInSimulator(witness, this);
  }

  get verdict(): FuzzVerdict {
    return `withstood ${this.#lies} lies`;
  }

  /** Begins the lies, and draws the other faults. Returns a timeout that only missing honest answers can exceed. */
  beginFaults(): number {
    const { random } = this;
    const isLossy = random.chance(1, 3);
    const muted = this.nodeIds.filter((id) => isLossy && id !== this.liarId && random.chance(2, 3));
    const untilMs = this.scheduler.nowMs + OUTAGE_MS;
    this.#faults = { muted, untilMs, liesPerAnswer: random.pick([0, 1, 4, 16, 32]) };
    const [lagging, lagMs] = [random.pick(this.nodeIds), random.pick([0, 20, 100])];
    this.network.holdsMs = (_, to) => (to === lagging ? lagMs : 0);
    return muted.length > 0 ? SHORT_TIMEOUT_MS : HANG_MS / 4;
  }

  endFaults(): void {
    this.#faults = null;
    this.network.holdsMs = null;
  }

  /** Whether missing honest answers explain this error. */
  isOutage(error: unknown): boolean {
    const isLossy = this.#faults !== null && this.#faults.muted.length > 0;
    return isLossy && error instanceof TangaroaError && OUTAGE_CODES.includes(error.code);
  }

  /** Lets time pass until the work has ended. */
  async complete<T>(work: Promise<T>): Promise<T> {
    let hasEnded = false;
    void Promise.allSettled([work]).then(() => (hasEnded = true));
    await this.run(this.scheduler.nowMs + HANG_MS, () => hasEnded);
    check(hasEnded, 'a call hangs', this.#faults);
    return work;
  }

  override sendToClient(from: NodeId, client: ClientId, frame: Uint8Array): void {
    const faults = this.#faults;
    if (faults === null || client !== this.#victimId)
      return super.sendToClient(from, client, frame);
    if (from === this.liarId) {
      const truth = decodeNodeToClientMessage(frame, this.context);
      check(truth.ok, 'a node sent a malformed frame', truth);
      for (let left = faults.liesPerAnswer; left > 0; left--)
        this.#lie(this.#liar.distort(truth.value));
    } else if (!faults.muted.includes(from) || this.scheduler.nowMs >= faults.untilMs)
      // A lie matters only if it arrives before the honest answers have decided the call.
      this.scheduler.after(this.random.below(20), () => super.sendToClient(from, client, frame));
  }

  #overhear(frame: Uint8Array): void {
    const sent = decodeClientMessage(frame, this.context);
    check(sent.ok, 'the client sent a malformed frame', sent);
    this.#liar.overhear(sent.value);
    if (this.#faults !== null && this.random.chance(1, 8)) this.#lie(this.#liar.invent());
  }

  #lie(message: NodeToClientMessage | undefined): void {
    if (message === undefined) return;
    const frame = encodeNodeToClientMessage(message, this.context.digest);
    // The simulator takes the liar for honest, and would report its malformed frames. The target `client` has those.
    if (!decodeNodeToClientMessage(frame, this.context).ok) return;
    this.#lies++;
    this.scheduler.after(this.random.below(15), () =>
      super.sendToClient(this.liarId, this.#victimId, frame),
    );
  }
}
