import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { ClientId } from '../../src/consensus/model/ids.ts';
import type { ConnectionId } from '../../src/replica/ports.ts';
import { ClientLinks } from '../../src/network/client-links.ts';
import type { Connection, ConnectionHandlers } from '../../src/network/connection.ts';
import { SendQueue } from '../../src/network/send-queue.ts';

/** A connection, as seen by the list of connections. */
class Fake {
  handlers!: ConnectionHandlers;
  origin = '192.0.2.1';
  lastHeardMs = 0;
  nowMs = 0;
  /** The socket takes this many more fragments. */
  capacity = 0;
  readonly answers = new SendQueue(
    { isFull: () => this.capacity === 0, write: () => this.capacity--, ping: () => undefined },
    () => this.nowMs,
  );
  inputBytes = 0;
  progressBytes = 0;
  ended: string | null = null;
  remote = '127.0.0.1:1';
  get queuedBytes(): number {
    return this.answers.bytes;
  }
  sendAnswer = (frame: Uint8Array, bytesMax: number): boolean => {
    if (this.queuedBytes + frame.length > bytesMax) return false;
    this.answers.push(frame);
    return true;
  };
  check = (): void => undefined;
  terminate = (reason: string): void => {
    this.ended = reason;
    this.answers.clear();
  };
}

const idOf = (name: string): ClientId => name as ClientId;

function addTo(links: ClientLinks, client: string, fake = new Fake()): Fake {
  const handlers = { frame: () => undefined, read: () => 0, disconnected: () => undefined };
  links.add(idOf(client), fake as unknown as Connection, handlers);
  return fake;
}

it('L2: unfinished frames of all clients are bounded, and the slowest connection is closed', () => {
  const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
  const add = (name: string, bytes: number, progress: number): Fake => {
    const fake = addTo(links, name);
    return Object.assign(fake, { inputBytes: bytes, progressBytes: progress });
  };
  // Puts of a megabyte over slow links. The connection that has buffered most is closest to completing its frame.
  const honest = Array.from({ length: 100 }, (_, i) =>
    add(`slow${i}`, (i / 100) * limits.requestBytesMax, 10_000),
  );
  const small = add('small', 100, 0);
  links.check();
  const all = [...honest, small];
  expect(all.every(({ ended }) => ended === null)).toBe(true);
  // Connections that stall, send an occasional byte, or are slowest relative to the memory that they hold.
  const flood = Array.from({ length: 40 }, (_, i) =>
    add(`flood${i}`, limits.frameBytesMax, [0, 1, 5_000][i % 3] ?? 0),
  );
  links.check();
  const gone = flood.filter(({ ended }) => ended === 'too much buffered data in incomplete frames');
  const held = honest.reduce((sum, { inputBytes }) => sum + inputBytes, 100);
  const kept = Math.floor((limits.connectionBuffersBytesMax - held) / limits.frameBytesMax);
  expect(gone).toHaveLength(40 - kept);
  expect(all.every(({ ended }) => ended === null)).toBe(true);
});

it('L2: unfinished frames and answers share one bound, and the keys that hold most give way', () => {
  const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
  const inputBytes = limits.valueBytesMax;
  const stalled = Object.assign(addTo(links, 'modest'), { inputBytes });
  const senders = fill(links, 'sender', 100);
  for (const fake of senders) Object.assign(fake, { inputBytes, progressBytes: 10_000 });
  links.check();
  expect(countEnded(senders)).toBe(0);
  const readers = fill(links, 'reader', 100);
  for (const { answers } of readers) answers.push(new Uint8Array(inputBytes));
  links.check();
  expect([countEnded([stalled]), countEnded(senders), countEnded(readers)]).toEqual([0, 37, 37]);
});

function fill(
  links: ClientLinks,
  client: string,
  length: number = limits.connectionsPerClientMax,
): Fake[] {
  return Array.from({ length }, () => addTo(links, client));
}

/** Connects as the node does. Returns the reason of a refusal. */
function connect(links: ClientLinks, client: string, fields: Partial<Fake> = {}): string | null {
  const fake = Object.assign(new Fake(), fields);
  const refusal = links.admit(idOf(client), fake as unknown as Connection);
  if (refusal === null) addTo(links, client, fake);
  return refusal?.reason ?? null;
}

