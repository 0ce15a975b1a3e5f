/** L2, S4: large requests wait undecoded for space in the core. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { STATEMENT_CODE } from '../../../src/consensus/model/signing.ts';
import { ClientInbox } from '../../../src/replica/clients/client-inbox.ts';
import type { ConnectionId } from '../../../src/replica/ports.ts';

const LARGE = 1_000_000;
const idOf = (name: string): ClientId => name as ClientId;

function open() {
  /** The core has space for `space` large requests. */
  const world = { space: 0, nowMs: 0, dropped: 0 };
  const served: string[] = [];
  const inbox = new ClientInbox({
    scheduler: { isTurnOver: false },
    mayServe: () => true,
    shouldHold: () => world.space <= 0,
    serve: ({ from, frame }) => {
      if (frame.length === LARGE) world.space--;
      served.push(`${from.client}${from.connection} ${frame.length === LARGE ? 'large' : 'small'}`);
    },
    onDropped: () => world.dropped++,
    nowMs: () => world.nowMs,
  });
  const push = (client: string, bytes: number, connection = 1): void => {
    const frame = new Uint8Array(bytes).fill(STATEMENT_CODE['client-request'], 1, 2);
    inbox.push({ client: idOf(client), connection: connection as ConnectionId }, frame);
  };
  const serve = (): readonly string[] => {
    while (inbox.isReady) inbox.drain();
    return served.splice(0);
  };
  return { world, inbox, push, serve };
}

test('L2: a held request delays only its own connection, and a new one does not overtake it', () => {
  const { world, push, serve } = open();
  push('a', LARGE);
  push('a', 100);
  push('a', 100, 2);
  expect(serve()).toEqual(['a2 small']);
  world.space = 1;
  push('b', LARGE);
  expect(serve()).toEqual(['a1 large', 'a1 small']);
});

test('S4: a request reaches the core after a bounded time, unless its connection has ended', () => {
  const { world, inbox, push, serve } = open();
  push('a', LARGE);
  push('a', LARGE, 2);
  expect(serve()).toEqual([]);
  inbox.drop({ client: idOf('a'), connection: 1 as ConnectionId });
  world.nowMs = limits.heldRequestMs;
  expect(serve()).toEqual(['a2 large']);
});

test('L2: a turn hashes one large request, so that peers do not wait', () => {
  const { world, inbox, push } = open();
  world.space = Infinity;
  for (const client of 'abc') push(client, LARGE);
  inbox.drain();
  expect(inbox.length).toBe(2);
});

test('L2: reading stops before a frame is dropped, but not for the small frames of a modest client', () => {
  const { world, inbox, push } = open();
  while (!inbox.isFull(idOf('flood'))) push('flood', 4_000);
  for (let i = 0; inbox.acceptsUpload(idOf(`app${i}`)); i++) push(`app${i}`, LARGE);
  push('modest', 100);
  expect(['app0', 'modest'].map((name) => inbox.isFull(idOf(name)))).toEqual([true, false]);
  expect(world.dropped).toBe(0);
});

test('L2: keys that fill the inbox with small frames give way to the upload of another key', () => {
  const { world, inbox, push, serve } = open();
  for (const flood of ['a', 'b']) while (!inbox.isFull(idOf(flood))) push(flood, 60_000);
  expect(inbox.acceptsUpload(idOf('modest'))).toBe(true);
  push('modest', LARGE);
  world.space = 1;
  expect(serve()).toContain('modest1 large');
});

test.for([1, 130])('L2: medium frames of %i keys do not starve an upload', (keys) => {
  const { inbox, push } = open();
  for (let i = 0; !inbox.isFull(idOf('app0')); i++) push(`app${i % keys}`, 100_000);
  expect(inbox.acceptsUpload(idOf('app0'))).toBe(true);
});

test.for(['served', 'disconnected', 'cleared'])(
  'L2: a key may upload again once it is %s',
  (end) => {
    const { world, inbox, push, serve } = open();
    // These overflow both queues.
    for (let i = 0; i < 20; i++) {
      push('a', LARGE);
      if (i % 10 === 9) serve();
    }
    expect(inbox.acceptsUpload(idOf('a'))).toBe(false);
    if (end === 'served') world.space = Infinity;
    else if (end === 'cleared') inbox.clear();
    else inbox.drop({ client: idOf('a'), connection: 1 as ConnectionId });
    serve();
    push('a', LARGE);
    expect(inbox.acceptsUpload(idOf('a'))).toBe(true);
  },
);
