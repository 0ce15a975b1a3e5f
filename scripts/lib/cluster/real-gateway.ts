/** A gateway in its own process, and an etcd client behind it. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { RealCluster } from './real-cluster.ts';
import { failOnLoggedBugs } from '../protocol/bugs.ts';
import { CLI_MAIN_PATH } from '../repository.ts';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const textOf = (value: string | undefined): string => Buffer.from(value ?? '', 'base64').toString();

interface RangeResponseJson {
  readonly kvs?: readonly { readonly value?: string }[];
}

export class RealGateway implements AsyncDisposable {
  /** `host:port` */
  readonly address: string;
  /** What the gateway has logged so far. */
  log = '';
  readonly #child: ChildProcess;
  readonly exited: Promise<number | null>;

  private constructor(address: string, child: ChildProcess, exited: Promise<number | null>) {
    this.address = address;
    this.#child = child;
    this.exited = exited;
  }

  /** Starts a gateway with the key of this client. @throws Error with its log if it ends before it listens */
  static async start(
    cluster: Pick<RealCluster, 'directory'>,
    key: string,
    port = 0,
  ): Promise<RealGateway> {
    const args = ['gateway', '--cluster', cluster.directory, '--key', key, '--etcd', `${port}`];
    const child = fork(CLI_MAIN_PATH, args, {
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      execArgv: [],
    });
    const exited = once(child, 'exit').then(([code]) => code as number | null);
    let log = '';
    const address = await new Promise<string>((resolve, reject) => {
      child.stderr?.on('data', (data: Buffer) => {
        log += data.toString();
        const found = /"address":"([^"]+)","code":"gateway-listening"/u.exec(log)?.[1];
        if (found !== undefined) resolve(found);
      });
      void exited.then(() => reject(new Error(log)));
    });
    const gateway = new RealGateway(address, child, exited);
    child.stderr?.on('data', (data: Buffer) => (gateway.log += data.toString()));
    return gateway;
  }

  async call(name: string, body: object): Promise<unknown> {
    const url = `http://${this.address}/v3/${name}`;
    const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    if (!answer.ok) throw new Error(await answer.text());
    return answer.json();
  }

  async put(key: string, value: string): Promise<void> {
    await this.call('kv/put', { key: base64(key), value: base64(value) });
  }

  /** The value of a key; null if there is none. */
  async get(key: string): Promise<string | null> {
    const { kvs } = (await this.call('kv/range', { key: base64(key) })) as RangeResponseJson;
    return kvs === undefined ? null : textOf(kvs[0]?.value);
  }

  /** The values that a key gets from now on. */
  async watch(key: string): Promise<AsyncGenerator<string, void, undefined>> {
    const body = JSON.stringify({ create_request: { key: base64(key) } });
    const { body: stream } = await fetch(`http://${this.address}/v3/watch`, {
      method: 'POST',
      body,
    });
    const lines = linesOf(stream as unknown as AsyncIterable<Uint8Array>);
    const first = String((await lines.next()).value);
    if (!first.includes('"created":true')) throw new Error(`no watch: ${first}`);
    return valuesIn(lines);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill('SIGTERM');
    await this.exited;
    failOnLoggedBugs(this.log.split('\n'));
  }
}

async function* linesOf(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<string, void, undefined> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of chunks) {
    const lines = (text + decoder.decode(chunk, { stream: true })).split('\n');
    text = lines.pop() ?? '';
    yield* lines;
  }
}

async function* valuesIn(lines: AsyncIterable<string>): AsyncGenerator<string, void, undefined> {
  for await (const line of lines) {
    const response = JSON.parse(line) as {
      readonly result?: {
        readonly events?: readonly { readonly kv: { readonly value?: string } }[];
      };
    };
    for (const { kv } of response.result?.events ?? []) yield textOf(kv.value);
  }
}
