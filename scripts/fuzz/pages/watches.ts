/** A watch stream whose every response is compared with the model (W12). */
import { PassThrough } from 'node:stream';
import { utf8 } from '../../../src/base/bytes.ts';
import { findCallHandler } from '../../../src/etcd/api/calls.ts';
import { ChunkedMessage } from '../../../src/etcd/api/chunked-message.ts';
import { asEtcdError } from '../../../src/etcd/api/errors.ts';
import type { InboundProto, OutboundProto } from '../../../src/etcd/api/messages/types.ts';
import { selectsKey, type KeySelector } from '../../../src/etcd/machine/write.ts';
import type { EtcdModelItem } from '../../sim/simulator/checkers/etcd-model.ts';
import { toEtcdKeyRange, toEtcdModelEvent } from '../../sim/simulator/etcd/messages.ts';
import { check } from '../answers/lying-cluster.ts';
import { drawKeys, drawRecentRevision } from './draw.ts';
import {
  asReceived,
  methodNamed,
  newCaller,
  receive,
  revisionOf,
  type CheckedServer,
} from './server.ts';
import { checkEqual } from './world.ts';

const WATCH = methodNamed('Watch');
const STALL_MS = 20_000;

interface ModelEvent {
  readonly item: EtcdModelItem;
  readonly previous: EtcdModelItem | null;
}

interface ModelWatch {
  readonly keys: KeySelector;
  readonly request: {
    readonly watch_id: number;
    readonly start_revision: number;
    readonly prev_kv: boolean;
    readonly fragment: boolean;
    /** 0 omits puts, and 1 deletions. */
    readonly filters: readonly number[];
  };
  /** The first revision that the watch has not received; Infinity until it is created. */
  next: number;
  isLeaving: boolean;
}

export class CheckedWatchStream {
  readonly #server: CheckedServer;
  readonly #requests = new PassThrough({ objectMode: true });
  readonly #watches = new Map<number, ModelWatch>();
  readonly #slownessMs: number;
  readonly #ended: Promise<void>;
  #fragments: readonly InboundProto<'Event'>[] = [];
  #received: Promise<unknown> = Promise.resolve();
  #isWithinMessage = false;
  #lastId = 0;
  hasFailed = false;

