/** L2: a connection ends if its TLS input delivers too little data, and no honest one does. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { certificateChain } from '../../../scripts/attack/attacker/tls-floods.ts';
import { limits } from '../../../src/base/limits.ts';
import { TlsFloodError, TlsInputGuard } from '../../../src/network/tls/input/guard.ts';
import {
  RECORDS_PER_MESSAGE,
  TlsRecordLimiter,
} from '../../../src/network/tls/input/record-limiter.ts';
import { SharedInterval } from '../../../src/platform/clock.ts';
import { skipReads } from '../../../src/platform/internals.ts';
import { once, until } from '../../support/wait.ts';
import { acceptRawDialer, dialRawAcceptor } from './raw-pairs.ts';

const { tlsMessagesMax, tlsExcessBytesMax } = limits;
/** Longer than the interval between two checks of an open link. */
const CHECKED_MS = 300;

type RawPair = Awaited<ReturnType<typeof dialRawAcceptor>>;

/** Guards the honest end, and lets a head arrive. `send` returns once that end has read the input, or has closed. */
async function guarded({ tcp, secure, raw }: RawPair, isOpen = true) {
  const guard = new TlsInputGuard(tcp);
  guard.watch(secure);
  let isAtEnd = false;
  secure.on('data', (bytes: Buffer) => (isAtEnd = bytes.at(-1) === 0xff));
  const send = async (...parts: Buffer[]): Promise<void> => {
    isAtEnd = false;
    raw.tcp.write(Buffer.concat([...parts, raw.records.data(Buffer.of(0xff))]));
    await until(() => isAtEnd || secure.destroyed);
  };
  await send();
  if (isOpen) guard.expectData();
  return { guard, secure, records: raw.records, send };
}

test.for([
  ['keyUpdates', acceptRawDialer],
  ['keyUpdates', dialRawAcceptor],
  ['tickets', dialRawAcceptor],
] as const)('L2: a few %s pass, and an excess closes the connection: %#', async ([kind, open]) => {
  const { secure, records, send } = await guarded(await open());
  await send(records[kind](tlsMessagesMax));
  expect(secure.destroyed).toBe(false);
  await send(records[kind](tlsMessagesMax));
  expect(secure.errored).toBeInstanceOf(TlsFloodError);
});

test('L2: empty records close an open link, also after much data', async () => {
  const { secure, records, send } = await guarded(await acceptRawDialer());
  await send(records.data(Buffer.alloc(2_000_000)));
  await sleep(CHECKED_MS);
  await send(records.dataAmongEmptyRecords(Buffer.alloc(tlsExcessBytesMax / 256)));
  await until(() => secure.errored instanceof TlsFloodError);
});

test('L2: before the head has ended, data explains no input', async () => {
  const { secure, records, send } = await guarded(await dialRawAcceptor(), false);
  await send(records.data(Buffer.alloc(2 * tlsExcessBytesMax, '\r\n')));
  await until(() => secure.errored instanceof TlsFloodError);
});

test('L2: the smallest, the largest and padded records close nothing', async () => {
  const { guard, secure, records, send } = await guarded(await acceptRawDialer());
  const many = (count: number, make: () => Buffer): Buffer[] => Array.from({ length: count }, make);
  await send(...many(15_000, () => records.data(Buffer.of(0))));
  await send(records.data(Buffer.alloc(4_000_000)));
  await send(...many(2_000, () => records.data(Buffer.alloc(100), 156)));
  await sleep(CHECKED_MS);
  expect([guard.isFlooded, secure.destroyed]).toEqual([false, false]);
});

test('L2: behind a large certificate, data explains its own records, and pays for no flood of tickets', async () => {
  const { guard, secure, records, send } = await guarded(
    await dialRawAcceptor(certificateChain(1, 11_000)),
  );
  const { excessBytes } = guard;
  // Node 26 joins these records.
  await send(...Array.from({ length: 2_000 }, () => records.data(Buffer.alloc(320))));
  expect(guard.excessBytes).toBeLessThanOrEqual(excessBytes);
  await sleep(CHECKED_MS);
  await send(records.data(Buffer.alloc(1_000_000)), records.tickets(tlsExcessBytesMax / 8));
  await until(() => secure.errored instanceof TlsFloodError);
});

