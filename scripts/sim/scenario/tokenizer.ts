/** Reads the words of one line. Errors name the file, the line and the expected word. */
import type { NodeId, Term } from '../../../src/consensus/model/ids.ts';
import type { ScenarioCluster } from './cluster.ts';

/** An error in a script, found when it is read or run. */
export class ScriptError extends Error {
  override readonly name = 'ScriptError';
}

/** An action that is impossible for a traitor at present. A `try` ignores it. */
export class ImpossibleActionError extends Error {
  override readonly name = 'ImpossibleActionError';
}

/** Nodes by name, or all. In conditions, `all` means all honest nodes, and otherwise all other nodes. */
export type NodeSelection = 'all' | readonly NodeId[];

/** A term, as a number, or relative to the nodes' term when the line runs. */
export type TermExpression = (world: ScenarioCluster) => Term;

const NODE = /^n[1-9][0-9]?$/u;
const NUMBER = /^[0-9]+$/u;
const NAME = /^[A-Za-z][A-Za-z0-9]*$/u;

export class LineTokenizer {
  readonly #words: readonly string[];
  readonly #where: string;
  readonly #size: number;
  #at = 0;

  /** `where` is file and line; `size` the number of nodes, 0 before `nodes`. */
  constructor(text: string, where: string, size: number) {
    this.#words = text.split(/\s+/u).filter((word) => word !== '');
    this.#where = where;
    this.#size = size;
  }

  get next(): string | undefined {
    return this.#words[this.#at];
  }

  /** An error that the next word is not the expected one. */
  expected(what: string): ScriptError {
    const found = this.next === undefined ? 'the end of the line' : `“${this.next}”`;
    return new ScriptError(`${this.#where}: expected ${what}, found ${found}`);
  }

  word(what: string): string {
    const word = this.next;
    if (word === undefined) throw this.expected(what);
    this.#at++;
    return word;
  }

  /** Reads the word if it is the next one. */
  take(word: string): boolean {
    if (this.next !== word) return false;
    this.#at++;
    return true;
  }

  need(word: string): void {
    if (!this.take(word)) throw this.expected(`“${word}”`);
  }

  oneOf<T extends string>(words: readonly T[], what: string): T {
    const word = words.find((one) => one === this.next);
    if (word === undefined) throw this.expected(`${what} (${words.join(', ')})`);
    this.#at++;
    return word;
  }

  number(what: string): number {
    if (this.next === undefined || !NUMBER.test(this.next)) throw this.expected(what);
    return Number(this.word(what));
  }

  /** Reads a new name for something that the script creates. */
  name(what: string): string {
    if (this.next === undefined || !NAME.test(this.next) || NODE.test(this.next))
      throw this.expected(what);
    return this.word(what);
  }

  get atNode(): boolean {
    return this.next !== undefined && NODE.test(this.next);
  }

  node(): NodeId {
    if (!this.atNode) throw this.expected('a node (n1, n2 …)');
    if (Number(this.next?.slice(1)) > this.#size)
      throw this.expected(`one of ${this.#size} nodes, which “nodes” says first`);
    return this.word('a node') as NodeId;
  }

  nodes(): readonly NodeId[] {
    const nodes = [this.node()];
    while (this.atNode) nodes.push(this.node());
    return nodes;
  }

  /** `all`, or nodes. */
  everybody(): NodeSelection {
    return this.take('all') ? 'all' : this.nodes();
  }

  /** Reads `to …` at the end of a line; all nodes without it. */
  to(): NodeSelection {
    return this.take('to') ? this.everybody() : 'all';
  }

  get atTerm(): boolean {
    return this.next !== undefined && /^(?:[0-9]+|now|now\+[0-9]+)$/u.test(this.next);
  }

  /** `2`, `now`, `now+1`. */
  term(): TermExpression {
    if (!this.atTerm) throw this.expected('a term (a number, now, now+1)');
    const word = this.word('a term');
    if (!word.startsWith('now')) return () => Number(word) as Term;
    const above = word === 'now' ? 0 : Number(word.slice('now+'.length));
    return (world) => (world.highestTerm + above) as Term;
  }

  end(): void {
    if (this.next !== undefined) throw this.expected('the end of the line');
  }
}
