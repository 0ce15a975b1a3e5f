/**
 * W25: a model checker for locks. It runs the real `LockQueues` of two servers on the reference model of the state, in
 * every order of calls, deadlines, commands, watch events and unlocks.
 */
import { utf8 } from '../../../src/base/bytes.ts';
import { EtcdError } from '../../../src/etcd/api/errors.ts';
import { toProtoInt64 } from '../../../src/etcd/api/messages/numbers.ts';
import { LockQueueCache } from '../../../src/etcd/api/recipes/queue-cache.ts';
import { LockQueues } from '../../../src/etcd/api/recipes/queue.ts';
import type { EtcdWatch } from '../../../src/etcd/api/watch/watch.ts';
import type { EtcdTransaction } from '../../../src/etcd/machine/transaction-layout.ts';
import { selectsKey, type KeySelector, type KeyWrite } from '../../../src/etcd/machine/write.ts';
import {
  EtcdModel,
  runEtcdModelOperation,
  toComparableJson,
  type EtcdModelItem,
  type EtcdModelResponse,
} from '../../../scripts/sim/simulator/checkers/etcd-model.ts';
import { TestCaller } from './services-fixture.ts';

export interface LockModelOptions {
  /** For each program, the server of each call that it may make. All its calls name the same lease. */
  readonly programs: readonly (readonly (0 | 1)[])[];
  /** Whether other things can happen between a deadline and the moment when the server learns of it. */
  readonly cancelsLate?: boolean;
  /** Replaces each command before it is executed, to try another rule. */
  readonly rewrite?: (command: EtcdTransaction, state: EtcdModel) => EtcdTransaction;
}

interface ModelServer {
  readonly queues: LockQueues;
  readonly watches: Set<EtcdWatch>;
  /** The revisions that the server's watches have reached, and of its last command. */
  watched: number;
  written: number;
}

interface ModelCall {
  readonly name: string;
  readonly server: ModelServer;
  readonly caller: TestCaller;
  /** All that the call has learned, which determines its state. */
  readonly inputs: string[];
  command: (() => void) | null;
  hasEnded: boolean;
}

interface ModelProgram {
  readonly lease: bigint;
  readonly servers: readonly (0 | 1)[];
  readonly calls: ModelCall[];
  phase: 'idle' | 'waits' | 'failed' | 'holds' | 'unlocked';
  /** A server has granted a call after its deadline. No rule can free that lock. */
  hasLostGrant: boolean;
}

type ModelStep = readonly [name: string, run: () => void];

const NAME = utf8('l');

class LockModel {
  readonly #options: LockModelOptions;
  readonly #state = new EtcdModel();
  readonly #servers = [this.#openServer(), this.#openServer()] as const;
  readonly #programs: readonly ModelProgram[];

