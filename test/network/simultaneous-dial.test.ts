import { connect, createServer, type Server, type Socket } from 'node:net';
import { expect, it } from 'vitest';
import { until } from '../support/wait.ts';
import { isUp, listenOnLoopback, NetworkFixture, type NetworkTestNode } from './harness.ts';
import { SteppedClock } from '../../scripts/lib/fixtures/handshakes.ts';

/** Proxies in front of nodes. They hold the first connections, and release them together. */
class Gates {
  readonly ports = new Map<string, number>();
  readonly servers: Server[] = [];
  readonly #behind = new Map<string, number>();
  /** The waiting connections, by the name of the node that they dialed. */
  readonly #waiting = new Map<string, Socket>();
  #areOpen = false;
  /** The number of open connections. */
  open = 0;

  async before(name: string): Promise<number> {
    const server = createServer((from) => {
      this.open++;
      from.once('close', () => this.open--);
      this.#waiting.set(name, from);
      this.#pass();
    });
    this.servers.push(server);
    const { port } = await listenOnLoopback(server);
    this.ports.set(name, port);
    return port;
  }

  /** Opens a proxy in front of the node `name`, which listens at `port`. */
  lead(name: string, port: number): void {
    this.#behind.set(name, port);
    this.#pass();
  }

  #pass(): void {
    if (this.#behind.size < this.servers.length) return;
    this.#areOpen ||= this.#waiting.size === this.servers.length;
    if (!this.#areOpen) return;
    for (const [name, from] of this.#waiting)
      join(from, connect(this.#behind.get(name) ?? 0, '127.0.0.1'));
    this.#waiting.clear();
  }
}

function join(from: Socket, to: Socket): void {
  for (const [one, other] of [[from, to] as const, [to, from] as const]) {
    one.on('error', () => undefined).once('close', () => other.destroy());
    one.pipe(other);
  }
}

it('L1: two nodes that dial each other at the same time keep the same one of the links', async () => {
  await using stage = new NetworkFixture();
  const gates = new Gates();
  const start = async (name: string, clock: SteppedClock): Promise<NetworkTestNode> => {
    const port = gates.ports.get(name) ?? 0;
    const node = await stage.node(name, undefined, clock);
    stage.knows(name, { host: '127.0.0.1', port });
    gates.lead(name, node.links.address.port);
    return node;
  };
  for (const name of ['alpha', 'gamma'])
    stage.knows(name, { host: '127.0.0.1', port: await gates.before(name) });
  const clock = new SteppedClock();
  const gamma = await start('gamma', clock);
  // The node has been without a link for so long that it dials, too.
  clock.jump(10_000);
  await until(() => gates.open === 1);
  const alpha = await start('alpha', new SteppedClock());
  await until(() => isUp(alpha, 'gamma') && isUp(gamma, 'alpha') && gates.open === 1);
  expect([...alpha.log, ...gamma.log].join('\n')).not.toContain('peer-down');
  for (const server of gates.servers) server.close();
});
