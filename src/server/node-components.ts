/** Creates and connects the components of a node, in dependency order. */
import type { Hint } from '../base/hint.ts';
import type { Epoch, Hash, NodeId } from '../consensus/model/ids.ts';
import { errorText } from '../base/text.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import { makeSigner } from '../crypto/sign.ts';
import type { ReplicaHost } from '../replica/host.ts';
import type { Clock, Links } from '../replica/ports.ts';
import { ReplyModeRegistry } from '../replica/clients/reply-mode-registry.ts';
import { NodeMetrics, recordRefusal } from '../replica/node-metrics.ts';
import type { ProcessStatus } from '../replica/replica-deps.ts';
import type { OwnClientStatus } from '../wire/report.ts';
import type { ReplicatedStateMachine } from '../machine/machine.ts';
import type { RawMachine, RequestingClient } from '../machine/raw.ts';
import { encodeBody } from '../wire/body.ts';
import type { WireContext } from '../wire/context.ts';
import { formatAddress, ListenError } from '../network/address.ts';
import {
  generateNextSigningKey,
  linkKeyOf,
  publicKeysOf,
  completeKeyRotation,
  whyNodeRemoved,
} from './membership.ts';
import type { NodeStorage } from '../storage/node-storage.ts';
import { openNodeFiles, type NodeFilesDeps, type OpenedNodeFiles } from './startup/node-files.ts';
import { EPOCHS_FILE } from '../storage/epochs-file.ts';
import { DiskUsageMonitor } from '../storage/disk-use.ts';
import { DiskWatchdog } from '../storage/disk-watchdog.ts';
import { NodeProgressFeed } from './progress.ts';
import { createCatchUpResponder } from './catch-up/catch-up-responder.ts';
import { NodeSnapshots } from './snapshots.ts';
import { RemovedError } from './removal-detector.ts';
import { createReplicaHost } from './create-host.ts';
import type { SharedReplicaDeps } from './protocols.ts';
import { describeMissingSodium, secureRandomBytes } from '../platform/native-crypto.ts';
import { RELEASE } from '../platform/release.ts';
import { NodeLinks } from '../network/node-links.ts';
import { servePublicFiles } from '../network/public-files.ts';
import type { NodeNetworkOptions } from './node-options.ts';
import { measureThreadTimes } from '../platform/clock.ts';
import { openNodeTlsIfIssued, openNodeTls, type NodeTlsOptions } from '../network/tls/node-tls.ts';
import { parseListenAddress } from '../network/user-address.ts';

/** The components of a running node. They are closed in reverse order. */
export interface NodeComponents {
  readonly data: NodeStorage;
  /** The configurations that this node has committed. */
  readonly epochs: EpochHistory;
  /** G5: all proven configurations, including those that the log has not reached. */
  readonly knownEpochs: EpochHistory;
  readonly context: WireContext;
  readonly machine: ReplicatedStateMachine;
  readonly host: ReplicaHost;
  readonly links: NodeLinks;
  readonly disk: DiskUsageMonitor;
  readonly watchdog: DiskWatchdog;
  readonly progress: NodeProgressFeed;
  /** Sets the addresses of this node's etcd API, for its status report. */
  readonly serveAt: (addresses: readonly string[]) => void;
  /** Sets the status of the client with which the etcd API writes, for the status report. */
  readonly useClient: (client: OwnClientStatus) => void;
  readonly tls: NodeTlsOptions;
}

export interface NodeComponentDeps extends NodeFilesDeps {
  readonly clock: Clock;
  /** Aborts a start that waits for peers (D6). */
  readonly stop: AbortSignal;
}

