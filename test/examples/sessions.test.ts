import { request as httpRequest } from 'node:http';
import path from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { digest, sessions, TIMES } from '../../examples/sessions/machine.js';
import { open, seal } from '../../examples/sessions/tokens.js';
import { findFreePorts } from '../../src/network/free-ports.ts';
import type { Context, Row } from '../../src/library/index.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Browser, findBrowser, type Tab } from '../docs/browser.ts';
import { Folder } from './folder.ts';

const bytes = (text: unknown): Uint8Array => new TextEncoder().encode(String(text));
const text = new TextDecoder();

/** Runs the state machine at any time that the test chooses. */
function machineAt(): {
  readonly records: Map<string, string>;
  run(nowMs: number, command: object): Promise<unknown>;
} {
  const records = new Map<string, string>();
  const scan = async function* (start: string, end: string | null = null): AsyncGenerator<Row> {
    for (const [key, value] of [...records].sort(([a], [b]) => (a < b ? -1 : 1)))
      if (key >= start && (end === null || key < end)) yield [bytes(key), bytes(value)];
  };
  const keyOf = (key: unknown): string =>
    typeof key === 'string' ? key : text.decode(key as Uint8Array);
  const state = {
    get: (key: unknown) => (records.has(keyOf(key)) ? bytes(records.get(keyOf(key))) : null),
    put: (key: unknown, value: unknown) => records.set(keyOf(key), keyOf(value)),
    delete: (key: unknown) => records.delete(keyOf(key)),
    scan,
  };
  const run = async (now: number, command: object): Promise<unknown> => {
    const context = { state, now } as unknown as Context;
    const answer = await sessions.apply(bytes(JSON.stringify(command)), context);
    return JSON.parse(String(answer)) as unknown;
  };
  return { records, run };
}

test('expired sessions and logins are over, even if too many have expired to delete them', async () => {
  const { run } = machineAt();
  const meet = (nowMs: number, id: string) =>
    run(nowMs, { type: 'meet', id, claim: digest(''), confirm: digest('') });
  for (let at = 0; at < 400; at++) await meet(0, `${at}`);
  for (const id of ['ada', 'ben']) {
    await meet(1, id);
    await run(1, { type: 'confirm', id });
  }
  await run(1, { type: 'enter', id: 'ada', session: 's' });
  for (const type of ['renew', 'confirm', 'enter'])
    await expect(run(2 * TIMES.session, { type, id: 'ben', session: 's' })).rejects.toMatchObject({
      code: 'over',
    });
});

test('nested JSON is refused before anything formats it', async () => {
  for (const command of [{ type: ['leave'] }, { type: 'leave', session: [['s']] }])
    await expect(machineAt().run(0, command)).rejects.toMatchObject({ code: 'invalid' });
});

test('nodes replace a key once when it is time, and forget it when no token needs it', async () => {
  const { records, run } = machineAt();
  expect(await run(0, { type: 'rotate', salt: 'a' })).toMatchObject({ id: 1, salt: 'a' });
  expect(await run(TIMES.key - 1, { type: 'rotate', salt: 'b' })).toMatchObject({ id: 1 });
  expect(await run(TIMES.key, { type: 'rotate', salt: 'c' })).toMatchObject({ id: 2, salt: 'c' });
  expect(await run(TIMES.key, { type: 'rotate', salt: 'd' })).toMatchObject({ id: 2, salt: 'c' });
  expect([...records.keys()].filter((key) => key.startsWith('keys/'))).toHaveLength(2);
  await run(3 * TIMES.key + 1, { type: 'rotate', salt: 'e' });
  expect([...records.keys()].filter((key) => key.startsWith('keys/'))).toHaveLength(2);
});

test('commands delete expired records in portions, and spare renewed ones', async () => {
  const { records, run } = machineAt();
  const meeting = { type: 'meet', user: 'ada', code: '42', claim: '', confirm: '' };
  for (let i = 0; i < 150; i++) await run(0, { ...meeting, id: `m${i}` });
  const left = (): number => [...records.keys()].filter((key) => key.startsWith('meeting/')).length;
  await run(TIMES.meeting + 1, { type: 'leave', session: 'x' });
  expect(left()).toBe(50);
  await run(TIMES.meeting + 1, { type: 'leave', session: 'x' });
  expect([left(), records.size]).toEqual([0, 0]);
});

test('a node with the key can open a token, unless one bit was changed', () => {
  const secret = bytes('of all nodes');
  const key = { id: 3, since: 0, until: 1, salt: 'salt' };
  const token = seal({ user: 'ada' }, secret, key);
  expect(token).not.toContain('ada');
  expect(open(token, secret, [key])).toEqual({ user: 'ada' });
  expect(open(token, bytes('another'), [key])).toBeNull();
  expect(open(token, secret, [{ ...key, id: 4 }])).toBeNull();
  const [id, sealed = ''] = token.split('.');
  for (let at = 0; at < sealed.length - 1; at++) {
    const other = sealed[at] === 'A' ? 'B' : 'A';
    const forged = `${id}.${sealed.slice(0, at)}${other}${sealed.slice(at + 1)}`;
    expect(open(forged, secret, [key]), `${at}`).toBeNull();
  }
  for (const strange of ['', '3', '3.', '3.AAAA', 'x.y.z'])
    expect(open(strange, secret, [key])).toBeNull();
});