  constructor(server: CheckedServer) {
    const { world } = server.cluster;
    this.#server = server;
    this.#slownessMs = world.random.pick([1, 1, 40]);
    const caller = newCaller();
    const stream = { ...caller, requests: this.#requests, send: this.#send };
    const { interruptions } = server;
    this.#ended = findCallHandler(WATCH, server.inner.services)(stream as never, caller)
      .then(
        () => this.#onEnd(),
        (error: unknown) => this.#onError(error, interruptions),
      )
      .catch(world.fail);
  }

  /** Creates or cancels a watch, or asks for progress. */
  act(): void {
    const { cluster } = this.#server;
    const { world } = cluster;
    if (this.#watches.size > 0 && world.oneIn(3)) return this.#request({ progress_request: {} });
    if (this.#watches.size > 0 && world.oneIn(3))
      return this.#cancel(world.random.pick([...this.#watches.values()]));
    const keys = drawKeys(world.random);
    const request = {
      watch_id: ++this.#lastId,
      start_revision: world.oneIn(3) ? 0 : drawRecentRevision(cluster) + world.random.below(4),
      prev_kv: world.oneIn(2),
      fragment: world.oneIn(2),
      filters: world.oneIn(4) ? [world.random.below(2)] : [],
    };
    this.#watches.set(request.watch_id, { keys, request, next: Infinity, isLeaving: false });
    this.#request({ create_request: { ...request, ...toEtcdKeyRange(keys) } });
  }

  /** Called after the last write. Waits for all events, and then for the end of the stream. */
  async finish(): Promise<void> {
    const { world, model } = this.#server.cluster;
    const isWaiting = (watch: ModelWatch): boolean =>
      watch.next === Infinity || this.#comparable(this.#due(watch, model.revision)).length > 0;
    const untilMs = world.time.now() + STALL_MS;
    while (!this.hasFailed && [...this.#watches.values()].some(isWaiting)) {
      check(world.time.now() < untilMs, 'a watch stalls', [this.#watches, model.revision]);
      await world.sleep(50);
    }
    for (const watch of this.#watches.values()) this.#cancel(watch);
    this.#requests.end();
    await this.#ended;
  }

  #cancel(watch: ModelWatch): void {
    watch.isLeaving = true;
    this.#request({ cancel_request: watch.request });
  }

  #request(request: OutboundProto<'WatchRequest'>): void {
    this.#requests.write(asReceived(WATCH, request));
  }

  async #onEnd(): Promise<void> {
    await this.#received;
    check(
      this.#requests.writableEnded && this.#watches.size === 0,
      'a stream ends early',
      this.#watches,
    );
    this.#server.cluster.world.crossed.add('exhausted stream');
  }

  #onError(error: unknown, interruptions: number): void {
    const { compacted } = this.#server.cluster.model;
    // W17: a compaction may overtake a large revision.
    const isOvertaken = [...this.#watches.values()].some(
      ({ request, next }) => request.prev_kv && next <= compacted,
    );
    const hasCause = isOvertaken || this.#server.interruptions > interruptions;
    check(hasCause && asEtcdError(error)?.status === 'UNAVAILABLE', 'a stream fails', error);
    this.hasFailed = true;
  }

  readonly #send = async (message: object): Promise<void> => {
    const { world } = this.#server.cluster;
    if (this.#isWithinMessage) world.fail(new Error('a response interrupts another one'));
    this.#isWithinMessage = message instanceof ChunkedMessage;
    if (this.#isWithinMessage) world.crossed.add('large revision');
    const response = await (this.#received = receive(WATCH.response, message));
    if (message instanceof ChunkedMessage) this.#isWithinMessage = false;
    try {
      this.#onResponse(response as InboundProto<'WatchResponse'>);
    } catch (error) {
      world.fail(error);
    }
    await world.sleep(this.#slownessMs);
  };

  #onResponse(response: InboundProto<'WatchResponse'>): void {
    const server = this.#server;
    const watch = this.#watches.get(response.watch_id.toNumber());
    const revision = revisionOf(response);
    const events = [...this.#fragments, ...response.events];
    this.#fragments = response.fragment ? events : [];
    check(revision <= server.cluster.model.revision, 'a false header', response);
    if (response.canceled)
      return watch && this.#onCancelled(watch, response.compact_revision.toNumber());
    server.returned = Math.max(server.returned, revision);
    if (watch === undefined) {
      check(events.length === 0, 'events without a watch', response);
      for (const each of this.#watches.values())
        if (each.next < Infinity) this.#advance(each, revision, []);
    } else if (response.created) watch.next = watch.request.start_revision || revision + 1;
    else if (response.fragment && watch.request.fragment)
      server.cluster.world.crossed.add('fragment');
    else this.#advance(watch, revision, events);
  }

  #onCancelled(watch: ModelWatch, compacted: number): void {
    const { cluster, interruptions } = this.#server;
    const isCompacted = watch.next < compacted && compacted <= cluster.model.compacted;
    check(watch.isLeaving || isCompacted || interruptions > 0, 'a watch ends without a cause', [
      watch,
      compacted,
    ]);
    if (isCompacted) cluster.world.crossed.add('cancelled watch');
    this.#watches.delete(watch.request.watch_id);
  }

  #advance(watch: ModelWatch, revision: number, events: readonly InboundProto<'Event'>[]): void {
    const { compacted } = this.#server.cluster.model;
    const got = this.#comparable(
      events.map((event) => ({
        item: toEtcdModelEvent(event),
        previous: event.prev_kv && toEtcdModelEvent({ type: 0, kv: event.prev_kv, prev_kv: null }),
      })),
    );
    const expected = this.#comparable(this.#due(watch, revision)).map(({ item, previous }, at) => {
      const isLost = item.modified <= compacted && got[at]?.previous === null;
      return { item, previous: watch.request.prev_kv && !isLost ? previous : null };
    });
    checkEqual('false events', got, expected, { watch, revision, compacted });
    check(revision + 1 >= watch.next, 'a watch goes back', { watch, revision });
    watch.next = revision + 1;
  }

  /** W4: of two writes to a key in a compacted revision, the first may be gone. */
  #comparable(events: readonly ModelEvent[]): readonly ModelEvent[] {
    const { model } = this.#server.cluster;
    return events.filter(
      ({ item: { key, value, modified } }) =>
        modified > model.compacted || value === (model.states[modified]?.get(key)?.value ?? null),
    );
  }

  #due({ keys, request, next }: ModelWatch, last: number): readonly ModelEvent[] {
    const { events, states } = this.#server.cluster.model;
    const all = events.slice(next, last + 1).flatMap((items) =>
      items.map((item, place) => {
        const earlier = items.slice(0, place).findLast(({ key }) => key === item.key);
        const before = earlier ?? states[item.modified - 1]?.get(item.key);
        return { item, previous: before === undefined || before.value === null ? null : before };
      }),
    );
    return all.filter(
      ({ item }) =>
        selectsKey(keys, utf8(item.key)) && !request.filters.includes(Number(item.value === null)),
    );
  }
}