  constructor(options: LockModelOptions) {
    this.#options = options;
    this.#programs = options.programs.map((servers, at) => {
      const lease = BigInt(at + 1);
      this.#state.apply({ type: 'grant', lease, ttl: 60 }, 0);
      return { lease, servers, calls: [], phase: 'idle', hasLostGrant: false };
    });
  }

  #openServer(): ModelServer {
    const watches = new Set<EtcdWatch>();
    // A read gets the oldest state that a serializable read may get.
    const ask = ({ keys }: { readonly keys: KeySelector }): Promise<object> => {
      const revision = Math.max(server.watched, server.written);
      const all = [...(this.#state.states[revision]?.values() ?? [])].map(toKeyWrite);
      const writes = all.filter(({ key }) => selectsKey(keys, key));
      if (keys.isRange) server.watched = revision;
      return Promise.resolve({ revision, writes, count: writes.length, next: null });
    };
    const deps = {
      state: { view: () => ({ ask }), progress: { statesInstalled: 0 } },
      hub: { add: watches.add.bind(watches), remove: watches.delete.bind(watches) },
      cluster: { execute: this.#execute.bind(this) },
      time: { after: () => () => undefined },
      epoch: () => 0,
    };
    const queues = new LockQueues({ ...deps, cache: new LockQueueCache(deps as never) } as never);
    const server: ModelServer = { queues, watches, watched: 1, written: 1 };
    return server;
  }

  #execute(sent: EtcdTransaction, { connection }: TestCaller): Promise<object> {
    const call = connection as ModelCall;
    const state = this.#state;
    return new Promise((resolve) => {
      call.command = () => {
        const command = this.#options.rewrite?.(sent, state) ?? sent;
        const steps = stepsOf(runEtcdModelOperation(command, state.newest, 0).shown);
        state.apply(command, 0);
        call.command = null;
        call.server.written = state.revision;
        record(call, `result ${steps.join()}`);
        resolve({ steps, revision: state.revision });
      };
    });
  }

  #call(program: ModelProgram, name: string, server: ModelServer): void {
    const caller = new TestCaller();
    const call: ModelCall = { name, server, caller, inputs: [], command: null, hasEnded: false };
    caller.connection = call;
    program.calls.push(call);
    program.phase = 'waits';
    const end = (phase: 'holds' | 'failed'): void => {
      call.hasEnded = true;
      if (awaits(program, call)) program.phase = phase;
      else if (phase === 'holds' && !caller.isOver) program.hasLostGrant = true;
    };
    const request = { name: NAME, lease: toProtoInt64(program.lease) };
    void server.queues.acquire(request, new Uint8Array(), caller).then(
      () => end('holds'),
      (error: unknown) => {
        if (!(error instanceof EtcdError)) throw error;
        end('failed');
      },
    );
  }

  get #openCalls(): readonly ModelCall[] {
    return this.#programs.flatMap(({ calls }) => calls.filter(({ hasEnded }) => !hasEnded));
  }

  *steps(): Generator<ModelStep> {
    for (const program of this.#programs) yield* this.#stepsOf(program);
    for (const { name, command } of this.#openCalls)
      if (command !== null) yield [`the cluster executes a command of ${name}`, command];
    for (const [at, server] of this.#servers.entries()) {
      // A watch event that no call awaits could as well arrive with the next one.
      const waiters = this.#openCalls.filter((call) => call.server === server && !call.command);
      if (waiters.length === 0) continue;
      for (let to = server.watched + 1; to <= this.#state.revision; to++)
        yield [`server ${at} sees revision ${to}`, () => this.#deliver(server, to, waiters)];
    }
  }

  *#stepsOf(program: ModelProgram): Generator<ModelStep> {
    const { lease, calls, phase } = program;
    const at = program.servers[calls.length];
    const name = `call ${calls.length + 1} of program ${lease}`;
    if (phase === 'holds') yield [`program ${lease} unlocks`, () => this.#unlock(program)];
    else if (phase !== 'waits' && at !== undefined)
      yield [`${name} begins at server ${at}`, () => this.#call(program, name, this.#servers[at])];
    for (const call of calls) {
      if (call.hasEnded || call.caller.isOver) continue;
      const cancel = (): void => {
        if (call.command === null) record(call, 'cancel');
        call.caller.leave();
      };
      const giveUp = (): void => {
        program.phase = 'failed';
        if (this.#options.cancelsLate !== true) cancel();
      };
      yield awaits(program, call)
        ? [`${call.name} misses its deadline`, giveUp]
        : [`the server cancels ${call.name}`, cancel];
    }
  }

  #deliver(server: ModelServer, to: number, waiters: readonly ModelCall[]): void {
    const events = this.#state.events.slice(server.watched + 1, to + 1).flat();
    server.watched = to;
    for (const call of waiters) record(call, 'events');
    for (const watch of server.watches) watch.onWrites?.(events.map(toKeyWrite), to);
  }

  #unlock(program: ModelProgram): void {
    program.phase = 'unlocked';
    const keys = { isRange: false, key: utf8(`l/${program.lease}`) } as const;
    this.#state.apply({ type: 'delete-some', keys }, 0);
  }

  get violation(): string | null {
    if (this.#programs.filter(({ phase }) => phase === 'holds').length > 1)
      return 'two programs hold the lock';
    if (this.#openCalls.length > 0) return null;
    for (const { lease, phase, calls, hasLostGrant } of this.#programs) {
      if (hasLostGrant || !this.#state.newest.has(`l/${lease}`)) continue;
      if (phase === 'unlocked') return 'a key is left for a program that has unlocked';
      if (phase === 'failed' && calls.length === 1)
        return 'a key is left for a program whose only call has failed';
    }
    return null;
  }

  /** Two runs with the same fingerprint have the same futures. */
  get fingerprint(): string {
    return toComparableJson([
      this.#state.events.flat().map(({ key, version }) => `${key} ${version}`),
      this.#servers.map((server, at) => {
        const isUsed =
          this.#openCalls.some((call) => call.server === server) ||
          this.#programs.some(({ servers, calls }) => servers.includes(at as 0, calls.length));
        return isUsed && [server.watched, server.written, server.watches.size];
      }),
      this.#programs.map(({ phase, hasLostGrant, calls }) => [
        phase,
        hasLostGrant,
        calls.map(({ hasEnded, caller, inputs }) => hasEnded || [caller.isOver, inputs]),
      ]),
    ]);
  }
}

function awaits({ phase, calls }: ModelProgram, call: ModelCall): boolean {
  return phase === 'waits' && calls.at(-1) === call;
}

function record({ inputs, server, caller }: ModelCall, input: string): void {
  inputs.push(`${input} ${server.watched} ${server.written} ${caller.isOver}`);
}

function toKeyWrite({ key, value, modified, ...numbers }: EtcdModelItem): KeyWrite {
  const id = { revision: modified, place: 0, previous: null };
  return { key: utf8(key), value: value === null ? null : utf8(value), ...numbers, ...id };
}

function stepsOf(response: EtcdModelResponse): readonly number[] {
  if (response.type === 'transaction')
    return [Number(response.held), ...response.shown.flatMap(stepsOf)];
  return response.type === 'delete' ? [response.deleted] : [];
}

export interface LockModelResult {
  readonly states: number;
  /** The first run that was found for each violation. */
  readonly violations: Readonly<Record<string, readonly string[]>>;
}

/** A depth-first search. Promises cannot be copied, so each branch replays its path in a new model. */
export async function exploreLocks(options: LockModelOptions): Promise<LockModelResult> {
  const seen = new Set<string>();
  const violations: Record<string, readonly string[]> = {};
  const paths: string[][] = [[]];
  for (let path = paths.pop(); path !== undefined; path = paths.pop()) {
    const model = new LockModel(options);
    for (let done = 0; ; done++) {
      const steps = new Map(model.steps());
      if (done === path.length) {
        const { fingerprint, violation } = model;
        if (seen.has(fingerprint)) break;
        seen.add(fingerprint);
        if (violation !== null) violations[violation] ??= path;
        const [first, ...others] = steps.keys();
        if (first === undefined || violation !== null) break;
        for (const other of others) paths.push([...path, other]);
        path.push(first);
      }
      (steps.get(path[done] as string) as () => void)();
      // This resumes once all promises have settled.
      await new Promise((resolve) => queueMicrotask(() => process.nextTick(resolve)));
    }
  }
  return { states: seen.size, violations };
}
