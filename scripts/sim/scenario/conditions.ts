/** The conditions about nodes. `assert` checks one now, and `until` waits for it. */
import { samePosition } from '../../../src/consensus/model/position.ts';
import type { TestNode } from '../../lib/cores/node.ts';
import { readSelection } from './selection.ts';
import type { LineTokenizer } from './tokenizer.ts';
import type { ScenarioCluster } from './cluster.ts';

/** Returns null if the condition holds, and otherwise the part that does not. */
export type ScenarioCondition = (world: ScenarioCluster) => string | null;

/** A condition about one node. `not` is set if the line expects that it does not hold. */
type OfNode = (node: TestNode, world: ScenarioCluster, not: boolean) => boolean;

/** Every verb of a condition about nodes, such as `n2 n3 committed 3/1` or `all follows n1`. */
const CONDITIONS: Readonly<Record<string, (words: LineTokenizer) => OfNode>> = {
  /** `n2 leads`, or `n2 leads 2` for a term. */
  leads: (words) => {
    const term = words.atTerm ? words.term() : null;
    return ({ up, core }, world) => {
      const status = core.basicStatus();
      return up && status.role === 'leader' && (term === null || status.term === term(world));
    };
  },
  in: (words) => {
    const term = words.term();
    return ({ core }, world) => core.basicStatus().term === term(world);
  },
  /** The node has signed a request for this term. */
  wants: (words) => {
    const term = words.term();
    return ({ id, core }, world) =>
      core.status().suspicions.some(({ voter, wanted }) => voter === id && wanted === term(world));
  },
  follows: (words) => {
    const leader = words.node();
    return ({ core }) => core.status().leader === leader;
  },
  /** `n2 convicted n1`: n2 has evidence against n1. */
  convicted: (words) => {
    const whom = words.node();
    return ({ core }) => core.status().evidence.some(({ culprit }) => culprit === whom);
  },
  /** `n2 replaced n1 by n5`: in the epoch of n2, n5 votes and n1 does not. */
  replaced: (words) => {
    const gone = words.node();
    words.need('by');
    const fresh = words.node();
    return ({ configuration: { voters } }) => voters.includes(fresh) && !voters.includes(gone);
  },
  /** The entry is the accepted or prepared position of the node. */
  accepted: (words) => standing(words, 'accepted'),
  prepared: (words) => standing(words, 'prepared'),
  /** The node has committed the entry. */
  committed: (words) => {
    const name = words.word('an entry');
    return ({ applied }, { book }, not) =>
      (not || book.has(name)) && applied.includes(book.entry(name));
  },
  executed: (words) => {
    const name = words.name('a request');
    return ({ ordered }, { book }) => ordered.includes(book.request(name).digest);
  },
};

/** An entry that does not exist yet is held by no node. In a line with `not`, however, the entry must exist. */
function standing(words: LineTokenizer, phase: 'accepted' | 'prepared'): OfNode {
  const name = words.word('an entry');
  return ({ core }, { book }, not) =>
    (not || book.has(name)) && samePosition(core.status()[phase], book.position(name));
}

/**
 * Reads a condition. `not n2 n3 committed 3/1` means that it holds for neither. `sent vote from n2` means at any time.
 */
export function readCondition(words: LineTokenizer): ScenarioCondition {
  const not = words.take('not');
  if (words.take('sent')) {
    const isMeant = readSelection(words);
    return ({ history }) => {
      const sent = history.some(isMeant);
      return sent === not ? (sent ? 'it was sent' : 'it was never sent') : null;
    };
  }
  const names = words.everybody();
  const verb = words.oneOf(Object.keys(CONDITIONS), 'what is asked of them');
  const isTrue = CONDITIONS[verb]!(words);
  return (world) => {
    const ids = names === 'all' ? world.honestIds : names;
    const failing = ids.filter((id) => isTrue(world.honest(id), world, not) === not);
    return failing.length === 0 ? null : `not so: ${failing.join(' ')}`;
  };
}
