/** Mutants of rules that neither seeds nor scenarios reach, because the simulator has no TLS. A test detects each. */
import type { Mutant } from './mutant.ts';

const BOUND_LINKS = 'test/client/reads/bound-links.test.ts';

export const TEST_MUTANTS: readonly Mutant[] = [
  {
    name: 'plain-link-vouches',
    rule: 'L7',
    why: 'on a link without a signed TLS channel, the network can insert frames',
    edits: [['boundKey: channel === null ? null : key', 'boundKey: key']],
    test: BOUND_LINKS,
  },
  {
    name: 'replaced-key-vouches',
    rule: 'L7',
    why: 'a channel that a replaced key has signed may belong to a thief',
    edits: [['(boundKey !== null && equalBytes(boundKey, key))', 'boundKey !== null']],
    test: BOUND_LINKS,
  },
  {
    name: 'link-vouches-for-any-answer',
    rule: 'L7',
    why: 'a client verifies every answer that is not to a poll',
    edits: [['receiver.isPoll === true ? link.boundKey : null', 'link.boundKey']],
    test: BOUND_LINKS,
  },
  {
    name: 'link-vouches-for-receipts',
    rule: 'L7',
    why: 'others rely on the signatures in a receipt',
    edits: [
      ['boundKey: PublicKey | null = null,): boolean {', 'boundKey = link.boundKey): boolean {'],
    ],
    test: BOUND_LINKS,
  },
  {
    name: 'link-vouches-for-any-read',
    rule: 'L7',
    why: 'a node verifies every read that is not a poll',
    edits: [
      ['isPoll(query) ? links.boundKeyOf?.(read.from) : null', 'links.boundKeyOf?.(read.from)'],
    ],
    test: 'test/replica/clients/polls.test.ts',
  },
];
