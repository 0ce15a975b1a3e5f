/** The progress that a node reports to the program that runs it: how far it has applied the log, and who leads. */
import type { NodeId } from '../consensus/model/ids.ts';

export interface Progress {
  /** The index of the last entry that this node has applied. Later reads return this state or a newer one. */
  readonly applied: number;
  readonly term: number;
  /** The leader of this term; null if this node does not know it. */
  readonly leader: NodeId | null;
  /**
   * How often the node has replaced its state by one from its peers, because its own was far behind or wrong. If it was
   * wrong, earlier reads may have been wrong, too.
   */
  readonly statesInstalled: number;
}

export interface NodeProgressFeedDeps {
  readonly applied: () => number;
  readonly leader: () => NodeId | null;
  /** Runs a callback after the messages that have already arrived are handled (see `Clock`). */
  readonly defer: (callback: () => void) => void;
}

export class NodeProgressFeed {
  readonly #deps: NodeProgressFeedDeps;
  readonly #listeners = new Set<(progress: Progress) => void>();
  readonly #onEmptied = new Set<() => void>();
  #now: Omit<Progress, 'applied'> = { term: 0, leader: null, statesInstalled: 0 };
  #isScheduled = false;

  constructor(deps: NodeProgressFeedDeps) {
    this.#deps = deps;
  }

  get now(): Progress {
    return { ...this.#now, applied: this.#deps.applied() };
  }

  /**
   * Called after an entry of `term` was applied. Each term begins with an entry, so every change of leader causes a
   * call.
   */
  applied(term: number): void {
    const isNew = term !== this.#now.term || this.#now.leader === null;
    const leader = isNew ? this.#deps.leader() : this.#now.leader;
    this.#change({ term, leader });
  }

  /**
   * K6: called when the old state is deleted, and the new one cannot be read yet. Listeners are notified synchronously.
   */
  stateEmptied(): void {
    for (const listener of this.#onEmptied) listener();
  }

  /** Calls `listener` from `stateEmptied`, until the returned function is called. */
  watchEmptying(listener: () => void): () => void {
    this.#onEmptied.add(listener);
    return () => this.#onEmptied.delete(listener);
  }

  stateInstalled(): void {
    const statesInstalled = this.#now.statesInstalled + 1;
    this.#change({ statesInstalled });
  }

  /** Listeners are called once per turn of the event loop, however many entries were applied in it. */
  #change(change: Partial<Progress>): void {
    this.#now = { ...this.#now, ...change };
    if (this.#isScheduled || this.#listeners.size === 0) return;
    this.#isScheduled = true;
    this.#deps.defer(() => {
      this.#isScheduled = false;
      const { now } = this;
      for (const listener of this.#listeners) listener(now);
    });
  }

  /** Calls `listener` after each change, until the returned function is called. */
  watch(listener: (progress: Progress) => void): () => void {
    // Makes a new function for each call, because a program may add the same listener twice.
    const own = (progress: Progress): void => listener(progress);
    this.#listeners.add(own);
    return () => this.#listeners.delete(own);
  }
}
