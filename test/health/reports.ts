/** Makes reports like those of nodes, for a cluster that the test describes. */
import {
  DEFAULT_PARAMETERS,
  GENESIS_DEFAULTS,
  type Configuration,
} from '../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import type { ClusterView } from '../../src/health/cluster-view.ts';
import { faultModelOf, type ProtocolName } from '../../src/wire/protocol.ts';
import { parseStatusReport } from '../../src/wire/report.ts';

export const NODES = ['node1', 'node2', 'node3', 'node4'] as NodeId[];

export const CONFIGURATION: Configuration = {
  ...GENESIS_DEFAULTS,
  voters: NODES,
  members: NODES.map((id, at) => ({
    id,
    publicKey: new Uint8Array(32).fill(at + 1),
    address: `127.0.0.1:${7_101 + at}`,
    nextKey: null,
  })),
  clients: (['reader', 'writer', 'admin'] as const).map((role, at) => ({
    id: String(at).repeat(64) as ClientId,
    name: role,
    publicKey: new Uint8Array(32).fill(100 + at),
    role,
    listed: 0 as Epoch,
  })),
  parameters: DEFAULT_PARAMETERS,
};

export const CONTRADICTION = {
  id: '7f3a'.padEnd(64, '0'),
  epoch: 0,
  term: 7,
  kind: 'append-entries',
  index: 412,
};

export interface ReportOverrides {
  readonly role?: string;
  readonly epoch?: number;
  readonly term?: number;
  readonly leader?: string | null;
  readonly accepted?: number;
  readonly prepared?: number;
  readonly committed?: number;
  readonly pending?: number;
  readonly evidence?: readonly object[];
  readonly timeMs?: number;
  readonly knownCommitted?: number;
  readonly dead?: readonly string[];
  readonly progress?: readonly object[];
  /** Peers without a link, with the duration and the reason. */
  readonly missing?: Readonly<Record<string, { readonly forMs: number; readonly reason?: string }>>;
  readonly rest?: Readonly<Record<string, unknown>>;
}

export function reportOf(
  node: string,
  said: ReportOverrides = {},
): Readonly<Record<string, unknown>> {
  const { committed = 811, accepted = committed, prepared = committed, missing = {} } = said;
  const leader = said.leader === undefined ? 'node1' : said.leader;
  return {
    state: 'running',
    core: {
      id: node,
      role: said.role ?? (leader === node ? 'leader' : 'follower'),
      epoch: said.epoch ?? 0,
      term: said.term ?? 5,
      leader,
      accepted: { index: accepted, hash: '' },
      prepared: { index: prepared, hash: '' },
      committed: { index: committed, hash: '' },
      pending: said.pending ?? 0,
      evidence: said.evidence ?? [],
      suspicions: [],
      backoff: 0,
      progress: said.progress ?? [],
      dead: said.dead ?? [],
      knownCommitted: said.knownCommitted,
      timeMs: said.timeMs,
    },
    applied: { index: committed, hash: '' },
    stateDigest: 'ab'.repeat(32),
    links: NODES.filter((peer) => peer !== node).map((peer) => ({
      peer,
      connected: missing[peer] === undefined,
      lastHeardAgoMs: missing[peer]?.forMs ?? 20,
      ...(missing[peer] === undefined ? {} : { missing: missing[peer] }),
    })),
    ...said.rest,
  };
}

/** `said` is null for a node that does not answer. `unanswered` has the errors of links to other nodes. */
export function viewOf(
  said: Readonly<Record<string, ReportOverrides | null>>,
  unanswered: Readonly<Record<string, string>> = {},
  protocol: ProtocolName = 'tangaroa',
): ClusterView {
  const reports = Object.entries(said).flatMap(([node, each]) =>
    each === null ? [] : [[node as NodeId, parseStatusReport(reportOf(node, each))] as const],
  );
  const silent = Object.entries(unanswered).map(
    ([node, reason]) => [node as NodeId, { message: 'no answer', missing: [{ reason }] }] as const,
  );
  return {
    configuration: CONFIGURATION,
    faults: faultModelOf(protocol),
    keySince: () => 0 as Epoch,
    replacementOf: () => null,
    reports: new Map(reports),
    unanswered: new Map(silent),
  };
}
