/** Configurations and nodes' answers, as `status` and similar commands get them. */
import { TangaroaError } from '../../src/client/errors.ts';
import type { NodeReport } from '../../src/client/status.ts';
import {
  DEFAULT_PARAMETERS,
  GENESIS_DEFAULTS,
  type Configuration,
  type Member,
} from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';

/** A configuration of voters with these ids, each with its own key and address. */
export function configurationWithVoters(
  ids: readonly string[],
  addressOf = (at: number): string => `h:${at}`,
): Configuration {
  const members = ids.map((id, at): Member => ({
    id: id as NodeId,
    publicKey: new Uint8Array(32).fill(at + 1),
    address: addressOf(at),
    nextKey: null,
  }));
  const voters = members.map(({ id }) => id);
  return { ...GENESIS_DEFAULTS, voters, members, clients: [], parameters: DEFAULT_PARAMETERS };
}

export const IDS = ['n1', 'n2', 'n3', 'n4'] as NodeId[];

export interface NodeReportOverrides {
  readonly applied?: number;
  readonly digest?: string;
  readonly term?: number;
  readonly leader?: string | null;
  readonly suspicions?: readonly unknown[];
  readonly evidence?: readonly unknown[];
  readonly clockMs?: unknown;
  readonly certificateEndMs?: unknown;
  readonly ownClient?: unknown;
  readonly release?: string | undefined;
  readonly upgrade?: unknown;
  readonly dead?: readonly string[];
  readonly disk?: unknown;
  readonly fetching?: unknown;
  /** The peers from which the node receives nothing; by default n4. */
  readonly deafTo?: readonly string[];
}

/** The answer of a node that follows n1, except for the given fields. */
export function report(node: string, said: NodeReportOverrides = {}): NodeReport {
  const applied = said.applied ?? 10;
  const position = { index: applied, hash: '' };
  const { deafTo = ['n4'] } = said;
  return {
    node: node as NodeId,
    ok: true,
    status: {
      node: node as NodeId,
      appliedIndex: BigInt(applied),
      report: {
        core: {
          role: node === 'n1' ? 'leader' : 'follower',
          epoch: 0,
          term: said.term ?? 3,
          leader: said.leader === undefined ? 'n1' : said.leader,
          accepted: position,
          prepared: position,
          committed: position,
          evidence: said.evidence ?? [],
          suspicions: said.suspicions ?? [],
          dead: said.dead ?? [],
        },
        applied: position,
        clockMs: said.clockMs,
        certificateEndMs: said.certificateEndMs,
        ownClient: said.ownClient,
        release: said.release,
        upgrade: said.upgrade,
        disk: said.disk,
        snapshots: { logFrom: 1, stable: null, fetching: said.fetching ?? null },
        stateDigest: said.digest ?? 'abcdef0123456789',
        links: IDS.filter((id) => id !== node).map((peer) => ({
          peer,
          connected: !deafTo.includes(peer),
          lastHeardAgoMs: deafTo.includes(peer) ? 12_000 : 40,
        })),
      },
    },
  };
}

export function unansweredReport(node: string): NodeReport {
  const detail = { outcome: 'not-applied', retryable: true } as const;
  const error = new TangaroaError('unreachable', 'connection refused', detail);
  return { node: node as NodeId, ok: false, error };
}