test.for<[string, (pair: RawPair) => void]>([
  ['counts no bytes', ({ tcp }) => Object.defineProperty(tcp, 'bytesRead', { value: undefined })],
  ['counts always 0', ({ tcp }) => Object.defineProperty(tcp, 'bytesRead', { value: 0 })],
  [
    'reports no reads',
    ({ secure }) => {
      const push = secure.push.bind(secure);
      Object.defineProperty(secure, 'push', { get: () => push, set() {} });
    },
  ],
  [
    'has no events',
    ({ secure }) => {
      const emit = secure.emit.bind(secure);
      secure.emit = (event: string, ...values: unknown[]) =>
        event !== 'keylog' && event !== 'session' && emit(event, ...values);
    },
  ],
])('L2: a runtime that %s closes nothing', async ([, impair]) => {
  const pair = await dialRawAcceptor();
  impair(pair);
  const { guard, secure, records, send } = await guarded(pair);
  await send(records.tickets(2), records.data(Buffer.alloc(8 * tlsExcessBytesMax)));
  await sleep(CHECKED_MS);
  expect([guard.excessBytes <= 0, secure.destroyed]).toEqual([true, false]);
});

test.for(['bun', 'deno'])(
  'L2: the records that %s joins close nothing, even behind a large certificate',
  { tags: 'long' },
  async (runtime) => {
    vi.spyOn(process, 'versions', 'get').mockReturnValue({ ...process.versions, [runtime]: '1' });
    const { secure, records, send } = await guarded(
      await dialRawAcceptor(certificateChain(1, 11_000)),
    );
    const push = secure.push.bind(secure);
    const joined: Buffer[] = [];
    secure.push = (chunk: Buffer | null) => {
      if (chunk === null) return push(null);
      joined.push(chunk);
      return chunk.at(-1) !== 0xff || push(Buffer.concat(joined.splice(0)));
    };
    await send(...Array.from({ length: 13_000 }, () => records.data(Buffer.of(0))));
    await sleep(CHECKED_MS);
    expect(secure.destroyed).toBe(false);
  },
);

test('L2: the key updates of all connections count in a turn', async () => {
  const [links, updates] = [6, limits.turnRecords / RECORDS_PER_MESSAGE];
  const pairs = await Promise.all(Array.from({ length: links }, acceptRawDialer));
  const limiter = new TlsRecordLimiter();
  let [total, most] = [0, 0];
  for (const { secure } of pairs) limiter.add(secure.on('keylog', () => total++).resume());
  await nextTurn();
  const restarts = pairs.map(({ secure }) => skipReads(secure));
  for (const { raw } of pairs)
    await new Promise((sent) => raw.tcp.write(raw.records.keyUpdates(updates), sent));
  for (const restart of restarts) restart();
  for (let turn = 0; turn < 10_000 && total < links * updates; turn++) {
    const before = total;
    await nextTurn();
    most = Math.max(most, total - before);
  }
  expect(total).toBe(links * updates);
  expect(most).toBeLessThanOrEqual(2 * updates);
});

test('a closed connection is not checked again', async () => {
  const { tcp, secure } = await acceptRawDialer();
  const stop = vi.fn<() => void>();
  const interval = new SharedInterval(1);
  const add = interval.add.bind(interval);
  const [removeOther, check] = [add(() => undefined), vi.fn<() => void>()];
  vi.spyOn(SharedInterval.prototype, 'add').mockImplementation((callback) => {
    stop.mockImplementation(add(check.mockImplementation(callback)));
    return stop;
  });
  new TlsInputGuard(tcp).watch(secure);
  removeOther();
  await until(() => check.mock.calls.length > 1);
  await once(secure.destroy(), 'close');
  await until(() => stop.mock.calls.length > 0);
  check.mockClear();
  await sleep(20);
  expect(check).not.toHaveBeenCalled();
});