const countEnded = (fakes: readonly Fake[]): number => fakes.filter(({ ended }) => ended).length;

describe('L2: at a limit on connections', () => {
  it('a newcomer is refused instead of replacing an equal, and the log says so once', () => {
    const lines: string[] = [];
    const links = new ClientLinks({
      acceptsUpload: () => true,
      log: (level, _, text) => level === 'warn' && lines.push(text),
    });
    const held = fill(links, 'page');
    for (let i = 0; i < 3; i++)
      expect(connect(links, 'page')).toContain('limit of 1,024 connections');
    expect(connect(links, 'other')).toBeNull();
    expect(countEnded(held)).toBe(0);
    expect(lines).toEqual([expect.stringContaining('limit of 1,024 connections')]);
  });

  it('each stale connection gives way to one newcomer', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const now = { lastHeardMs: 25_000 };
    const held = fill(links, 'page');
    for (const fake of held.slice(2)) Object.assign(fake, now);
    expect([1, 2, 3].map(() => connect(links, 'page', now) === null)).toEqual([true, true, false]);
    expect(countEnded(held.slice(0, 2))).toBe(2);
    expect(links.connections).toBe(limits.connectionsPerClientMax);
  });

  it('an address that has copied a public key keeps only its share, and then the evictions end', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const held = fill(links, 'page');
    for (const _ of held) connect(links, 'page', { origin: '198.51.100.1' });
    expect(countEnded(held)).toBe(held.length / 2);
    expect(connect(links, 'page')).not.toBeNull();
  });

  it('of the whole node, a key with few connections still gets in', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const held = [1, 2, 3, 4, 5, 6, 7, 8].flatMap((i) =>
      fill(links, `page${i}`, limits.clientConnectionsMax / 8),
    );
    expect(connect(links, 'page1')).toContain('limit of 4,096 client connections');
    expect(connect(links, 'admin')).toBeNull();
    expect(countEnded(held)).toBe(1);
  });
});

describe('L2: send queues', () => {
  const answer = new Uint8Array(limits.valueBytesMax);

  it('of idle connections take nothing from a busy one', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    fill(links, 'page');
    const busy = addTo(links, 'busy');
    while (links.send(idOf('busy'), answer) > 0);
    expect(busy.queuedBytes).toBeGreaterThan(limits.clientQueueBytesMax - answer.length);
  });

  it('are bounded between two checks, at the cost of the client that holds most', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const deaf = fill(links, 'deaf');
    const slow = addTo(links, 'slow');
    while (links.send(idOf('slow'), answer) > 0);
    for (const at of deaf.keys()) links.send(idOf('deaf'), answer, [(at + 1) as ConnectionId]);
    expect((deaf.length - countEnded(deaf)) * answer.length).toBeLessThan(
      1.2 * limits.connectionBuffersBytesMax,
    );
    expect(slow.ended).toBeNull();
  });

  it('lose the answers that have not begun, before any connection is closed', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const slow = fill(links, 'page', 100);
    for (let copies = 0; copies < 7; copies++) links.send(idOf('page'), answer);
    links.check();
    const queued = slow.map(({ queuedBytes }) => queuedBytes);
    expect(queued.reduce((a, b) => a + b)).toBeLessThanOrEqual(limits.connectionBuffersBytesMax);
    expect(Math.min(...queued)).toBeGreaterThan(answer.length);
    expect(countEnded(slow)).toBe(0);
  });

  it('of a fast connection, and of one that has nearly finished, outlast those of stalled ones', () => {
    const links = new ClientLinks({ acceptsUpload: () => true, log: () => undefined });
    const [fast, advanced, ...stalled] = fill(links, 'page', 140) as [Fake, Fake, ...Fake[]];
    advanced.capacity = 12;
    for (const { answers } of [fast, advanced, ...stalled]) answers.push(answer);
    for (const fake of stalled) fake.nowMs = 2_000;
    advanced.nowMs = 60_000;
    links.check();
    expect([countEnded([fast, advanced]), countEnded(stalled)]).toEqual([0, 13]);
  });
});
