/**
 * W1: opens the clients that have a node's name. The node renews their certificate before its 90 days end, so they
 * reload it for as long as the node runs.
 */
import { TangaroaClient } from '../client/client.ts';
import type { ClientTls } from '../network/client-transport.ts';
import { ownClientDeps, readOwnClientOptions } from '../network/cluster-directory.ts';
import { CredentialsReader } from '../network/tls/credentials.ts';
import { createClientTlsReloader, type ClientTlsReloader } from '../network/tls/renewal.ts';
import type { Clock, Logger } from '../replica/ports.ts';
import { openSealer } from '../storage/sealing-files.ts';
import { SealingFolderPoller } from '../storage/sealing-poller.ts';
import type { NodeComponents } from './node-components.ts';

/** Reading the options also verifies all epochs. A renewed certificate overlaps the old one by 45 days. */
const RELOAD_MS = 3_600_000;

export class OwnClients {
  readonly #node: Pick<NodeComponents, 'data' | 'tls'>;
  readonly #clock: Clock;
  readonly #log: Logger;
  readonly #certificates = new CredentialsReader();
  #reloader: ClientTlsReloader | null = null;
  #stopReloading: (() => void) | null = null;
  #sealingChanges: SealingFolderPoller | undefined;
  #isStopped = false;

  constructor(node: Pick<NodeComponents, 'data' | 'tls'>, clock: Clock, log: Logger) {
    this.#node = node;
    this.#clock = clock;
    this.#log = log;
  }

  async open(): Promise<TangaroaClient> {
    const { data, tls: ofNode } = this.#node;
    const read = () => readOwnClientOptions(data.path, data.self, ofNode, this.#certificates);
    const readTls = async (): Promise<ClientTls | undefined> => (await read()).tls;
    const { tls, ...options } = await read();
    // The certificates may have changed since the last reload.
    await this.#reloader?.renew();
    const reloader = (this.#reloader ??= createClientTlsReloader(
      tls,
      readTls,
      (current) => ownClientDeps(current, ofNode),
      this.#log,
    ));
    if (!this.#isStopped) {
      this.#stopReloading ??= this.#clock.every(RELOAD_MS, () => void reloader.renew());
      this.#sealingChanges ??= new SealingFolderPoller(data.path);
    }
    const sealer = openSealer(data.path, this.#sealingChanges);
    return new TangaroaClient({ ...options, sealer }, reloader.deps);
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopReloading?.();
    // A client that outlives its node then reads the files once a second, like any other.
    this.#sealingChanges?.stop();
  }
}
