/** W12: watches lose and repeat no events when answers about the state arrive late, as they do in a gateway. */
import { expect, test } from 'vitest';
import type { EtcdAnswer, EtcdDataQuery } from '../../../src/etcd/machine/query.ts';
import { until } from '../../support/wait.ts';
import type { EtcdTestStream } from './etcd-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

/** Delays one query, or its answer. */
class Gate {
  isReached = false;
  open: () => void = () => undefined;
  readonly #opened = new Promise<void>((resolve) => (this.open = resolve));

  pass(): Promise<void> {
    this.isReached = true;
    return this.#opened;
  }

  reached(): Promise<unknown> {
    return until(() => this.isReached);
  }
}

type Asking = (query: EtcdDataQuery, usual: () => Promise<EtcdAnswer>) => Promise<EtcdAnswer>;

function open(asking: Asking): Promise<EtcdApiFixture> {
  return EtcdApiFixture.open(null, undefined, (node) => {
    const ask = node.ask.bind(node);
    return Object.assign(node, {
      ask: (query: EtcdDataQuery) => asking(query, async () => ask(query)),
    });
  });
}

async function watch(stage: EtcdApiFixture, create_request: object): Promise<EtcdTestStream> {
  const stream = stage.stream('Watch');
  stream.send({ create_request });
  expect(await stream.next()).toMatchObject({ created: true });
  return stream;
}

test('W12: a watch that begins while the history is read for the previous one gets all its events', async () => {
  const gates = new Map<EtcdDataQuery['type'], Gate>();
  await using stage = await open(async ({ type }, usual) => {
    const gate = gates.get(type);
    gates.delete(type);
    if (type === 'history') await gate?.pass();
    const answer = await usual();
    await gate?.pass();
    return answer;
  });
  const last = await watch(stage, { key: 'a' });
  const [state, history] = [new Gate(), new Gate()];
  gates.set('state', state);
  const next = stage.stream('Watch');
  next.send({ create_request: { key: 'a', start_revision: 2 } });
  await state.reached();
  await stage.put('a', '1');
  await last.next();
  gates.set('history', history);
  await stage.put('a', '2');
  await history.reached();
  last.send({ cancel_request: { watch_id: 0 } });
  expect(await last.next()).toMatchObject({ canceled: true });
  state.open();
  expect(await next.next()).toMatchObject({ created: true });
  history.open();
  expect(await next.next()).toMatchObject({ events: [{ kv: { value: '1' } }, {}] });
});

test('W12: progress names no revision below an event that the stream has', async () => {
  let isLagging = false;
  const gate = new Gate();
  await using stage = await open(async (query, usual) => {
    if (query.type !== 'history' || !isLagging) return usual();
    // Imitates a gateway whose history does not have the last write yet.
    const lagging = { revision: 2, compacted: 0, swept: 0, writes: [], next: null };
    if (query.from.revision > 2) return { type: 'history', ...lagging };
    await gate.pass();
    return usual();
  });
  await stage.put('a', '1');
  await watch(stage, { key: 'other' });
  isLagging = true;
  const stream = await watch(stage, { key: 'a', start_revision: 2 });
  stream.send({ progress_request: {} });
  // Requests are answered in order, so the server has the first one after this.
  stream.send({ create_request: { key: 'other' } });
  await stream.next();
  await stage.put('a', '2');
  gate.open();
  expect(await stream.next()).toMatchObject({ header: { revision: '3' }, events: [{}, {}] });
  isLagging = false;
  await stage.put('b', '1');
  expect(await stream.next()).toMatchObject({ header: { revision: '4' }, watch_id: '-1' });
});

test('W12: progress names no revision before the one from which a watch begins', async () => {
  await using stage = await open((_, usual) => usual());
  // The client has read a range at revision 3 from a server that is further ahead.
  const stream = await watch(stage, { key: 'a', start_revision: 4 });
  stream.send({ progress_request: {} });
  stream.send({ create_request: { key: 'other' } });
  expect(await stream.next()).toMatchObject({ created: true });
  await stage.put('b', '1');
  await stage.put('b', '2');
  expect(await stream.next()).toMatchObject({ header: { revision: '3' }, watch_id: '-1' });
});

/** Deletes eight large values, each in its own revision, from revision 10 on. */
async function deleteLargeValues(stage: EtcdApiFixture): Promise<void> {
  const keys = Array.from({ length: 8 }, (_, at) => `large/${at}`);
  for (const key of keys) await stage.put(key, 'v'.repeat(600_000));
  for (const key of keys) await stage.call('DeleteRange', { key });
}

const DELETIONS = { key: 'large/', range_end: 'large0', start_revision: 10, prev_kv: true };

test('W12: a watch whose previous values need many responses reuses its page of the history', async () => {
  let reads = 0;
  await using stage = await open((query, usual) => {
    if (query.type === 'history' && query.from.revision < 18) reads++;
    return usual();
  });
  await deleteLargeValues(stage);
  reads = 0;
  const stream = await watch(stage, DELETIONS);
  for (let at = 0; at < 8; at++)
    expect(await stream.next()).toMatchObject({ events: [{ prev_kv: { key: `large/${at}` } }] });
  // If its stream is full at the end of the page, the watch reads the last write again.
  expect(reads).toBeLessThanOrEqual(2);
});

test('W12: a watch gets nothing from the rest of a page that was compacted meanwhile', async () => {
  const gate = new Gate();
  await using stage = await open(async (query, usual) => {
    const answer = await usual();
    if (query.type === 'writes' && !gate.isReached) await gate.pass();
    return answer;
  });
  await deleteLargeValues(stage);
  const stream = await watch(stage, DELETIONS);
  await gate.reached();
  await stage.call('Compact', { revision: 15 });
  gate.open();
  expect(await stream.next()).toMatchObject({ events: [{ kv: { key: 'large/0' } }] });
  expect(await stream.next()).toMatchObject({ canceled: true, compact_revision: '15' });
});
