/**
 * C2, C6: one seed of abandoned writes. The network holds a program's requests, and delivers them in any order. The program
 * gives up calls, reads and restarts. Other processes use its key, so that nodes void its requests and forget its sessions.
 * One voter lies in its status reports. The simulator's checker `outcomes` judges.
 */
import { statusReport } from '../../../scripts/fuzz/answers/report.ts';
import { fakeEd25519 } from '../../../scripts/lib/protocol/fake-ed25519.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import type { Random } from '../../../src/base/random.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import { encodeCommand } from '../../../src/key-value/command.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeClientMessage,
  encodeNodeToClientMessage,
} from '../../../src/wire/client.ts';
import { encodeCommands, makeRequest } from '../../../src/wire/request.ts';
import { faultlessPlan } from '../faultless-cluster.ts';

const STEPS = 60;
const KEY = utf8('key');

export class AbandonedWritesRun extends SimCluster {
  /** What has happened at least once. */
  readonly events = new Set<string>();
  readonly #id = this.genesis.configuration.clients.find(({ id }) => this.kindOf(id) === 'program')!
    .id;
  readonly #liar = this.random.pick(this.nodeIds);
  readonly #send = this.clients.send.bind(this.clients);
  /** The copies of each held request, by its digest. */
  readonly #held = new Map<string, (() => void)[]>();
  readonly #seen = new Set<string>();
  readonly #deafUntilMs = new Map<NodeId, number>();
  readonly #aborts: AbortController[] = [];
  readonly #failures: unknown[] = [];
  #client = openClientInSimulator(this.#id, this);
  #isHealed = false;
  #count = 0;

  constructor(random: Random) {
    super({ ...faultlessPlan(), programs: 1 }, random, NODE_RUNTIME);
    this.clients.send = (_, to, frame) => this.#carry(to, frame);
  }

  async play(): Promise<void> {
    const { random, scheduler } = this;
    for (const node of this.nodes) node.start();
    await this.run(1_000);
    const usual = [this.#put, this.#put, this.#get, this.#abort, this.#release];
    const rare = [this.#deafen, this.#useKey, this.#restart];
    const steps = [...usual, ...rare.filter(() => random.chance(1, 2))];
    for (let left = STEPS; left > 0; left--) {
      random.pick(steps).call(this);
      await this.run(scheduler.nowMs + random.pick([5, 5, 30, 30, 400]));
    }
    this.#isHealed = true;
    while (this.#held.size > 0) this.#release();
    let isAnswered = false;
    this.#watch(this.#client.get(KEY, { timeoutMs: 60_000 }).then(() => (isAnswered = true)));
    await this.run(scheduler.nowMs + 20_000, () => isAnswered);
    await this.run(scheduler.nowMs + 100);
    this.checkers.throwFirstViolation();
    if (this.#failures.length > 0) throw this.#failures[0];
    if (!isAnswered) throw new Error('the client does not recover');
    await this.#client.close();
  }

  #watch(call: Promise<unknown>): void {
    call.catch((error: unknown) => {
      if (!(error instanceof TangaroaError)) this.#failures.push(error);
      else if (error.outcome === 'unknown') this.events.add(error.code);
    });
  }

  #put(): void {
    const put = { type: 'put', key: KEY, value: utf8(String(++this.#count)) } as const;
    const abort = new AbortController();
    this.#aborts.push(abort);
    // Requests with receipts do not wait for each other.
    const options = {
      signal: abort.signal,
      timeoutMs: this.random.pick([100, 2_000]),
      receipt: this.random.chance(1, 2),
    };
    this.#watch(
      this.checkers.outcomes.track(this.#id, put, this.#client.put(KEY, put.value, options)),
    );
  }

  #get(): void {
    const get = this.checkers.outcomes.trackRead(
      this.#id,
      this.#client.get(KEY, { timeoutMs: 2_000 }),
    );
    // This is the worst moment for late requests, because the next write would void them.
    this.#watch(get.then(() => [...this.#held.keys()].forEach((digest) => this.#release(digest))));
  }

  #abort(): void {
    this.#aborts.at(-this.random.between(1, 3))?.abort();
  }

  #release(digest?: string): void {
    if (this.#held.size === 0) return;
    const chosen = digest ?? this.random.pick([...this.#held.keys()]);
    for (const copy of this.#held.get(chosen)!) copy();
    this.#held.delete(chosen);
  }

  #deafen(): void {
    const untilMs = this.scheduler.nowMs + this.random.pick([100, 1_300]);
    for (const node of this.nodeIds)
      if (node !== this.#liar && this.random.chance(2, 3)) this.#deafUntilMs.set(node, untilMs);
  }

  #restart(): void {
    if (this.random.chance(1, 2)) return;
    this.#watch(this.#client.close());
    this.#deafen();
    this.#client = openClientInSimulator(this.#id, this);
  }

  /** Sends the first request of another process. */
  #useKey(): void {
    const commands = [encodeCommand({ type: 'get', key: KEY })];
    const first = BigInt(this.wallMs()) * 1_000n;
    const statement = {
      kind: 'client-request',
      client: this.#id,
      session: String(++this.#count).padStart(16, '0'),
      first,
      acknowledged: first - 1n,
      count: 1,
      commandsDigest: this.context.digest(encodeCommands(commands)),
    } as const;
    const request = makeRequest(
      statement,
      this.protocol.makeClientSigner(this.#id)(statement),
      commands,
      this.context,
    );
    this.#send(
      this.#id,
      this.nodeIds[0]!,
      encodeClientMessage({ kind: 'client-request', request }),
    );
  }

  #carry(to: NodeId, frame: Uint8Array): void {
    const send = () => this.#send(this.#id, to, frame);
    const sent = decodeClientMessage(frame, this.context);
    if (!sent.ok || sent.value.kind !== 'client-request')
      return this.scheduler.after((this.#deafUntilMs.get(to) ?? 0) - this.scheduler.nowMs, send);
    const { digest } = sent.value.request;
    if (!this.#seen.has(digest) && !this.#isHealed && this.random.chance(1, 2))
      this.#held.set(digest, []);
    this.#seen.add(digest);
    if (this.#held.get(digest)?.push(send) === undefined) send();
  }

  override sendToClient(from: NodeId, client: ClientId, frame: Uint8Array): void {
    super.sendToClient(from, client, this.#falsifyReport(from, frame));
  }

  #falsifyReport(from: NodeId, frame: Uint8Array): Uint8Array {
    const { context } = this;
    if (from !== this.#liar) return frame;
    const sent = decodeNodeToClientMessage(frame, context);
    if (!sent.ok || sent.value.kind !== 'read-reply') return frame;
    const report = fromUtf8(sent.value.result) ?? '';
    if (!report.includes('"stateDigest"') || this.random.chance(1, 2)) return frame;
    this.events.add('forged report');
    const result = statusReport(this.random, sent.value.result);
    const { secretKey } = this.keysOf(from).present;
    const signer = makeSigner(
      { self: from, secretKey, ...context },
      { ed25519: fakeEd25519, encodeBody },
    );
    const signed = signer.sign({
      ...sent.value.signed.statement,
      resultDigest: context.digest(result),
    });
    return encodeNodeToClientMessage({ kind: 'read-reply', signed, result }, context.digest);
  }
}
