/** Drives a headless browser by its DevTools protocol, and serves pages to it. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findTool } from '../../scripts/test/tools.mjs';

/** The path of a browser; null if none is installed. */
export function findBrowser(): string | null {
  return findTool('chromium');
}

export const BROWSER_FLAGS: readonly string[] = [
  '--headless',
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--no-first-run',
  // The browser would otherwise contact its maker's servers.
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
  // The browser's sandbox does not work for root.
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
];

interface Answer {
  readonly id?: number;
  readonly result?: { readonly result?: { readonly value?: unknown } };
}

/** One page. */
export class Tab {
  readonly #socket: WebSocket;
  #calls = 0;

  private constructor(socket: WebSocket) {
    this.#socket = socket;
  }

  static async connect(address: string): Promise<Tab> {
    const socket = new WebSocket(address);
    await once(socket, 'open');
    return new Tab(socket);
  }

  /** The value of an expression in the page; undefined while another page is being loaded. */
  evaluate(expression: string): Promise<unknown> {
    const id = ++this.#calls;
    return new Promise((resolve) => {
      const hear = (data: unknown): void => {
        const answer = JSON.parse(String(data)) as Answer;
        if (answer.id !== id) return;
        this.#socket.off('message', hear);
        resolve(answer.result?.result?.value);
      };
      this.#socket.on('message', hear);
      this.#socket.send(JSON.stringify({ id, method: 'Runtime.evaluate', params: { expression } }));
    });
  }

  /** The text that a reader sees. */
  async text(): Promise<string> {
    return String(await this.evaluate('document.body?.innerText'));
  }
}

export class Browser implements RunningBrowser {
  readonly ended: Promise<unknown>;
  readonly #process: ChildProcess;
  readonly #profile: string;
  readonly #home: string;

  private constructor(running: ChildProcess, profile: string, home: string) {
    this.ended = once(running, 'exit');
    this.#process = running;
    this.#profile = profile;
    this.#home = home;
  }

  static async start(program: string, url = 'about:blank'): Promise<Browser> {
    const profile = mkdtempSync(path.join(tmpdir(), 'tangaroa-browser-'));
    const own = [`--user-data-dir=${profile}`, '--remote-debugging-port=0'];
    const running = spawn(program, [...BROWSER_FLAGS, ...own, url], {
      stdio: ['ignore', 'ignore', 'pipe'],
      // Chromium puts a socket into this folder, and aborts if that path has more than 107 bytes.
      env: { ...process.env, TMPDIR: '/tmp' },
    });
    let said = '';
    for await (const part of running.stderr) {
      said += String(part);
      const [, host] = /DevTools listening on ws:\/\/([^/]+)\//u.exec(said) ?? [];
      if (host !== undefined) return new Browser(running, profile, `http://${host}`);
    }
    throw new Error(`the browser ended: ${said}`);
  }

  async open(url: string): Promise<Tab> {
    const asked = await fetch(`${this.#home}/json/new?${url}`, { method: 'PUT' });
    const { webSocketDebuggerUrl } = (await asked.json()) as { webSocketDebuggerUrl: string };
    return Tab.connect(webSocketDebuggerUrl);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill();
    await this.ended;
    // Chromium's child processes may still write. Unlike `rmSync`, `rm` lists the directory again at each retry.
    await rm(this.#profile, { recursive: true, force: true, maxRetries: 10 });
  }
}

export interface Site {
  /** The content of pages and scripts, by their paths. */
  readonly content: Readonly<Record<string, string>>;
  /** The folders to serve, by the beginning of their paths. */
  readonly folders: Readonly<Record<string, string>>;
}

/** The folders of a project in which npm has installed the package's archive. */
export const INSTALLED_PACKAGES: Site['folders'] = {
  '/node_modules/tangaroa/dist/': path.join(REPO_ROOT, 'dist'),
  '/node_modules/@noble/': path.join(REPO_ROOT, 'node_modules/@noble'),
};

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css',
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.json': 'application/json',
};

async function contentAt(site: Site, location: string): Promise<string | null> {
  const content = site.content[location];
  if (content !== undefined) return content;
  const folder = Object.keys(site.folders).find((prefix) => location.startsWith(prefix));
  if (folder === undefined) return null;
  return readFile(path.join(site.folders[folder] ?? '', location.slice(folder.length)), 'utf8');
}

/** A browser that shows a page until it is disposed of. */
export interface RunningBrowser extends AsyncDisposable {
  readonly ended: Promise<unknown>;
}

/** Opens `/index.html`, and returns the first text that its script posts to `/said`. By default `browser` is Chromium. */
export async function visit(
  browser: string,
  site: Site,
  start = (program: string, url: string): Promise<RunningBrowser> => Browser.start(program, url),
): Promise<string> {
  let hear: (said: string) => void = () => undefined;
  const said = new Promise<string>((resolve) => (hear = resolve));
  const answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const location = request.url ?? '/';
    if (location === '/said') hear(await text(request));
    const content = await contentAt(site, location);
    const type = TYPES[path.extname(location)] ?? 'text/plain';
    response.writeHead(content === null ? 404 : 200, { 'content-type': type }).end(content ?? '');
  };
  const server = createServer((request, response) => void answer(request, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  try {
    await using running = await start(browser, `http://127.0.0.1:${port}/index.html`);
    return await Promise.race([said, running.ended.then(() => 'the browser ended')]);
  } finally {
    server.closeAllConnections();
    server.close();
  }
}
