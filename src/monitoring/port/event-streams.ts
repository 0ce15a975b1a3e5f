/**
 * Server-sent events. Each event has an id. A listener that reconnects with its last id (`Last-Event-ID`, which
 * browsers send automatically) gets the events that it missed, once.
 */
import type { ServerResponse } from 'node:http';
import { limits } from '../../base/limits.ts';
import { SharedBudget } from '../../base/shared-budget.ts';
import { sourceAddressOf } from '../../network/address.ts';
import type { ClusterEvent, NumberedClusterEvent } from '../../health/events.ts';
import { SECURITY_HEADERS } from './guard.ts';

/** The interval of keep-alive comments, through which both ends detect a broken connection. */
const KEEP_ALIVE_MS = 10_000;
/** How long browsers wait before they reconnect. */
const RETRY_MS = 1_000;

export class ServerSentEventHub {
  /** Identifies this run of the node. Events of earlier runs are forgotten. */
  readonly #run: string;
  /** The recent events, the newest last. */
  readonly kept: NumberedClusterEvent[] = [];
  #count = 0;
  readonly #streams = new Set<ServerResponse>();
  /** L2: one address cannot take all streams from the others. */
  readonly #budget = new SharedBudget<string, ServerResponse>(limits.adminStreamsMax, (stream) =>
    stream.destroy(),
  );
  readonly #keepAlive: NodeJS.Timeout;

  constructor(startedMs: number) {
    this.#run = startedMs.toString(36);
    this.#keepAlive = setInterval(() => this.#sendAll(':\n\n'), KEEP_ALIVE_MS).unref();
  }

  publish(clusterEvent: ClusterEvent, timeMs: number): void {
    const event = { ...clusterEvent, number: ++this.#count, timeMs };
    this.kept.push(event);
    if (this.kept.length > limits.adminEventsMax) this.kept.shift();
    this.#sendAll(this.#format(event));
  }

  /**
   * Starts a stream of events on `response`. `lastId` is the id of the last event that the listener got, or null if it
   * only wants new events. Returns false, and sends nothing, if there are too many streams.
   */
  open(response: ServerResponse, lastId: string | null): boolean {
    const { socket, method } = response.req;
    const address = sourceAddressOf(socket.remoteAddress);
    if (!this.#budget.add(address, response, 1)) return false;
    response.once('close', () => this.#budget.delete(address, response));
    response.writeHead(200, {
      ...SECURITY_HEADERS,
      'content-type': 'text/event-stream; charset=utf-8',
    });
    if (method === 'HEAD') response.end();
    else this.#subscribe(response, lastId);
    return true;
  }

  #subscribe(response: ServerResponse, lastId: string | null): void {
    const seen = lastId === null ? this.#count : this.#numberIn(lastId);
    // Sends an id without data, which triggers no event. A listener that reconnects before its first event resumes from
    // this id.
    response.write(`retry: ${RETRY_MS}\nid: ${this.#run}-${seen ?? 0}\n\n`);
    const missed = this.kept.filter(({ number }) => number > (seen ?? 0));
    if (seen === null || (missed[0]?.number ?? seen + 1) > seen + 1) response.write(GAP);
    for (const event of missed) response.write(this.#format(event));
    this.#streams.add(response);
    response.once('close', () => this.#streams.delete(response));
    // A listener that has left looks like one that has half-closed its connection.
    const { socket } = response.req;
    if (socket.readableEnded) socket.destroySoon();
    else socket.once('end', () => socket.destroySoon());
  }

  close(): void {
    clearInterval(this.#keepAlive);
    for (const stream of this.#streams) stream.end();
  }

  /** The number in an id; null if the id is from another run, or invalid. */
  #numberIn(id: string): number | null {
    const [run, digits = ''] = id.split('-');
    const isOurs = run === this.#run && /^\d{1,15}$/u.test(digits);
    return isOurs && Number(digits) <= this.#count ? Number(digits) : null;
  }

  #format({ number, type, text, detail, timeMs }: NumberedClusterEvent): string {
    const data = JSON.stringify({ time: new Date(timeMs).toISOString(), text, ...detail });
    return `id: ${this.#run}-${number}\nevent: ${type}\ndata: ${data}\n\n`;
  }

  /** Disconnects listeners that do not read. They get the missed events when they reconnect. */
  #sendAll(text: string): void {
    for (const stream of this.#streams)
      if (stream.writableLength > limits.adminStreamBytesMax) stream.destroy();
      else stream.write(text);
  }
}

/**
 * The event that tells a listener that it has missed events. It has no id, so the listener's `Last-Event-ID` stays
 * unchanged.
 */
const GAP = `event: gap\ndata: ${JSON.stringify({
  text: 'the node has restarted, or dropped older events: read /status for the current state',
})}\n\n`;
