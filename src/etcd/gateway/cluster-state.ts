/** W19: answers queries about the cluster's state with what f+1 nodes report for one revision. */
import type { TangaroaClient } from '../../client/client.ts';
import { TangaroaError } from '../../client/errors.ts';
import { failed } from '../../client/explain.ts';
import type { Poll } from '../../client/reads/polls.ts';
import {
  decodeAnswer,
  encodeQuery,
  type Answer,
  type Question,
  type RangeQuery,
  type State,
} from '../machine/query.ts';
import { after, isBefore, revisionAt, type WriteId } from '../machine/write.ts';
import { Rejected } from '../../machine/api.ts';
import {
  endOf,
  followingIn,
  keyIn,
  presentIn,
  rangeIn,
  stateIn,
  wholeStateIn,
  writesIn,
  type Known,
} from './agreement.ts';
import { refusalIn, type AnswerOf } from './claims.ts';

const TIMEOUT_MS = 7_000;
/** How often a read starts again because its revision was compacted. */
const TRIES_MAX = 3;
/** Queries encode the limit in 32 bits. */
const LIMIT_MAX = 0xffff_ffff;

type Judge<T> = Poll<T>['judge'];
type PinnedQuery = RangeQuery & { readonly at: WriteId };

export interface ClusterStateDeps {
  readonly polls: TangaroaClient['polls'];
  /** Called when the log index in `known` advances. */
  readonly onLearned: () => void;
}

export class ClusterState {
  readonly #deps: ClusterStateDeps;
  #known: Known = { revision: 0, compacted: 0, swept: 0, index: 0 };

  constructor(deps: ClusterStateDeps) {
    this.#deps = deps;
  }

  /** The newest state that this gateway has learned of. No later answer is older. */
  get known(): Known {
    return this.#known;
  }