interface Reply {
  readonly status: number | undefined;
  readonly location: string;
  readonly cookie: string;
  readonly html: string;
}

/** Sends a request. Every name below localhost is this machine, as in browsers. */
function ask(
  url: string,
  { cookie = '', form }: { cookie?: string; form?: string } = {},
): Promise<Reply> {
  const { host, port, pathname, search } = new URL(url);
  const method = form === undefined ? 'GET' : 'POST';
  return new Promise((resolve, reject) => {
    const request = httpRequest({
      host: '127.0.0.1',
      port,
      path: pathname + search,
      method,
      headers: { host, cookie },
    });
    request.once('error', reject);
    request.once('response', (response) => {
      const { location = '', 'set-cookie': cookies = [] } = response.headers;
      const reply = {
        status: response.statusCode,
        location: location === '' ? '' : new URL(location, url).href,
        cookie: cookies[0]?.split(';')[0] ?? '',
      };
      readText(response).then((html) => resolve({ ...reply, html }), reject);
    });
    request.end(form);
  });
}

test('a login begins in one browser and ends in another, and every node knows the user', async () => {
  using folder = new Folder();
  const [port = 0] = await findFreePorts('127.0.0.1', 1);
  const program = path.join(REPO_ROOT, 'examples/sessions/start.js');
  const lines: string[] = [];
  await folder.start(/node4: /u, [program, 'data', `${port}`], (line) => lines.push(line));
  const homes = [0, 1, 2, 3].map((at) => `http://localhost:${port + at}`);

  const begun = await ask(`${homes[1]}/login`, { form: 'user=%3Cada%3E' });
  expect(new URL(begun.location).hostname).toBe('node2.localhost');
  const waiting = await ask(begun.location);
  const [, wait = '', next = ''] = /\["([^"]+)","([^"]+)"\]/u.exec(waiting.html) ?? [];
  const [, code = ''] = /<code>(\d\d)</u.exec(waiting.html) ?? [];
  expect((await ask(next)).html).toContain('not confirmed yet');

  const [, link = ''] = /mail to "<ada>": (\S+)/u.exec(lines.join('')) ?? [];
  const asked = await ask(link);
  expect(asked.html).toContain(code);
  expect(asked.html).toContain('Log in as &#60;ada&#62;?');
  const confirmed = ask(wait);
  expect((await ask(link.replace(/secret=.*/u, 'secret=0'), { form: '' })).status).toBe(403);
  expect((await ask(link, { form: '' })).html).toContain('Go on in the browser where you began');
  expect((await confirmed).status).toBe(200);

  const entered = await ask(next);
  expect((await ask(next)).status).toBe(403);
  let { cookie } = entered;
  for (const [at, home] of homes.entries()) {
    const seen = await ask(home, { cookie });
    expect(seen.html).toContain(`visit ${at + 1}.`);
    expect(seen.html).toContain(`node${at + 1}`);
    ({ cookie } = seen);
  }

  // An open page at one node learns of a logout at another, and not before.
  const events = await fetch(`http://127.0.0.1:${port}/events`, { headers: { cookie } });
  let received = '';
  const ended = events.text().then((body) => (received = body));
  await ask(`${homes[1]}/`, { cookie });
  expect(received).toBe('');
  await ask(`${homes[2]}/logout`, { cookie, form: '' });
  expect(await ended).toBe('data: ended\n\n');
  expect((await ask(`${homes[0]}/`, { cookie })).html).toContain('Send me a link');
});

const browser = findBrowser();
const why = browser === null ? ': SKIPPED, no browser in PATH (apt-get install chromium)' : '';

function shows(tab: Tab, wanted: string): Promise<void> {
  return expect.poll(() => tab.text(), { timeout: 60_000 }).toContain(wanted);
}

test.skipIf(browser === null)(
  `all open pages follow a logout${why}`,
  { tags: ['long'] },
  async () => {
    using folder = new Folder();
    const [port = 0] = await findFreePorts('127.0.0.1', 1);
    const program = path.join(REPO_ROOT, 'examples/sessions/start.js');
    let output = '';
    await folder.start(/node4: /u, [program, 'data', `${port}`], (line) => (output += line));
    await using running = await Browser.start(browser as string);

    const first = await running.open(`http://localhost:${port}/`);
    await shows(first, 'Send me a link');
    await first.evaluate('document.forms[0].user.value = "ada"; document.forms[0].submit()');
    await shows(first, 'Open the link');
    const [, link = ''] = /mail to "ada": (\S+)/u.exec(output) ?? [];
    await ask(link, { form: '' });
    await shows(first, 'Kia ora, ada');

    // A browser opens only six connections to a server.
    const tabs = [first];
    while (tabs.length < 8) {
      const tab = await running.open(`http://localhost:${port}/`);
      await shows(tab, 'Kia ora, ada');
      tabs.push(tab);
    }
    const other = await running.open(`http://localhost:${port + 1}/`);
    await shows(other, 'Kia ora, ada');
    await other.evaluate('document.forms[0].submit()');
    for (const tab of tabs) await shows(tab, 'Send me a link');
  },
);
