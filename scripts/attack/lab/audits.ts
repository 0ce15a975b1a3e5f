/** Has the load process compare the records and logs of the honest nodes with what its clients did. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { RealCluster } from '../../lib/cluster/real-cluster.ts';
import type { LabAttack } from '../attack.ts';
import type { DataAuditResult } from '../load/audit.ts';
import type { LogAuditResult } from '../load/log-audit.ts';
import type { LoadWorkerRequest } from '../load/main.ts';
import {
  STOLEN_CLIENT,
  STOLEN_PREFIX,
  STOLEN_READER_CLIENT,
  victimOf,
  type HonestNodeReport,
} from './cluster.ts';

export interface RoundAudits {
  readonly audits: readonly DataAuditResult[];
  /** Honest nodes that answered, but whose records could not be read, each with the reason. */
  readonly unaudited: readonly string[];
  readonly logAudits: readonly LogAuditResult[];
  /** Honest nodes whose logs could not be read, each with the reason. */
  readonly unreadLogs: readonly string[];
}

export interface AuditedRound {
  readonly attack: LabAttack;
  readonly honest: readonly HonestNodeReport[];
  /** The last entry that may hold requests of the lab's administrator. */
  readonly setUpTo: number;
}

/** An audit reads every record, or every entry. */
const AUDIT_MS = 600_000;

/** Stops all nodes, because a running one locks its log. */
export async function auditHonestNodes(
  { attack, honest, setUpTo }: AuditedRound,
  cluster: RealCluster,
  load: { call(request: LoadWorkerRequest, timeoutMs: number): Promise<unknown> },
): Promise<RoundAudits> {
  const audit = async <T>(requests: readonly Extract<LoadWorkerRequest, { node: string }>[]) => {
    const [results, failures]: [T[], string[]] = [[], []];
    for (const request of requests) {
      const result = await load.call(request, AUDIT_MS);
      if (typeof result === 'string') failures.push(`${request.node}: ${result}`);
      else results.push(result as T);
    }
    return [results, failures] as const;
  };
  const isOutsider = attack.by === 'outsider';
  const stolenPrefix = isOutsider ? STOLEN_PREFIX : null;
  const damaged = 'damagesState' in attack ? victimOf(cluster.nodes) : null;
  const highest = Math.max(...honest.map(({ view }) => view?.applied ?? 0));
  // A state digest says what a node applied, not what it holds.
  const [audits, unaudited] = await audit<DataAuditResult>(
    honest.flatMap(({ node, view }) =>
      view === null || node === damaged
        ? []
        : { type: 'audit', node, stolenPrefix, isBehind: view.applied < highest },
    ),
  );
  const { reports } = await cluster.status();
  await cluster.end('SIGTERM');
  const stolen = isOutsider ? [STOLEN_CLIENT, STOLEN_READER_CLIENT] : [];
  const [logAudits, unreadLogs] = await audit<LogAuditResult>(
    honest.map(({ node }) => {
      const applied = (reports.get(node as NodeId)?.applied ?? null) as Position | null;
      return { type: 'audit-log', node, stolen, after: setUpTo, applied };
    }),
  );
  return { audits, unaudited, logAudits, unreadLogs };
}
