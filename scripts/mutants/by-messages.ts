/** Mutants that generated messages detect (`scripts/fuzz/messages`), without a scripted case. */
import type { Mutant, SourceEdit } from './mutant.ts';

const test = 'test/fuzz/messages.test.ts';

/** Lets an answer to a fetch pass unchecked if this condition holds. */
function skipsAnswers(condition: string): SourceEdit {
  const line = 'const { epoch, index } = first.header;';
  return [
    line,
    `${line} if (body.leader === null && body.commit === null && ${condition}) return null;`,
  ];
}

/** M6 drops the committed entries of an answer before any check, which is a second defence against the same answers. */
const KEEPS_COMMITTED_ENTRIES: SourceEdit = [
  'if (first === undefined || entries.length === body.entries.length) return message;',
  'if (first === undefined || entries.length === body.entries.length || first.header.index <= committed.index) return message;',
];

export const MESSAGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'index-0-unchecked',
    rule: 'M1',
    why: 'a core uses the vote bundle of an entry, even if it cannot store the entry',
    edits: [skipsAnswers('end.header.index === 0'), KEEPS_COMMITTED_ENTRIES],
    test,
    title: 'in any setting',
  },
  {
    name: 'epoch-start-proves-ancestors',
    rule: 'B3',
    why: "after a restore, the start of the epoch follows another cluster's entries",
    edits: [skipsAnswers('end.hash === keyring.epochStart.position.hash'), KEEPS_COMMITTED_ENTRIES],
    test,
    title: 'in a restored cluster',
  },
  {
    name: 'silence-of-any-name',
    rule: 'D5',
    why: 'a voter could fill the memory of all nodes with reports about invented ones',
    edits: [['if (!voters.includes(signed.statement.node)) return false;', '']],
    test,
    title: 'with a flood',
  },
  {
    name: 'forwards-of-any-client',
    rule: 'D5',
    why: "a peer could fill the leader's memory with counters for invented clients",
    edits: [['if (!isClient(statement.client)) return false;', '']],
    test,
    title: 'with a flood',
  },
];