  learn({ revision = 0, compacted = 0, swept = 0, index = 0 }: Partial<Known>): void {
    const known = this.#known;
    this.#known = {
      revision: Math.max(known.revision, revision),
      compacted: Math.max(known.compacted, compacted),
      swept: Math.max(known.swept, swept),
      index: Math.max(known.index, index),
    };
    if (index > known.index) this.#deps.onLearned();
  }

  /**
   * `since`: the log index of an entry that the state must contain; null for everything that was committed before this
   * call.
   *
   * @throws Rejected, TangaroaError
   */
  async ask(query: Question, since: number | null): Promise<Answer> {
    switch (query.type) {
      case 'range':
        return query.at === null
          ? this.#newest(query, since)
          : { ...(await this.#at({ ...query, at: query.at }, since)), ...stateOf(this.#known) };
      case 'history':
        return this.#history(query);
      case 'writes': {
        const found = await this.poll(query, since, (...said) => writesIn(query.ids, ...said));
        return found === null ? this.#ordered(query) : { ...found, ...stateOf(this.#known) };
      }
      case 'state': {
        const found = await this.poll(query, since, this.#notOlder(wholeStateIn));
        return found === null ? this.#ordered(query) : { type: 'state', ...stateOf(found) };
      }
      default:
        return (await this.poll(query, since, this.#notOlder(presentIn))) ?? this.#ordered(query);
    }
  }

  /** Rejects states that are older than the known one, so that reads are monotonic. */
  #notOlder<T extends State>(judge: Judge<T>): Judge<T> {
    const { revision } = this.#known;
    return (said, faults) => {
      const found = judge(said, faults);
      return found !== null && found.revision >= revision ? found : null;
    };
  }

  /**
   * Returns what the answers of all voters prove, or null if they do not agree in time.
   *
   * @throws Rejected if f+1 nodes refuse the query
   */
  async poll<T>(
    query: Question,
    since: number | null,
    judge: Judge<T>,
    isPatient: boolean = false,
  ): Promise<T | null> {
    const isNamed = query.type === 'range' && query.at !== null;
    const isKnown = !isNamed || revisionAt(query.at) <= this.#known.revision;
    const found = await this.#deps.polls.ask({
      query: encodeQuery(query),
      since,
      isPatient,
      judge: (said, faults) => {
        // Nodes that are behind also refuse revisions that the cluster has reached.
        const refusal = refusalIn(said, faults, isKnown ? 'future-revision' : null);
        const state = stateIn(said, faults);
        if (refusal !== null) return { refusal, state, found: null };
        const isNew = since !== null || state !== null;
        const proven = isNew ? judge(said, faults) : null;
        return proven && { refusal, state, found: proven };
      },
    });
    if (found === null) return null;
    const { refusal, state } = found;
    if (state !== null) this.learn(state);
    if (refusal?.type === 'rejected' || refusal?.code === 'forbidden')
      throw new Rejected(refusal.code);
    return found.found;
  }

  /** Reads a range at a revision that the program did not name. */
  async #newest(query: RangeQuery, since: number | null): Promise<Answer> {
    for (let tries = 1; tries <= TRIES_MAX; tries++) {
      // A range read is expensive, and is wasted if the nodes are at different revisions. So a small query first
      // chooses the revision.
      const found = query.keys.isRange
        ? await this.poll({ type: 'state' }, since, this.#notOlder(stateIn))
        : await this.poll(query, since, this.#notOlder(keyOrStateIn));
      if (found === null) break;
      if ('type' in found) return found;
      const { revision } = found;
      try {
        const answer = await this.#at({ ...query, at: after(revision) }, this.#known.index);
        return { ...answer, revision };
      } catch (error) {
        // The client did not choose this revision, so its compaction causes a retry and not an error.
        if (!isCompacted(error)) throw error;
      }
    }
    return this.#ordered(query);
  }

  async #at(query: PinnedQuery, since: number | null): Promise<AnswerOf<'range'>> {
    // The cluster may have reached a revision that this gateway does not know.
    const from = revisionAt(query.at) > this.#known.revision ? null : since;
    const found = await this.poll(query, from, (...said) => rangeIn(query, ...said));
    if (found === 'apart') return this.#counted(query);
    return found ?? ((await this.#ordered(query)) as AnswerOf<'range'>);
  }

  /**
   * The nodes counted up to different keys, so their counts cannot be compared. This asks them to list the keys
   * instead.
   */
  async #counted(query: PinnedQuery): Promise<AnswerOf<'range'>> {
    const { index } = this.#known;
    if (query.limit > 0) return this.#at({ ...query, isCounting: false }, index);
    const all = { limit: LIMIT_MAX, withValues: false, isCounting: false };
    return { ...(await this.#at({ ...query, ...all }, index)), writes: [] };
  }

  /** Reads the history, starting at a write that the cluster has already made. */
  async #history(query: Question & { readonly type: 'history' }): Promise<Answer> {
    const judge: Judge<AnswerOf<'history'>> = (...said) => {
      const history = followingIn(...said)?.history ?? null;
      return history !== null && isBefore(query.from, endOf(history)) ? history : null;
    };
    try {
      const found = await this.poll(query, this.#known.index, judge);
      if (found === null) return await this.#ordered(query);
      this.learn({ revision: found.revision });
      const { revision } = this.#known;
      // W12: the agreed prefix may end early. The answer must say so, or watches would not get the rest until the next
      // write.
      return found.revision < revision ? { ...found, revision, next: endOf(found) } : found;
    } catch (error) {
      // Refreshes the compacted revision, because the server will ask for it next.
      if (isCompacted(error)) await this.ask({ type: 'state' }, null);
      throw error;
    }
  }

  /** Sends a query through the log, because the nodes did not agree in time. @throws TangaroaError, Rejected */
  async #ordered(query: Question): Promise<Answer> {
    try {
      const options = { timeoutMs: TIMEOUT_MS };
      const { index, result } = await this.#deps.polls.ordered(encodeQuery(query), options);
      const decoded = decodeAnswer(result);
      if (!decoded.ok) throw failed('incompatible', `no answer of the service: ${decoded.reason}`);
      this.learn({ ...stateOf(decoded.value), index: Number(index) });
      return decoded.value;
    } catch (error) {
      if (error instanceof TangaroaError && error.rejection !== null)
        throw new Rejected(error.rejection.code, error.rejection.text);
      throw error;
    }
  }
}

function stateOf({ revision, compacted, swept }: State): State {
  return { revision, compacted, swept };
}

/** Nodes may never agree on a key that changes constantly, but they do agree on a revision at which to read it. */
const keyOrStateIn: Judge<Answer | Known> = (said, faults) =>
  keyIn(said, faults) ?? stateIn(said, faults);

function isCompacted(error: unknown): boolean {
  return error instanceof Rejected && error.code === 'compacted';
}
