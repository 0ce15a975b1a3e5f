/** What nodes say to a gateway: real nodes the truth, and a liar nearly the truth. */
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

/** What a liar says: nearly the truth, or what another node says. */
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
