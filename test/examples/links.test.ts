import path from 'node:path';
import { expect, test } from 'vitest';
import { groupOf } from '../../examples/links/links.js';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from './folder.ts';

const PATIENCE = { timeout: 60_000 };
const NAMES = ['docs', 'wiki', 'news', 'mail'];

test('every web server finds a key in the same group, now and later', () => {
  const groups = ['a', 'b'];
  expect(NAMES.map((name) => groupOf(name, groups))).toEqual(['a', 'a', 'b', 'b']);
  const many = Array.from({ length: 1_000 }, (_, i) => groupOf(`key-${i}`, groups));
  const inFirst = many.filter((group) => group === 'a').length;
  expect(inFirst).toBeGreaterThan(400);
  expect(inFirst).toBeLessThan(600);
});

interface Reply {
  readonly status: number;
  readonly location: string | null;
  readonly html: string;
}

async function askOnce(url: string, init: RequestInit = {}): Promise<Reply> {
  const response = await fetch(url, { ...init, redirect: 'manual' });
  const { status, headers } = response;
  return { status, location: headers.get('location'), html: await response.text() };
}

/** Repeats the request while the group is not available, because it may have to elect a leader first. */
async function ask(url: string, init: RequestInit = {}): Promise<Reply> {
  const reply = await askOnce(url, init);
  return reply.status === 503 ? ask(url, init) : reply;
}

function formOf(name: string, url: string): RequestInit {
  return { method: 'POST', body: new URLSearchParams({ name, url }) };
}

function save(server: string, name: string, url: string): Promise<Reply> {
  return ask(server, formOf(name, url));
}

test(
  'every web server finds all links of a group that has a quorum',
  { tags: 'long' },
  async () => {
    using folder = new Folder();
    const [port = 0] = await findFreePorts('127.0.0.1', 1);
    let said = '';
    const program = path.join(REPO_ROOT, 'examples/links/start.js');
    await folder.start(/web2: /u, [program, 'data', `${port}`], (text) => (said += text));
    const [first, second] = [`http://127.0.0.1:${port}/`, `http://127.0.0.1:${port + 1}/`];
    const processOf = (node: string): number =>
      Number(new RegExp(`^${node} runs as process (\\d+)$`, 'mu').exec(said)?.[1]);

    const listed = async (): Promise<string> => (await ask(second)).html;

    for (const name of NAMES) {
      const url = `https://example.org/${name}`;
      expect(await save(first, name, url)).toMatchObject({ status: 201 });
      expect(await ask(second + name)).toMatchObject({ status: 302, location: url });
    }
    const both = await Promise.all([
      save(first, 'race', 'https://example.org/1'),
      save(second, 'race', 'https://example.org/2'),
    ]);
    expect(new Set(both.map(({ status }) => status))).toEqual(new Set([201, 409]));

    // Invalid requests get an error.
    expect(await ask(`${first}missing`)).toMatchObject({ status: 404 });
    expect(await ask(`${first}%ff`)).toMatchObject({ status: 404 });
    expect(await ask(`${first}docs`, { method: 'DELETE' })).toMatchObject({ status: 405 });
    expect(await save(first, 'code', 'javascript:alert(1)')).toMatchObject({ status: 400 });
    expect(await save(first, 'long', `https://x/${'x'.repeat(9_000)}`)).toMatchObject({
      status: 413,
    });
    const strange = await save(first, '<b>', 'https://example.org/');
    expect(strange.status).toBe(400);
    expect(strange.html).toContain('“&#60;b&#62;” is not a name');
    await save(first, 'text', `https://example.org/?'&amp;`);
    await expect.poll(listed, PATIENCE).toContain('https://example.org/?%27&#38;amp;');

    // Group a goes on without one node.
    process.kill(processOf('a1'), 'SIGKILL');
    expect(await ask(`${first}docs`)).toMatchObject({ status: 302 });
    expect(await save(second, 'docs', 'https://example.org/docs')).toMatchObject({ status: 201 });

    // Without two nodes, group a reports this, and group b goes on.
    process.kill(processOf('a2'), 'SIGKILL');
    await expect.poll(() => said, PATIENCE).toContain('a2 has ended');
    const refused = await askOnce(first, formOf('docs', 'https://example.org/docs'));
    expect(refused.status).toBe(503);
    expect(refused.html).toContain('Group a has no quorum without a1 and a2. Your link may be');
    expect(await ask(`${first}news`)).toMatchObject({ status: 302 });
    await expect.poll(listed, PATIENCE).toContain('<a href="/news">');
    expect(await listed()).toContain('Group a has no quorum without a1 and a2.');

    // The command that was printed brings the group back.
    const [, ...command] = /a1 has ended\. Start it again: node (\S+) (\S+)/u.exec(said) ?? [];
    await folder.start(/a1 runs/u, command);
    expect(await ask(`${second}docs`)).toMatchObject({ status: 302 });
    await folder.stop();
    expect(() => process.kill(processOf('b1'), 0)).toThrow('ESRCH');
  },
);
