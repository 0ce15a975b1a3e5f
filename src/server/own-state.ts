/** Lets a program read the state of the node that it embeds. The answer is unsigned, and involves no other node. */
import { answerOf, readResult, wordOf } from '../client/answers.ts';
import type { Answer } from '../client/api.ts';
import { failed } from '../client/explain.ts';
import { toBytes } from '../client/commands.ts';
import type { Bytes } from '../machine/api.ts';
import { encodeFramed } from '../machine/frame.ts';
import type { Answer as MachineAnswer } from '../machine/machine.ts';
import type { NodeParts } from './node-parts.ts';

/** @throws TangaroaError `unreachable` while the node replaces its state (K6) */
export async function askOwnState(
  { machine, host, data: { self } }: Pick<NodeParts, 'machine' | 'host' | 'data'>,
  framed: Uint8Array,
): Promise<MachineAnswer> {
  if (host.isCatchingUp)
    throw failed('unreachable', `${self} gets its state from its peers`, { retryable: true });
  return machine.query(framed, { id: self, role: 'reader' });
}

export async function readOwnState(parts: NodeParts, query: Bytes): Promise<Answer> {
  const framed = encodeFramed('query', toBytes(query));
  const { applied, result } = await askOwnState(parts, framed);
  const provenance = wordOf(parts.data.self, applied);
  const asked = { bytes: framed, client: { name: parts.data.self, role: 'reader' } } as const;
  return answerOf('query', { result: readResult(result), provenance }, asked);
}
