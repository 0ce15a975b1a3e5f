/** Builds etcd's member list. Each node names the addresses of its own etcd API in its status report. */
import { isIPv6 } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TangaroaClient } from '../../client/client.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { ClusterMember, Endpoint } from '../../etcd/api/ports.ts';
import { formatAddress, parseAddress } from '../../network/address.ts';
import { isLoopback } from '../../wire/address.ts';
import { parseStatusReport } from '../../wire/report.ts';

/** Nodes answer status queries immediately, so a short timeout suffices. */
const TIMEOUT_MS = 1_000;
/** How long a call waits for members that were asked before. Later reports serve the next call. */
const REFRESH_WAIT_MS = 250;
export const WILDCARD_HOSTS: readonly string[] = ['0.0.0.0', '::'];

export interface EtcdMemberAddresses {
  /** The address for other nodes, which administrators have signed. */
  readonly address: string;
  /** The addresses of the etcd API, as the node itself reports them. */
  readonly etcd: readonly string[];
  /** Whether this member runs on the same computer as the node that builds the list. */
  readonly isHere: boolean;
}

/**
 * The URLs at which an etcd client can dial a member. `reached` is the address at which that client has reached this
 * node. W14: URLs without TLS are only given for members on the same computer.
 */
export function etcdClientUrlsOf(
  { address, etcd, isHere }: EtcdMemberAddresses,
  reached: Endpoint,
): readonly string[] {
  const listed = parseAddress(address)?.host ?? '';
  const hostFor = (host: string): string | undefined => {
    if (isLoopback(host)) return isHere ? host : undefined;
    if (!WILDCARD_HOSTS.includes(host)) return host;
    // Replaces a wildcard address by a real host. The host in the configuration is preferred, because the certificate
    // names it.
    const known = [...(isLoopback(listed) ? [] : [listed]), ...(isHere ? [reached.host] : [])];
    return known.find((each) => host === '::' || !isIPv6(each));
  };
  const urls = etcd.flatMap((text) => {
    const parsed = parseAddress(text);
    if (parsed === null || isLoopback(parsed.host) === reached.isSecure) return [];
    const host = hostFor(parsed.host);
    const scheme = reached.isSecure ? 'https' : 'http';
    return host === undefined ? [] : [`${scheme}://${formatAddress({ host, port: parsed.port })}`];
  });
  return [...new Set(urls)];
}

export class EtcdMemberDirectory {
  readonly #client: Pick<TangaroaClient, 'statusAll'>;
  readonly #own: string;
  readonly #configuration: () => Configuration;
  readonly #scheme: () => 'http' | 'https';
  /**
   * The last known etcd addresses of each node. They are kept while a node is down, because it usually restarts with
   * the same addresses.
   */
  readonly #etcdAddresses = new Map<string, readonly string[]>();
  /** The members that the last complete refresh has asked. */
  #asked: readonly string[] = [];
  #refreshing: Promise<void> | null = null;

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

  setOwnAddresses(addresses: readonly string[]): void {
    this.#etcdAddresses.set(this.#own, addresses);
  }

  async list(reached: Endpoint): Promise<readonly ClusterMember[]> {
    this.#refreshing ??= this.#refresh().finally(() => (this.#refreshing = null));
    const wereAllAsked = this.#configuration().members.every(({ id }) => this.#asked.includes(id));
    // A faulty node could otherwise delay every call by withholding its report.
    await (wereAllAsked
      ? Promise.race([this.#refreshing, sleep(REFRESH_WAIT_MS)])
      : this.#refreshing);
    const { members } = this.#configuration();
    const hostOf = (address = ''): string => parseAddress(address)?.host ?? '';
    const own = hostOf(members.find(({ id }) => id === this.#own)?.address);
    return members.map(({ id, address }) => {
      const host = hostOf(address);
      const isHere = host === own || (isLoopback(host) && isLoopback(own));
      const etcd = this.#etcdAddresses.get(id) ?? [];
      const clientUrls = etcdClientUrlsOf({ address, etcd, isHere }, reached);
      return { name: id, peerUrl: `${this.#scheme()}://${address}`, clientUrls };
    });
  }

  async #refresh(): Promise<void> {
    const answers = await this.#client.statusAll({ timeoutMs: TIMEOUT_MS, waitForAll: false });
    this.#asked = answers.map(({ node }) => node);
    for (const answer of answers)
      if (answer.ok && answer.node !== this.#own)
        this.#etcdAddresses.set(answer.node, parseStatusReport(answer.status.report).etcd ?? []);
  }
}