/** Opens and connects the components of a node. If this throws, the caller must close `data`. */
export async function openNodeComponents(
  data: NodeStorage,
  options: Pick<NodeNetworkOptions, 'listen' | 'tls'> & { readonly machine: RawMachine },
  deps: NodeComponentDeps,
): Promise<NodeComponents> {
  const { log, clock, ed25519 } = deps;
  const { tls = {} } = options;
  const files = await openNodeFiles(data, options.machine, deps);
  const { context, machine, knownEpochs } = files;
  const links = await createLinks(data, knownEpochs, { ...options, tls }, deps);
  const measureDisk = async (): ReturnType<NodeStorage['measureDisk']> => {
    await machine
      .discountExpired(clock.now().wallMs)
      .catch((error: unknown) => log('warn', 'expired-uncounted', errorText(error)));
    return data.measureDisk();
  };
  const disk = new DiskUsageMonitor({ measureDisk }, clock);
  const watchdog = new DiskWatchdog(data, deps);
  let etcd: readonly string[] = [];
  let ownClient: OwnClientStatus | null = null;
  const status = (): ProcessStatus => ({
    release: RELEASE,
    ...(etcd.length === 0 ? {} : { etcd }),
    ...(ownClient === null ? {} : { ownClient }),
    ...(disk.use === null ? {} : { disk: disk.use }),
    ...(watchdog.stall === null ? {} : { diskStall: watchdog.stall }),
    ...(links.clocks.late.length === 0 ? {} : { lateClocks: links.clocks.late }),
  });
  const serveAt = (addresses: readonly string[]): void => void (etcd = addresses);
  const useClient = (client: OwnClientStatus): void => void (ownClient = client);
  try {
    const parts = { ...files, data, links, log, clock, ed25519 };
    const { host, progress } = await createHost(parts, options.machine.name, status);
    await links.checkCertificates();
    await links.start(host).catch(explainListenError(options.listen === undefined));
    await startHost(host, deps.stop);
    links.readLogTime = () => host.status().core.timeMs ?? 0;
    const address = formatAddress(links.address);
    const slow = describeMissingSodium();
    const text = `node ${data.self} listens on ${address}${slow === null ? '' : `. It ${slow}`}`;
    log('info', 'listening', text, { address });
    const { epochs } = files.loaded;
    const monitors = { disk, watchdog, progress, serveAt, useClient };
    return { data, epochs, knownEpochs, context, machine, host, links, tls, ...monitors };
  } catch (error) {
    disk.stop();
    watchdog.stop();
    await links.stop();
    throw error;
  }
}

async function createLinks(
  { path, self, genesis, keys }: NodeStorage,
  epochs: EpochHistory,
  options: Pick<NodeNetworkOptions, 'listen'> & { readonly tls: NodeTlsOptions },
  deps: NodeComponentDeps,
): Promise<NodeLinks> {
  const tlsArguments = [{ path, self, known: epochs }, options.tls, deps] as const;
  const tls = await openNodeTls(...tlsArguments);
  // Takes the address from the newest known configuration, because the node may have moved since the genesis.
  const listen = parseListenAddress(options.listen ?? epochs.addressOf(self) ?? '');
  const filesFor = servePublicFiles(genesis, epochs);
  return new NodeLinks(
    { self, clusterId: genesis.clusterId, epochs, listen, filesFor },
    {
      ...deps,
      tls,
      randomBytes: secureRandomBytes,
      random: Math.random,
      lateTls: () => openNodeTlsIfIssued(...tlsArguments),
      linkSigner: () => {
        const secretKey = linkKeyOf(self, keys, epochs);
        return (message) => deps.ed25519.sign(message, secretKey);
      },
    },
  );
}

interface HostParts extends OpenedNodeFiles, Pick<NodeComponentDeps, 'log' | 'clock' | 'ed25519'> {
  readonly data: NodeStorage;
  readonly links: Links & Partial<Pick<NodeLinks, 'onConnectionLimit'>>;
}

