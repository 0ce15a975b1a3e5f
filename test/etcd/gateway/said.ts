/** The answers that a gateway gets: true ones from real nodes, and nearly true ones from a faulty node. */
import { Writer } from '../../../src/base/writer.ts';
import type { Said } from '../../../src/client/reads/polls.ts';
import {
  decodeAnswer,
  writtenAnswer,
  type Answer,
  type Question,
} from '../../../src/etcd/machine/query.ts';
import type { Etcd } from '../machine/support.ts';

export function saying(applied: number, answer: Answer): Said {
  return { applied, result: { type: 'answer', bytes: Writer.written(writtenAnswer(answer)) } };
}

export async function ask(node: Etcd, query: Question): Promise<Said> {
  const found = await node.askRaw(query);
  const applied = node.index;
  return typeof found === 'string'
    ? { applied, result: { type: 'rejected', code: found.split(' ')[0] ?? '', text: '' } }
    : { applied, result: { type: 'answer', bytes: found } };
}

/** How a faulty node answers: nearly the truth, or what another node answers. */
export interface Lie {
  /** The node whose answer is changed. */
  readonly of: number;
  readonly applied: number;
  readonly revision: number;
  readonly hidden: number;
}

export function lieAbout(truth: readonly Said[], { of, hidden, ...more }: Lie): Said {
  const { applied, result } = truth[of]!;
  const answer = result.type === 'answer' ? decodeAnswer(result.bytes) : null;
  if (answer?.ok !== true) return { applied: applied + more.applied, result };
  const { value } = answer;
  const revision = Math.max(1, value.revision + more.revision);
  const writes = 'writes' in value ? { writes: value.writes.slice(hidden) } : {};
  return saying(applied + more.applied, { ...value, revision, ...writes } as Answer);
}
