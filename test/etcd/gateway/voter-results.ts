/** The answers that a gateway gets: true ones from real nodes, and nearly true ones from a faulty node. */
import { ByteWriter } from '../../../src/base/writer.ts';
import type { VoterQueryResult } from '../../../src/client/reads/polls.ts';
import {
  decodeEtcdAnswer,
  etcdAnswerWriter,
  type EtcdAnswer,
  type EtcdDataQuery,
} from '../../../src/etcd/machine/query.ts';
import type { EtcdMachineFixture } from '../../../scripts/lib/fixtures/etcd-machine.ts';

export function voterResultOf(applied: number, answer: EtcdAnswer): VoterQueryResult {
  return {
    applied,
    result: { type: 'answer', bytes: ByteWriter.toBytes(etcdAnswerWriter(answer)) },
  };
}

export async function queryVoter(
  node: EtcdMachineFixture,
  query: EtcdDataQuery,
): Promise<VoterQueryResult> {
  const found = await node.askRaw(query);
  const applied = node.index;
  return typeof found === 'string'
    ? { applied, result: { type: 'rejected', code: found.split(' ')[0] ?? '', text: '' } }
    : { applied, result: { type: 'answer', bytes: found } };
}

/** How a faulty node answers: nearly the truth, or what another node answers. */
export interface AnswerDistortion {
  /** The node whose answer is changed. */
  readonly of: number;
  readonly applied: number;
  readonly revision: number;
  readonly hidden: number;
}

export function distortAnswer(
  truth: readonly VoterQueryResult[],
  { of, hidden, ...more }: AnswerDistortion,
): VoterQueryResult {
  const { applied, result } = truth[of]!;
  const answer = result.type === 'answer' ? decodeEtcdAnswer(result.bytes) : null;
  if (answer?.ok !== true) return { applied: applied + more.applied, result };
  const { value } = answer;
  const revision = Math.max(1, value.revision + more.revision);
  const writes = 'writes' in value ? { writes: value.writes.slice(hidden) } : {};
  return voterResultOf(applied + more.applied, { ...value, revision, ...writes } as EtcdAnswer);
}
