/** Creates the host of a node, real or simulated, and the components that outlive its replicas. */
import { Host } from '../replica/host.ts';
import type { HostDeps } from '../replica/host.ts';
import type { Snapshots } from '../replica/snapshots/snapshots.ts';
import { CatchUp } from './catch-up.ts';
import type { HostPartDeps } from './host-parts.ts';
import { MissingEntries } from './missing-entries.ts';
import { RemovalWatch } from './removal-watch.ts';
import type { NodeSnapshots } from './snapshots.ts';

export interface MakeHostDeps extends HostPartDeps {
  /** The snapshots of the node; null in plain Raft. */
  readonly kept: NodeSnapshots | null;
}

export async function makeHost(
  deps: MakeHostDeps,
): Promise<{ readonly host: Host; readonly snapshots: Snapshots | null }> {
  const { data, loaded, machine, links, newest, kept, snapshotLinks = links } = deps;
  const { clock, log, context, ed25519, signer, onInstalled } = deps;
  const hostDeps = { links: snapshotLinks, newest, host: () => host, catchUp: () => catchUp };
  const snapshots = (await kept?.forHost(loaded, hostDeps)) ?? null;
  const whyRemoved: HostDeps['whyRemoved'] = (settled) => deps.whyRemoved(newest, settled);
  const isRaft = data.genesis.document.protocol === 'raft';
  const entries = isRaft
    ? null
    : new MissingEntries({ store: loaded.store, newest, links, signer, context, clock, log });
  const states = kept && snapshots && { kept, snapshots };
  const catchUp = new CatchUp({
    data,
    loaded,
    machine,
    newest,
    entries,
    states,
    clock,
    log,
    onInstalled,
  });
  const host: Host = new Host({
    machine,
    links,
    log,
    makeReplica: deps.makeReplica,
    mayRead: deps.mayRead,
    whileAbsent: deps.whileAbsent,
    onSettled: deps.onSettled,
    epochs: loaded.epochs,
    catchUp,
    whyRemoved,
    ...(snapshots && {
      snapshots,
      removal: new RemovalWatch({
        newest,
        links,
        signer,
        context,
        ed25519,
        clock,
        snapshots,
        whyRemoved,
      }),
    }),
  });
  return { host, snapshots };
}
