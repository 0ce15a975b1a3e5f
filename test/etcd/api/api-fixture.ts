/** An etcd API server on a node in memory, and a gRPC client for it. */
import type { SecureClientSessionOptions } from 'node:http2';
import { assert } from '../../../src/base/assert.ts';
import type { Sealer } from '../../../src/client/sealing/sealer.ts';
import {
  openEtcdServer,
  type EtcdServer,
  type EtcdServerTlsOptions,
} from '../../../src/etcd/api/open.ts';
import type { ClusterClient, EtcdBackend } from '../../../src/etcd/api/ports.ts';
import { EtcdClient } from './etcd-client.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

export class EtcdApiFixture extends EtcdClient implements AsyncDisposable {
  readonly node: MemoryNode;
  readonly server: EtcdServer & { readonly address: string };

  private constructor(
    node: MemoryNode,
    server: EtcdApiFixture['server'],
    tls?: SecureClientSessionOptions,
  ) {
    super(`${tls === undefined ? 'http' : 'https'}://${server.address}`, tls);
    this.node = node;
    this.server = server;
  }

  /** Returns a fixture with another client for the same server. */
  as(tls?: SecureClientSessionOptions): EtcdApiFixture {
    return new EtcdApiFixture(this.node, this.server, tls);
  }

  /**
   * `change` replaces calls of the cluster's client, which otherwise always gets an answer. `through` replaces the node
   * of the server.
   */
  static async open(
    tls: EtcdServerTlsOptions | null = null,
    change: (client: ClusterClient) => Partial<ClusterClient> = () => ({}),
    through: (node: MemoryNode) => EtcdBackend = (node) => node,
    sealer: Sealer | null = null,
  ): Promise<EtcdApiFixture & { readonly logged: readonly string[] }> {
    const node = await MemoryNode.open();
    const logged: string[] = [];
    const server = await openEtcdServer({
      listen: [{ host: '127.0.0.1', port: 0, isSecure: tls !== null }],
      node: through(node),
      client: { ...node.client, ...change(node.client) },
      ownRole: () => node.role,
      cluster: 'test',
      own: 'n2',
      sealer,
      tls,
      members: ({ host, port }) =>
        Promise.resolve(
          ['n1', 'n2', 'n3'].map((name) => {
            const clientUrls = name === 'n3' ? [] : [`http://${host}:${name === 'n2' ? port : 1}`];
            return { name, peerUrl: `http://${name}:7101`, clientUrls };
          }),
        ),
      log: (level, code, text) => {
        if (level === 'info' || code === 'etcd-write-denied') logged.push(text);
        assert(
          level === 'debug' ||
            level === 'info' ||
            ['etcd-watch-waits', 'etcd-write-denied'].includes(code),
          `${code}: ${text}`,
        );
      },
    });
    const fixture = new EtcdApiFixture(node, { ...server, address: server.addresses[0] ?? '' });
    return Object.assign(fixture, { logged });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.close();
    await this.server.close();
  }
}
