import { connect } from 'node:net';
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { ServerSentEventHub } from '../../../src/monitoring/port/event-streams.ts';
import { once, until, within } from '../../support/wait.ts';
import { AdminPortFixture } from './admin-port-fixture.ts';

interface Told {
  readonly id: string;
  readonly event: string;
  readonly text: string;
}

/** Listens like a browser until `enough` events have come. */
async function listen(stage: AdminPortFixture, enough: number, lastId?: string) {
  const stop = new AbortController();
  const headers = lastId === undefined ? {} : { 'last-event-id': lastId };
  const response = await fetch(`${stage.url}/events`, { headers, signal: stop.signal });
  let text = '';
  const told = (): readonly Told[] =>
    text.split('\n\n').flatMap((part) => {
      const [, event = '', data = ''] = /event: (.*)\ndata: (.*)/u.exec(part) ?? [];
      const id = /^id: (.*)$/mu.exec(part)?.[1] ?? '';
      return data === '' ? [] : [{ id, event, text: (JSON.parse(data) as Told).text }];
    });
  const lastSeen = (): string => [...text.matchAll(/^id: (.*)$/gmu)].at(-1)?.[1] ?? '';
  const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
  while (told().length < enough || lastSeen() === '')
    text += (await within(reader.read(), `${enough} events after ${text}`)).value ?? '';
  stop.abort();
  return { told: told(), lastId: lastSeen() };
}

test('a client that reconnects with the id of its last event gets the later events once', async () => {
  await using stage = await new AdminPortFixture().start();
  // A client that has received no event yet reconnects with this id.
  const { lastId: begin } = await listen(stage, 0);
  const change = async (said: typeof stage.node.said): Promise<void> => {
    const { length } = stage.admin.events.kept;
    stage.node.said = said;
    await until(() => stage.admin.events.kept.length > length);
  };
  await change({ term: 6, leader: 'node2' });
  const first = await listen(stage, 2, begin);
  expect(first.told.map(({ event, text }) => `${event}: ${text}`)).toEqual([
    'term: term 6 began',
    'leader: node2 leads term 6',
  ]);
  await change({ term: 6, leader: 'node2', missing: { node4: { forMs: 2_000, reason: 'gone' } } });
  const second = await listen(stage, 1, first.lastId);
  expect(second.told).toMatchObject([
    { event: 'member', text: 'node4 has been unreachable from node1 for 2 s (gone)' },
  ]);
  expect((await listen(stage, 0, second.lastId)).told).toEqual([]);
  expect((await listen(stage, 0)).told).toEqual([]);
});

test('after an id of another run or of a forgotten event, the client gets a gap and all known events', async () => {
  await using stage = await new AdminPortFixture().start();
  const known = stage.admin.events.kept.length;
  const { told } = await listen(stage, known + 1, 'mxvj-7');
  expect(told.map(({ event }) => event)).toEqual(['gap', 'term', 'leader']);
});

test('the number of stored events is limited', () => {
  const streams = new ServerSentEventHub(0);
  for (let count = 0; count < limits.adminEventsMax + 5; count++)
    streams.publish({ type: 'term', text: String(count), detail: {} }, count);
  expect(streams.kept).toHaveLength(limits.adminEventsMax);
  expect(streams.kept[0]?.text).toBe('5');
  streams.close();
});

test('the number of listeners and their unread data are limited', async () => {
  await using stage = await new AdminPortFixture().start();
  const port = Number(new URL(stage.url).port);
  const sockets = Array.from({ length: limits.adminStreamsMax }, () => connect(port, '127.0.0.1'));
  for (const socket of sockets) {
    socket.write('GET /events HTTP/1.1\r\nHost: localhost\r\n\r\n');
    // Data in the buffers of the operating system does not count as unread.
    await once(socket, 'data');
    socket.pause();
  }
  expect((await stage.get('/events')).status).toBe(503);
  const { events } = stage.admin;
  const text = 'x'.repeat(limits.adminStreamBytesMax);
  await until(async () => {
    events.publish({ type: 'term', text, detail: {} }, 0);
    return (await fetch(`${stage.url}/events`, { method: 'HEAD' })).ok;
  });
  for (const socket of sockets) socket.destroy();
});
