/** Real node processes, each behind a `FaultyProxy` through which its peers and all clients reach it. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { RealCluster, runCliProcess } from '../../scripts/lib/cluster/real-cluster.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { FaultyProxy } from './proxy.ts';

export interface ProxiedClusterOptions {
  readonly size?: number;
  /** Further flags of `init`. */
  readonly flags?: readonly string[];
  /** The host in a node's listed address. It must lead to 127.0.0.1. */
  readonly hostOf?: (node: string) => string;
}

export class ProxiedCluster extends RealCluster {
  readonly proxies: readonly FaultyProxy[];

  private constructor(proxies: readonly FaultyProxy[]) {
    const nodes = proxies.map((_, at) => `node${at + 1}`);
    super(mkdtempSync(path.join(tmpdir(), 'tangaroa-cluster-')), nodes);
    this.proxies = proxies;
  }

  /** Creates a cluster, and starts its nodes. */
  static async open(options: ProxiedClusterOptions = {}): Promise<ProxiedCluster> {
    const { size = 4, flags = [], hostOf = () => '127.0.0.1' } = options;
    const ports = await findFreePorts('127.0.0.1', size);
    const cluster = new ProxiedCluster(await Promise.all(ports.map((to) => FaultyProxy.open(to))));
    const { cwd, nodes } = cluster;
    const addresses = nodes.map((id) => `--address=${id}=${hostOf(id)}:${cluster.proxy(id).port}`);
    try {
      const { code, err } = await runCliProcess(['init', 'c', ...addresses, ...flags], { cwd });
      if (code !== 0) throw new Error(err);
      await cluster.start();
      return cluster;
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  proxy(id: string): FaultyProxy {
    const proxy = this.proxies[this.nodes.indexOf(id)];
    if (proxy === undefined) throw new Error(`there is no node ${id}`);
    return proxy;
  }

  /** How many connections have arrived at all proxies. */
  get accepted(): number {
    return this.proxies.reduce((sum, { accepted }) => sum + accepted, 0);
  }

  /** The flag with which a node listens behind its proxy. */
  listenFlag(id: string): string {
    return `--listen=127.0.0.1:${this.proxy(id).target}`;
  }

  override async start(...ids: readonly string[]): Promise<void> {
    const wanted = ids.length === 0 ? this.nodes : ids;
    await Promise.all(wanted.map((id) => this.spawn(id, undefined, [this.listenFlag(id)]).ready));
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await super[Symbol.asyncDispose]();
    for (const proxy of this.proxies) await proxy[Symbol.asyncDispose]();
  }
}
