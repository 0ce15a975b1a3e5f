/**
 * `npm run playground`: bundles the page, and serves it on a free port of this machine. With `--out DIR` it writes the
 * page as files instead, which any web server can serve under any path.
 */
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { join, resolve } from 'node:path';
import process from 'node:process';
import { parseArgs } from 'node:util';
import { rolldown } from 'rolldown';
import { root } from './lib/run.mjs';

const USAGE = `npm run playground [-- --out DIR]
  --out DIR   write index.html, playground.css and playground.js there, for any web server
`;

/** @type {Readonly<Record<string, string>>} */
const TYPES = {
  'index.html': 'text/html; charset=utf-8',
  'playground.css': 'text/css; charset=utf-8',
  'playground.js': 'text/javascript; charset=utf-8',
};

/** Writes the page into a folder. @param {string} directory */
async function write(directory) {
  mkdirSync(directory, { recursive: true });
  const page = join(root, 'scripts/playground/page');
  for (const name of ['index.html', 'playground.css'])
    copyFileSync(join(page, name), join(directory, name));
  const bundle = await rolldown({
    input: join(page, 'main.ts'),
    platform: 'browser',
    onLog(level, { message }) {
      throw new Error(`${level}: ${message}`);
    },
  });
  // Unlike a module, a classic script also runs in a page that was opened as a file.
  await bundle.write({ file: join(directory, 'playground.js'), format: 'iife', minify: true });
  await bundle.close();
}

/** Serves the page until the process is stopped. @param {string} directory */
function serve(directory) {
  const files = new Map(
    Object.keys(TYPES).map((name) => [`/${name}`, readFileSync(join(directory, name))]),
  );
  const server = createServer(({ url = '/' }, response) => {
    const path = url === '/' ? '/index.html' : url.replace(/\?.*$/u, '');
    const content = files.get(path);
    const type = TYPES[path.slice(1)] ?? 'text/plain';
    response.writeHead(content === undefined ? 404 : 200, { 'content-type': type });
    response.end(content ?? 'There is nothing here.\n');
  });
  server.listen(0, '127.0.0.1', () => {
    const address = server.address();
    const port = typeof address === 'object' ? address?.port : address;
    const url = `http://127.0.0.1:${port}/`;
    process.stdout.write(`Playground: ${url} (Ctrl-C ends it)\n`);
    if (process.stdout.isTTY) openBrowser(url);
  });
}

/**
 * Opens the page in a browser. The program prints the address as well, for machines without one.
 *
 * @param {string} url
 */
function openBrowser(url) {
  /** @type {Partial<Record<NodeJS.Platform, string>>} */
  const programs = { darwin: 'open', win32: 'explorer' };
  const program = programs[process.platform] ?? 'xdg-open';
  spawn(program, [url], { stdio: 'ignore', detached: true })
    .on('error', () => undefined)
    .unref();
}

/** @returns {{ out?: string, help?: boolean }} */
function readArguments() {
  try {
    return parseArgs({ options: { out: { type: 'string' }, help: { type: 'boolean' } } }).values;
  } catch (error) {
    process.stderr.write(
      `playground: ${error instanceof Error ? error.message : String(error)}\n${USAGE}`,
    );
    process.exit(2);
  }
}

const { out, help = false } = readArguments();
if (help) process.stdout.write(USAGE);
else if (out === undefined) {
  const directory = join(root, 'dist/playground-page');
  rmSync(directory, { recursive: true, force: true });
  await write(directory);
  serve(directory);
} else {
  const directory = resolve(out);
  try {
    await write(directory);
    process.stdout.write(`Wrote index.html, playground.css and playground.js to ${directory}\n`);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    process.stderr.write(`playground: cannot write to ${directory}: ${reason}. Name a folder.\n`);
    process.exitCode = 1;
  }
}
