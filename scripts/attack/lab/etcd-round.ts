/**
 * W19: repeats an attack against a cluster with the etcd service, while a client reads, writes and watches through a
 * gateway.
 */
import { errorText } from '../../../src/base/text.ts';
import { GRPC_STATUS } from '../../../src/etcd/api/status.ts';
import type { WorkerProcess } from '../../lib/processes/worker.ts';
import { RealCluster } from '../../lib/cluster/real-cluster.ts';
import { RealGateway } from '../../lib/cluster/real-gateway.ts';
import type { AttackerReport, LinkKind } from '../attack.ts';
import type { AttackerRequest, AttackerSetup } from '../attacker/main.ts';
import { AttackRecorder } from '../attacker/recorder.ts';
import { LINK_FLAGS } from './cluster.ts';

const ANSWER_MS = 120_000;
const PROGRAM = 'program';

export interface GatewayAttackOptions extends Pick<AttackerSetup, 'attack' | 'seed'> {
  readonly links: LinkKind;
  readonly nodes: number;
  /** Members that the attacker controls. */
  readonly rogues: number;
  readonly seconds: number;
}

/** A busy or unreachable cluster can cause these. Any other error for a valid call is a lie that the gateway accepted. */
const TRANSIENT_CODES: readonly number[] = [
  GRPC_STATUS.UNAVAILABLE,
  GRPC_STATUS.DEADLINE_EXCEEDED,
  GRPC_STATUS.RESOURCE_EXHAUSTED,
];

function isFalseError(error: unknown): boolean {
  const code = /"code":(\d+)/u.exec(errorText(error))?.[1];
  return code !== undefined && !TRANSIENT_CODES.includes(Number(code));
}

/** `attacker` must be a new process. */
export async function attackGatewayClient(
  { links, nodes, rogues, seconds, ...setting }: GatewayAttackOptions,
  attacker: WorkerProcess<AttackerRequest>,
): Promise<AttackerReport> {
  const flags = ['--service', 'etcd', `--client=${PROGRAM}:writer`, '--client=reader:reader'];
  await using cluster = await RealCluster.make(nodes, [...flags, ...LINK_FLAGS[links]]);
  const captured = cluster.nodes.slice(0, rogues);
  await Promise.all([
    cluster.start(...cluster.nodes.slice(rogues)),
    attacker.call({ type: 'prepare', ...setting, cwd: cluster.cwd, captured }, ANSWER_MS),
  ]);
  await using gateway = await RealGateway.start(cluster, PROGRAM);
  const notes = new AttackRecorder();
  await gateway.put('a', '0');
  const events = await gateway.watch('a');
  await attacker.call({ type: 'attack' }, ANSWER_MS);
  const endMs = performance.now() + 1_000 * seconds;
  const slowest = { put: 0, get: 0, event: 0 };
  const timed = async <T>(what: keyof typeof slowest, answer: Promise<T>): Promise<T> => {
    const sinceMs = performance.now();
    const value = await answer;
    slowest[what] = Math.max(slowest[what], Math.round(performance.now() - sinceMs));
    return value;
  };
  const writeAndRead = async (count: number): Promise<void> => {
    await timed('put', gateway.put('a', String(count)));
    const read = await timed('get', gateway.get('a'));
    if (read !== String(count))
      notes.broke(`an etcd client of a gateway read ${read} after writing ${count}`);
    const { value: notified, done } = await timed('event', events.next());
    if (done === true) throw new Error('the watch of an etcd client of a gateway has ended');
    if (notified !== String(count))
      notes.broke(`an etcd client of a gateway was notified of ${notified} after writing ${count}`);
    notes.did('correct answers to an etcd client of a gateway', 2);
  };
  try {
    for (let count = 1; performance.now() < endMs; count++) await writeAndRead(count);
  } catch (error) {
    // The error must not discard the lies that clients have accepted before it.
    const text = `an etcd client of a gateway got the error ${errorText(error)}`;
    if (isFalseError(error)) notes.broke(`${text}, which is false`);
    else notes.unfinished(text);
  }
  const report = (await attacker.call({ type: 'cease' }, ANSWER_MS)) as AttackerReport;
  const seen = notes.report;
  const lies = Object.entries(report.did).map(([what, times]) => `${what}: ${times}`);
  return {
    ...seen,
    did: {},
    broke: [...report.broke, ...seen.broke],
    said: [
      `an etcd client of a gateway waited up to ${slowest.put} ms for a write, ${slowest.get} ms for a read, and ${slowest.event} ms for an event after both`,
      ...Object.entries(seen.did).map(([what, times]) => `${what}: ${times}`),
      ...lies.map((line) => `meanwhile ${line}`),
    ],
  };
}
