/** C7, C10, R2: tests how long a node remembers the reply modes of processes, and what each mode means. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { ReplyModeRegistry } from '../../../src/replica/clients/reply-mode-registry.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { SOLE_CONNECTION } from '../../../src/replica/ports.ts';
import { alice } from '../harness.ts';

const from = { client: alice.id, connection: SOLE_CONNECTION };
const requestIn = (session: string) =>
  ({ statement: { client: alice.id, session } }) as ClientRequest;

test('a process that repeats its reply mode is not forgotten in favour of ended ones', () => {
  const kinds = new ReplyModeRegistry();
  for (let i = 0; i < 2 * limits.sessionsPerConnectionMax; i++) {
    kinds.set(from, 'lives on', 'receipt');
    kinds.set(from, `ended ${i}`, 'early');
  }
  expect(kinds.of(requestIn('lives on'), [])).toBe('receipt');
  expect(kinds.of(requestIn('ended 0'), [])).toBe('usual');
});

test.each([
  ['early-shared', 'early', 'shared'],
  ['early-spared', 'early', 'spared'],
  ['shared', 'shared', 'shared'],
  ['early', 'early', 'early'],
] as const)(
  'C10: in the reply mode "%s", an entry with few requests gets %s replies, and one with many gets %s ones',
  (wish, few, many) => {
    const kinds = new ReplyModeRegistry();
    kinds.set(from, 'a', wish);
    const request = requestIn('a');
    const entryOf = (length: number) => Array.from({ length }, () => request);
    expect(kinds.of(request, entryOf(limits.crowdedRequests - 1))).toBe(few);
    expect(kinds.of(request, entryOf(limits.crowdedRequests))).toBe(many);
  },
);
