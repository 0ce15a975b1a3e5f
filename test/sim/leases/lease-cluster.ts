/** Four simulated nodes with their etcd servers, and programs that hold leases there. */
import { utf8 } from '../../../src/base/bytes.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { toProtoInt64 } from '../../../src/etcd/api/messages/numbers.ts';
import { leaseKey } from '../../../src/etcd/machine/records.ts';
import { toItemDbKey } from '../../../src/machine/layout.ts';
import type { SimEtcdServer } from '../../../scripts/sim/simulator/etcd/server.ts';
import { SimGateway, SimNodeEtcdServer } from '../../../scripts/sim/simulator/etcd/servers.ts';
import { reconfigurationPlanWith } from '../faultless-cluster.ts';
import { TimedCluster } from '../timed-cluster.ts';

export const NODES = ['n1', 'n2', 'n3', 'n4'] as NodeId[];
export const GATEWAY = 'gateway-1';

export class LeaseCluster {
  readonly timed: TimedCluster;
  /** How long a sync of a node's log takes, beyond the usual. */
  syncMs: (node: NodeId) => number = () => 0;
  readonly #servers = new Map<string, SimNodeEtcdServer | SimGateway>();

  /** W27: the clients of `readers` may only read. */
  constructor(roundTripMs = 2, parameters = DEFAULT_PARAMETERS, readers: readonly NodeId[] = []) {
    const idle = { programs: 0, thinkMsMax: 0, hasLargeValues: false, seals: false };
    const servers = NODES.filter((id) => !readers.includes(id));
    const etcd = { ...idle, servers, readers, gateways: 1, attacks: [], liesAlone: false };
    const calm = { parameters, valueBytesMax: 0 };
    this.timed = new TimedCluster({ etcd, calm, stormMs: 0, changes: reconfigurationPlanWith() });
    this.timed.delay = () => roundTripMs / 2;
    for (const { id, directory } of this.timed.world.nodes) {
      const write = directory.log.write.bind(directory.log);
      directory.log.write = async (...all) => {
        await write(...all);
        const [, isSynced] = all;
        if (isSynced && this.syncMs(id) > 0) await this.sleep(this.syncMs(id));
      };
    }
  }

  /** Starts the nodes, and these servers. The first node leads. */
  async open(servers: readonly string[] = NODES): Promise<this> {
    const { world } = this.timed;
    await this.timed.open(0);
    await this.run(60_000, () => this.timed.leader !== undefined);
    await this.run(1_000);
    for (const name of servers) {
      const server =
        name === GATEWAY
          ? new SimGateway(name, world, null)
          : new SimNodeEtcdServer(name as NodeId, world, null);
      this.#servers.set(name, server);
      await this.run(230);
    }
    // The first read of each client goes through the log (C6).
    for (const name of servers) await this.finish(this.revisionAt(name));
    return this;
  }

  at(name: string): SimEtcdServer {
    const server = this.#servers.get(name)?.endpoint;
    if (!server) throw new Error(`${name} does not run`);
    return server;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.timed.world.scheduler.after(ms, resolve));
  }

  /** Runs for `ms`, or until `isDone`. Returns the time that has passed. */
  run(ms: number, isDone = (): boolean => false): Promise<number> {
    return this.timed.run(ms, () => {
      // A node's server starts when it is first asked for.
      for (const server of this.#servers.values()) void server.endpoint;
      return isDone();
    });
  }

  async finish<T>(call: Promise<T>): Promise<T> {
    let isDone = false;
    call.finally(() => (isDone = true)).catch(() => undefined);
    await this.run(60_000, () => isDone);
    if (!isDone) throw new Error('the call has not ended within a minute');
    return call;
  }

  async revisionAt(name: string, options = {}): Promise<number> {
    const { header } = await this.at(name).call('KV.range', { key: utf8('a/key'), ...options });
    return header!.revision.toNumber();
  }

  grant(name: string, lease: number, TTL: number): Promise<unknown> {
    return this.at(name).call('Lease.leaseGrant', { ID: toProtoInt64(BigInt(lease)), TTL });
  }

  /** Renews after each third of the TTL, and half a second after a failure. */
  async keep(name: string, lease: number, ttl: number): Promise<never> {
    const request = { ID: toProtoInt64(BigInt(lease)) };
    for (;;) {
      let pauseMs = 500;
      const onAnswer = async (): Promise<void> => void (pauseMs = Math.floor((ttl * 1_000) / 3));
      await this.at(name)
        .stream('Lease.leaseKeepAlive', request, onAnswer)
        .ended.catch(() => undefined);
      await this.sleep(pauseMs);
    }
  }

  /** Whether the first node's state has the lease. */
  has(lease: number): boolean {
    const { level } = this.timed.world.node(NODES[0]!).directory.state;
    return level.getSync(toItemDbKey(leaseKey(BigInt(lease)))) !== undefined;
  }

  /** Reads at these servers every second. The set gets the revision of each answer, or its error. */
  watchReads(names: readonly string[], options = {}): ReadonlySet<number | string> {
    const seen = new Set<number | string>();
    const read = (): void => {
      for (const name of names)
        this.revisionAt(name, options).then(
          (revision) => seen.add(revision),
          (error: unknown) => seen.add(`${name}: ${String(error)}`),
        );
      this.timed.world.scheduler.after(1_000, read);
    };
    read();
    return seen;
  }

  stallDisks(nodes: readonly string[], forMs: number): void {
    const untilMs = this.timed.nowMs + forMs;
    this.syncMs = (node) => (nodes.includes(node) ? untilMs - this.timed.nowMs : 0);
  }
}
