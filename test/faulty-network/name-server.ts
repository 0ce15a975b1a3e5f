/** A name server (RFC 1035) for IPv4 addresses, which can drop queries, or make a lookup hang for ever. */
import { createSocket, type RemoteInfo } from 'node:dgram';
import { createServer, type Socket } from 'node:net';
import { once } from '../support/wait.ts';

const PORT = 53;
const HEADER_BYTES = 12;
const TYPE_A = 1;
const FLAGS = { answer: 0x8180, truncated: 0x8380, noSuchName: 0x8183 } as const;

export class FaultyNameServer implements AsyncDisposable {
  /**
   * What the server does with a query. `drop` lets the resolver time out. `hang` sends the resolver to TCP, where the
   * server never answers, and glibc has no timeout.
   */
  treat: (name: string) => 'answer' | 'drop' | 'hang' = () => 'answer';
  readonly #zone: ReadonlyMap<string, string>;
  readonly #udp = createSocket('udp4', (query, from) => this.#answer(query, from));
  readonly #hanging = new Set<Socket>();
  readonly #tcp = createServer((socket) => {
    this.#hanging.add(socket);
    socket.on('error', () => undefined).on('close', () => this.#hanging.delete(socket));
    socket.resume();
  });

  private constructor(zone: ReadonlyMap<string, string>) {
    this.#zone = zone;
  }

  static async open(host: string, zone: ReadonlyMap<string, string>): Promise<FaultyNameServer> {
    const server = new FaultyNameServer(zone);
    await once(server.#udp.bind(PORT, host), 'listening');
    await once(server.#tcp.listen(PORT, host), 'listening');
    return server;
  }

  /** How many lookups hang now. */
  get hanging(): number {
    return this.#hanging.size;
  }

  /** Closes the connections of the lookups that hang. */
  disconnect(): void {
    for (const socket of this.#hanging) socket.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.disconnect();
    this.#tcp.close();
    await once(this.#udp.close(), 'close');
  }

  #answer(query: Buffer, from: RemoteInfo): void {
    const labels: string[] = [];
    let at = HEADER_BYTES;
    for (let length; (length = query.readUInt8(at++)) > 0; at += length)
      labels.push(query.toString('ascii', at, at + length));
    const name = labels.join('.');
    const [treatment, address] = [this.treat(name), this.#zone.get(name)];
    if (treatment === 'drop') return;
    const found = address === undefined ? FLAGS.noSuchName : FLAGS.answer;
    const hasRecord =
      treatment === 'answer' && address !== undefined && query.readUInt16BE(at) === TYPE_A;
    // The answer repeats the query's id and its question, which ends with a type and a class.
    const head = Buffer.from(query.subarray(0, at + 4));
    head.writeUInt16BE(treatment === 'hang' ? FLAGS.truncated : found, 2);
    head.fill(0, 6, HEADER_BYTES).writeUInt16BE(hasRecord ? 1 : 0, 6);
    // A pointer to the name, type, class, a TTL of 30 s, and the length of the address.
    const fields = [0xc0, HEADER_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 30, 0, 4];
    const record = hasRecord ? [...fields, ...address.split('.').map(Number)] : [];
    this.#udp.send([head, Buffer.from(record)], from.port, from.address);
  }
}
