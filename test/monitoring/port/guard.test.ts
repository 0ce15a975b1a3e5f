import { expect, test } from 'vitest';
import { checkAdminRequest } from '../../../src/monitoring/port/guard.ts';

const NAMES = ['0.0.0.0', 'n1.example.org'];
const ask = (headers: Readonly<Record<string, string>>, method = 'GET') =>
  checkAdminRequest({ method, headers: { host: '127.0.0.1:8101', ...headers } }, NAMES)?.status ??
  200;

test.each(['127.0.0.1:8101', '[::1]:8101', '10.1.2.3', 'localhost:8101', 'a.localhost'])(
  'a request may name the node by an address or as localhost: %s',
  (host) => expect(ask({ host })).toBe(200),
);

test("a request may use the names in the node's configuration, in any case", () => {
  expect(ask({ host: 'n1.example.org:8101' })).toBe(200);
  expect(ask({ host: 'N1.Example.org.' })).toBe(200);
});

test.each([
  'evil.example:8101',
  'n1.example.org.evil.example',
  '127.0.0.1.evil.example',
  '',
  'localhost.evil',
])('a foreign name that resolves to this address is refused (DNS rebinding): %s', (host) =>
  expect(ask({ host })).toBe(421),
);

test('a request without a Host header is accepted, because only load balancers with HTTP/1.0 send it', () => {
  expect(checkAdminRequest({ method: 'GET', headers: {} }, NAMES)).toBeNull();
  expect(
    checkAdminRequest({ method: 'GET', headers: { origin: 'http://evil.example' } }, NAMES),
  ).not.toBeNull();
});

test('pages of other sites may not send requests, even if they cannot read the answer', () => {
  expect(ask({ origin: 'http://evil.example' })).toBe(403);
  expect(ask({ origin: 'null' })).toBe(403);
  expect(ask({ origin: 'http://127.0.0.1:9999' })).toBe(403);
  expect(ask({ 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' })).toBe(403);
  expect(ask({ 'sec-fetch-site': 'same-site', 'sec-fetch-mode': 'cors' })).toBe(403);
  const frame = { 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'iframe' };
  expect(ask({ 'sec-fetch-site': 'cross-site', ...frame })).toBe(403);
});

test('the dashboard itself, a followed link and a typed address may read', () => {
  expect(ask({ origin: 'http://127.0.0.1:8101', 'sec-fetch-site': 'same-origin' })).toBe(200);
  expect(ask({ 'sec-fetch-site': 'none', 'sec-fetch-mode': 'navigate' })).toBe(200);
  const link = { 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' };
  expect(ask({ 'sec-fetch-site': 'cross-site', ...link })).toBe(200);
});

test('requests that write are refused', () => {
  expect(ask({}, 'POST')).toBe(405);
  expect(ask({}, 'HEAD')).toBe(200);
  expect(ask({ 'content-length': '1' })).toBe(413);
  expect(ask({ 'transfer-encoding': 'chunked' })).toBe(413);
});
