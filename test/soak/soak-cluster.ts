/** Real processes with a probe, and the check that an operation makes none of them grow. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { setFlagsFromString } from 'node:v8';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { limits } from '../../src/base/limits.ts';
import { measureRetained, SMALL_CACHES, type Retained } from './retained.mjs';

export const PATIENT = { timeoutMs: 120_000 } as const;
export const CUSTOM_NODE: string = path.join(REPO_ROOT, 'test/soak/custom-node.mjs');
const PROBE = pathToFileURL(path.join(REPO_ROOT, 'test/soak/probe.mjs')).href;
/** V8 would otherwise keep adding and dropping the metadata of its compilers, at up to 1 kB for each operation. */
const STEADY_HEAP_FLAGS = [
  '--no-opt',
  '--no-maglev',
  '--no-sparkplug',
  '--no-flush-bytecode',
  '--no-lazy-feedback-allocation',
];

/** So many callers repeat an operation at once. Entries then have both few and many requests (C7, C10). */
export const CALLERS = 8;
const FIRST_COUNT = 50;
/** The growth per operation that counts as noise. The smallest leak, a closure in a map, takes about as much. */
const NOISE: Retained = { heap: 128, buffers: 128, handles: 0.02 };
/** A cache that fills looks like a leak at first. So the count doubles this often before growth counts as one. */
const DOUBLINGS = 3;

export interface Operation {
  /** Runs the operation once, and throws unless it had the expected outcome. `caller` is below `callers`. */
  readonly run: (caller: number) => Promise<unknown>;
  readonly callers?: number;
  /** The first of the two counts. */
  readonly count?: number;
  /** How long a process may keep what the operation has left, by design. */
  readonly lingerMs?: number;
}

export class SoakCluster implements AsyncDisposable {
  readonly files: RealCluster;
  readonly #processes = new Map<string, ChildProcess>();
  readonly #env: NodeJS.ProcessEnv;
  readonly #realLimits = { ...limits };
  #log = '';

  private constructor(files: RealCluster, simulatesTime: boolean) {
    this.files = files;
    // This process runs the clients, and later other tests.
    Object.assign(limits, SMALL_CACHES);
    setFlagsFromString('--no-turbofan');
    this.#env = { ...process.env, SOAK_SIMULATES_TIME: simulatesTime ? '1' : '0' };
  }

  /** `flags` are passed to `init`. The timeouts are long, because collections stop the processes. */
  static async make(
    size: number,
    flags: readonly string[] = [],
    { simulatesTime = false } = {},
  ): Promise<SoakCluster> {
    const timeouts = ['--election-timeout=30s', '--request-timeout=60s', '--clock-drift=60s'];
    return new SoakCluster(await RealCluster.make(size, [...timeouts, ...flags]), simulatesTime);
  }

  spawn(name: string, args: readonly string[], program: string = CLI_MAIN_PATH): void {
    const child = fork(program, args, {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      execArgv: ['--import', PROBE, ...STEADY_HEAP_FLAGS],
      env: this.#env,
    });
    child.stderr?.on('data', (data) => (this.#log = `${this.#log}${data}`.slice(-4_000)));
    child.once(
      'close',
      () => child.killed || process.stderr.write(`${name} has ended: ${this.#log}\n`),
    );
    this.#processes.set(name, child);
  }

  startNode(id: string, ...flags: readonly string[]): void {
    this.spawn(id, ['start', this.files.dataDirectory(id), ...flags]);
  }

  async kill(name: string): Promise<void> {
    const child = this.#processes.get(name);
    this.#processes.delete(name);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  /** Returns the answer of each thread of each process. */
  async #ask<T>(request: object): Promise<(readonly [string, T])[]> {
    const asked = [...this.#processes].map(async ([name, child]) => {
      if (!child.connected) throw new Error(`${name} has ended`);
      child.send(request);
      const [answers] = (await once(child, 'message')) as [T[]];
      return answers.map((one, at) => [at === 0 ? name : `${name}, thread ${at}`, one] as const);
    });
    return (await Promise.all(asked)).flat();
  }

  /** Advances the clocks of all processes, and runs each timer that is due once. Returns their number for each thread. */
  async advance(ms: number): Promise<ReadonlyMap<string, number>> {
    return new Map(await this.#ask<number>({ type: 'advance', ms }));
  }

  /** The clients run in this process. */
  async #measure(): Promise<ReadonlyMap<string, Retained>> {
    const others = await this.#ask<Retained>({ type: 'measure' });
    return new Map([...others, ['the client', await measureRetained()]]);
  }

  /** Repeats the operation, and describes what grows between two counts that are ten times apart. */
  async findGrowth(operation: Operation): Promise<readonly string[]> {
    const { run, callers = CALLERS, count = FIRST_COUNT, lingerMs = 0 } = operation;
    let done = 0;
    const measureAt = async (total: number): Promise<ReadonlyMap<string, Retained>> => {
      const repeat = async (_: unknown, caller: number): Promise<void> => {
        while (done < total) {
          done++;
          await run(caller);
        }
      };
      await Promise.all(Array.from({ length: callers }, repeat));
      await sleep(lingerMs);
      return this.#measure();
    };
    let before = await measureAt(count);
    let growing = new Map<string, string>();
    for (let round = 0; round === 0 || (round <= DOUBLINGS && growing.size > 0); round++) {
      const [from, suspects] = [done, growing];
      const after = await measureAt(10 * count * 2 ** round);
      const grown = [...compare(before, after, from, done)];
      growing = new Map(grown.filter(([what]) => round === 0 || suspects.has(what)));
      before = after;
    }
    return [...growing].map(([what, how]) => `${what}: ${how}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    Object.assign(limits, this.#realLimits);
    setFlagsFromString('--turbofan');
    await Promise.all([...this.#processes.keys()].map((name) => this.kill(name)));
    await this.files[Symbol.asyncDispose]();
  }
}

/** Yields what has grown, and by how much. */
function* compare(
  before: ReadonlyMap<string, Retained>,
  after: ReadonlyMap<string, Retained>,
  from: number,
  to: number,
): Generator<readonly [string, string]> {
  for (const [thread, retained] of after)
    for (const kind of ['heap', 'buffers', 'handles'] as const) {
      const [was, is] = [before.get(thread)?.[kind] ?? 0, retained[kind]];
      if (is - was > NOISE[kind] * (to - from))
        yield [`${kind} of ${thread}`, `${was} after ${from} operations, and ${is} after ${to}`];
    }
}

/** Resolves if the call fails with one of these codes. */
export async function failsWith(
  call: Promise<unknown>,
  ...codes: readonly string[]
): Promise<void> {
  const error = await call.then(
    () => new Error(`the call has succeeded, but should fail with ${codes.join(' or ')}`),
    (thrown: Error) => thrown,
  );
  if (!('code' in error && codes.includes(String(error.code)))) throw error;
}