/** Creates everything of a node that lies behind its links. */
export async function createHost(
  parts: HostParts,
  machineName: RawMachine['name'],
  status: () => ProcessStatus,
): Promise<Pick<NodeComponents, 'host' | 'progress'>> {
  const { data, machine, clock, context, ed25519, knownEpochs, loaded } = parts;
  const { self, keys, genesis } = data;
  const progress = new NodeProgressFeed({
    applied: () => machine.applied.index,
    // Called only after the host has applied an entry.
    leader: () => host.status().core.leader,
    defer: (callback) => clock.defer(callback),
  });
  const onEmptied = (): void => progress.stateEmptied();
  const isRaft = genesis.document.protocol === 'raft';
  const kept = isRaft ? null : await NodeSnapshots.open(data, { ...parts, onEmptied });
  const processStatus = (): ProcessStatus => ({ ...status(), ...kept?.manager?.status });
  const mayRead = (peer: NodeId, epoch: Epoch): boolean => knownEpochs.isListedSince(peer, epoch);
  // L1: keys and snapshots may be newer than the log, so the role in the log's epoch gives no access to them.
  const withNewestRole = ({ id }: RequestingClient): RequestingClient => ({
    id,
    role: knownEpochs.configuration.clients.find((client) => client.id === id)?.role ?? '',
  });
  // G5: an epoch that the log lacks is saved at once, or a restart would give removed parties their access back.
  knownEpochs.watch(() => {
    if (knownEpochs.configuration.epoch > loaded.epochs.configuration.epoch) saveKnownEpochs(parts);
  });
  const metrics = new NodeMetrics();
  parts.links.onConnectionLimit = (client, detail) =>
    recordRefusal(
      metrics,
      client,
      { code: 'too-many-connections', detail },
      clock.now().monotonicMs,
    );
  const shared: Omit<SharedReplicaDeps, 'onSettled'> = {
    ...parts,
    store: loaded.store,
    epochs: loaded.epochs,
    replyModes: new ReplyModeRegistry(),
    metrics,
    publicKeys: () => publicKeysOf(data, knownEpochs),
    threadTimes: measureThreadTimes,
    linkKeys: (role, id) => knownEpochs.keysOf(role, id),
    mayRead,
    processStatus,
    answerNextKey: (requester, nonce) =>
      generateNextSigningKey(data, withNewestRole(requester), nonce, parts),
    answerSnapshot: (query, requester) =>
      kept?.manager?.backups.answer(query, withNewestRole(requester), machineName),
    onState: (entry, isForBackup) => {
      kept?.manager?.applied(entry, machine.stateDigest as Hash, isForBackup);
      progress.applied(entry.header.term);
    },
  };
  const { secretKey } = keys.present;
  const { host }: { readonly host: ReplicaHost } = await createReplicaHost({
    ...parts,
    mayRead,
    kept,
    signer: makeSigner({ self, secretKey, ...context }, { ed25519, encodeBody }),
    whileAbsent: createCatchUpResponder(data, { ...parts, processStatus }),
    makeReplica: (of, onSettled) => parts.makeReplica(of, { ...shared, onSettled }),
    whyRemoved: (epochs, settled) => whyNodeRemoved({ self, keys, epochs, settled }),
    onInstalled: () => progress.stateInstalled(),
    onSettled: () => settleEpoch(parts),
  });
  return { host, progress };
}

function saveKnownEpochs({ data, knownEpochs, log }: HostParts): void {
  data
    .saveEpochs(knownEpochs.proofsAfter(data.genesis.configuration.epoch))
    .catch((error: unknown) => log('warn', 'epochs-unsaved', errorText(error)));
}

/** G8: saves the epochs and erases the old key, once no data of the previous epoch is needed any more. */
function settleEpoch(parts: HostParts): void {
  const { data, loaded, log } = parts;
  saveKnownEpochs(parts);
  completeKeyRotation(data, loaded.epochs.current).catch((error: unknown) =>
    log('error', 'key-not-erased', `cannot erase the old node key: ${errorText(error)}`),
  );
}

/**
 * Explains a failure to listen on the address in the configuration. The node may have moved without knowing its new
 * address yet.
 */
function explainListenError(isListed: boolean): (error: unknown) => never {
  return (error) => {
    if (!isListed || !(error instanceof ListenError) || error.code !== 'address-not-available')
      throw error;
    const { code, address, message } = error;
    const text: Hint = (run) =>
      `${message}. That is this node's configured address. If the node has moved, run ${run.program} member move and copy ${EPOCHS_FILE} here again; if the address is forwarded to a local one, pass that with --listen`;
    throw new ListenError(code, address, text, error);
  };
}

/** Waits until the node takes part in the cluster. `stop` aborts the wait. @throws RemovedError */
async function startHost(host: ReplicaHost, stop: AbortSignal): Promise<void> {
  const end = (): void => void host.stop().catch(() => undefined);
  host.start();
  if (stop.aborted) end();
  stop.addEventListener('abort', end);
  await host.ready.finally(() => stop.removeEventListener('abort', end));
  if (stop.aborted) {
    await host.stop();
    const error = new Error('stopped while waiting for peers', { cause: stop.reason });
    throw Object.assign(error, { code: 'ABORT_ERR' });
  }
  if (host.removed !== null) throw new RemovedError(host.removed);
}
