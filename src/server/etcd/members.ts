/** Builds etcd's member list. Each node names the addresses of its own etcd API in its status report. */
import { isIPv6 } from 'node:net';
import type { TangaroaClient } from '../../client/client.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { ClusterMember, Place } from '../../etcd/api/ports.ts';
import { formatAddress, parseAddress } from '../../network/address.ts';
import { isLoopback } from '../../network/typed-address.ts';
import { readReport } from '../../wire/report.ts';

/** Nodes answer status queries immediately, so a short timeout suffices. */
const TIMEOUT_MS = 1_000;
const ANYWHERE: readonly string[] = ['0.0.0.0', '::'];

export interface Served {
  /** The address for other nodes, which administrators have signed. */
  readonly address: string;
  /** The addresses of the etcd API, as the node itself reports them. */
  readonly etcd: readonly string[];
  /** Whether the node runs on the same machine as the node that answers the etcd client. */
  readonly isHere: boolean;
}

/**
 * The URLs of a node's etcd API that an etcd client can dial. `reached`: the address at which that client has reached
 * this node. W14: URLs without TLS are only for clients on the node's machine.
 */
export function clientUrlsOf({ address, etcd, isHere }: Served, reached: Place): readonly string[] {
  const listed = parseAddress(address)?.host ?? '';
  const hostFor = (host: string): string | undefined => {
    if (isLoopback(host)) return isHere ? host : undefined;
    if (!ANYWHERE.includes(host)) return host;
    // The certificate names the host that the configuration lists, so that host is preferred.
    const known = [...(isLoopback(listed) ? [] : [listed]), ...(isHere ? [reached.host] : [])];
    return known.find((each) => host === '::' || !isIPv6(each));
  };
  const urls = etcd.flatMap((text) => {
    const place = parseAddress(text);
    if (place === null || isLoopback(place.host) === reached.isSecure) return [];
    const host = hostFor(place.host);
    const scheme = reached.isSecure ? 'https' : 'http';
    return host === undefined ? [] : [`${scheme}://${formatAddress({ host, port: place.port })}`];
  });
  return [...new Set(urls)];
}

export class Members {
  readonly #client: Pick<TangaroaClient, 'statusAll'>;
  readonly #own: string;
  readonly #configuration: () => Configuration;
  /** The scheme of the URLs: `https` if links between nodes use TLS. */
  readonly #scheme: () => 'http' | 'https';
  /** The last known addresses of each node. They are kept while a node is down, because it usually returns there. */
  readonly #served = new Map<string, readonly string[]>();
  #asked: Promise<void> | null = null;

  constructor(
    client: Pick<TangaroaClient, 'statusAll'>,
    own: string,
    configuration: () => Configuration,
    usesTls: () => boolean,
  ) {
    this.#scheme = () => (usesTls() ? 'https' : 'http');
    this.#client = client;
    this.#own = own;
    this.#configuration = configuration;
  }

  /** Sets the addresses where this node's own API listens. */
  serve(addresses: readonly string[]): void {
    this.#served.set(this.#own, addresses);
  }

  async list(reached: Place): Promise<readonly ClusterMember[]> {
    this.#asked ??= this.#ask().finally(() => (this.#asked = null));
    await this.#asked;
    const { members } = this.#configuration();
    const hostOf = (address = ''): string => parseAddress(address)?.host ?? '';
    const own = hostOf(members.find(({ id }) => id === this.#own)?.address);
    return members.map(({ id, address }) => {
      const host = hostOf(address);
      const isHere = host === own || (isLoopback(host) && isLoopback(own));
      const etcd = this.#served.get(id) ?? [];
      const clientUrls = clientUrlsOf({ address, etcd, isHere }, reached);
      return { name: id, peerUrl: `${this.#scheme()}://${address}`, clientUrls };
    });
  }

  async #ask(): Promise<void> {
    const answers = await this.#client.statusAll({ timeoutMs: TIMEOUT_MS, waitForAll: false });
    for (const answer of answers)
      if (answer.ok && answer.node !== this.#own)
        this.#served.set(answer.node, readReport(answer.status.report).etcd ?? []);
  }
}
