import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { connectToFirst, interleaveFamilies } from '../../src/network/connect.ts';
import { once } from '../support/wait.ts';

/** Dials sockets that connect or fail only when the test says so. */
function dial(...addresses: readonly string[]) {
  const sockets: Socket[] = [];
  const canceled = new AbortController();
  const open = (): Socket => sockets[sockets.push(new Socket()) - 1] as Socket;
  const fail = (at: number, code: string): Promise<unknown> =>
    once(sockets[at]?.destroy(Object.assign(new Error(code), { code })) as Socket, 'error');
  return { sockets, canceled, fail, result: connectToFirst(addresses, open, canceled.signal) };
}

test('L6: a slow attempt continues while the next address is tried', async () => {
  const { sockets, fail, result } = dial('192.0.2.1', '2001:db8::1', '192.0.2.2');
  expect(sockets).toHaveLength(1);
  await sleep(260);
  await fail(1, 'ENETUNREACH');
  sockets[0]?.emit('connect');
  expect(await result).toBe(sockets[0]);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, true, true]);
});

test('L6: if all addresses fail, the code is the one that concerns the other end', async () => {
  const { fail, result } = dial('2001:db8::1', '192.0.2.1');
  const error = result.catch((reason: unknown) => reason);
  await fail(0, 'ENETUNREACH');
  await fail(1, 'ECONNREFUSED');
  expect(await error).toMatchObject({ code: 'ECONNREFUSED', errors: { length: 2 } });
});

test('L6: a canceled dial leaves no socket, and opens no further one', async () => {
  const { sockets, canceled, result } = dial('192.0.2.1', '192.0.2.2');
  canceled.abort();
  await expect(result).rejects.toThrow('canceled');
  await sleep(260);
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([true]);
});

test('L6: the families take turns, so that many addresses of one cannot hide the other', () => {
  const many = Array.from({ length: 100 }, (_, at) => `2001:db8::${at + 1}`);
  const tried = interleaveFamilies([...many, '192.0.2.1']);
  expect(tried.slice(0, 3)).toEqual([many[0], '192.0.2.1', many[1]]);
  expect(tried).toHaveLength(16);
});
