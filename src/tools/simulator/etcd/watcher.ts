/**
 * An etcd client that lists keys, and then watches them from that revision. When its stream ends, it resumes at any
 * server.
 */
import type { Sent } from '../../../etcd/api/messages/types.ts';
import { Hearing } from '../checkers/etcd-watches.ts';
import { ask, revisionOf, succeeds, type ProgramDeps } from './ask.ts';
import type { Endpoint, Response, Stream } from './endpoint.ts';
import { boundsOf, eventOf } from './messages.ts';
import { ALL, RETRY_MS } from './program.ts';

/** The longest time that the client sometimes takes to consume a response. */
const SLOW_MS = 1_000;
/** The longest time between two requests for progress. */
const PROGRESS_MS = 1_000;

export class Watcher {
  readonly name: string;
  readonly #deps: ProgramDeps;
  #hearing: Hearing | null = null;

  constructor(name: string, deps: ProgramDeps) {
    this.name = name;
    this.#deps = deps;
  }

  /** The revision up to which the client has received all events. */
  get heard(): number {
    return (this.#hearing?.next ?? 1) - 1;
  }

  async run(): Promise<never> {
    const { servers, sleep, random } = this.#deps;
    for (;;) {
      const all = servers();
      if (all.length > 0) await succeeds(this.#watch(random.pick(all)));
      await sleep(RETRY_MS);
    }
  }

  async #watch(at: Endpoint): Promise<void> {
    const { answers, random, sleep } = this.#deps;
    const list = { who: this.name, at, step: { type: 'range', keys: ALL, limit: 0 } } as const;
    const from = this.#hearing?.next ?? (await ask(list, answers)).header + 1;
    const hearing = new Hearing({ who: this.name, at, keys: ALL, from }, answers);
    this.#hearing = hearing;
    const create_request = { ...boundsOf(ALL), start_revision: from, progress_notify: true };
    const hear = async (response: Response<'Watch.watch'>): Promise<void> => {
      if (response.canceled) {
        // The program may have missed changes, so it lists the keys again.
        hearing.ends(response.compact_revision.toNumber());
        this.#hearing = null;
        stream.end();
      } else if (!response.created)
        hearing.hears(response.events.map(eventOf), revisionOf(response));
      if (random.chance(1, 10)) await sleep(random.below(SLOW_MS));
    };
    const stream: Stream = at.stream(
      'Watch.watch',
      { create_request },
      hear,
      this.#progressRequests(),
    );
    await stream.ended;
  }

  async *#progressRequests(): AsyncGenerator<Sent<'WatchRequest'>, never> {
    const { random, sleep } = this.#deps;
    for (;;) {
      await sleep(random.below(PROGRESS_MS));
      yield { progress_request: {} };
    }
  }
}
