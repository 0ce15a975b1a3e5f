/**
 * Runs the example for a browser in one, with a real cluster in which one node sends nonsense. A page also checks
 * receipts.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { limits } from '../../src/base/limits.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { BLOCKS, isForPage } from './blocks.ts';
import { findBrowser, INSTALLED_PACKAGES, visit } from './browser.ts';

const browser = findBrowser();
const why = browser === null ? ': SKIPPED, no browser in PATH (apt-get install chromium)' : '';

/** Chooses the key file as soon as the page waits for it, and reports what the page then shows, or the error. */
const userWith = (key: string): string => `
  const say = (text) => fetch('/said', { method: 'POST', body: text });
  addEventListener('error', ({ message }) => say(message));
  addEventListener('unhandledrejection', ({ reason }) => say(String(reason)));
  new MutationObserver(() => {
    const shown = document.body.innerText;
    if (shown.includes('visits')) say(shown);
  }).observe(document.documentElement, { childList: true, subtree: true });
  const input = document.querySelector('input');
  const chosen = new DataTransfer();
  chosen.items.add(new File([${JSON.stringify(key)}], 'writer.key'));
  input.files = chosen.files;
  input.addEventListener = (type, listener) => listener(new Event(type));
`;

let cluster: RealCluster;
let faulty: WebSocketServer;
let dialed = 0;

beforeAll(async () => {
  if (browser === null) return;
  cluster = await RealCluster.make();
  await cluster.start('node1', 'node2', 'node3');
  const address = cluster.genesis.document.voters.find(({ id }) => id === 'node4')?.address ?? '';
  faulty = new WebSocketServer({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
  faulty.on('connection', (socket) => {
    dialed++;
    socket.on('error', () => undefined);
    socket.send(dialed % 2 === 0 ? new Uint8Array(limits.frameBytesMax + 1) : 'text');
  });
});

afterAll(async () => {
  for (const socket of faulty?.clients ?? []) socket.terminate();
  faulty?.close();
  await cluster?.[Symbol.asyncDispose]();
});

test.skipIf(browser === null)(`the example for a browser${why}`, async () => {
  const page = BLOCKS.find(({ language }) => language === 'html')?.text ?? '';
  const script = BLOCKS.find((block) => block.language === 'js' && isForPage(block))?.text ?? '';
  const read = (file: string): string => readFileSync(path.join(cluster.directory, file), 'utf8');
  const said = await visit(browser as string, {
    content: {
      '/index.html': `${page}<script>${userWith(read('clients/writer.key'))}</script>`,
      '/app.js': script,
      '/genesis.json': read('genesis.json'),
    },
    folders: INSTALLED_PACKAGES,
  });
  expect(said).toMatch(/visits: 1$/mu);
  expect(dialed).toBeGreaterThan(0);
});

const CHECKS_RECEIPT = `
  import {
    parseEpochs, parseGenesis, portableDigest as digest, portableEd25519 as ed25519, verifyReceipt,
  } from 'tangaroa/client';
  const read = async (file) => (await fetch(file)).text();
  const { genesis } = parseGenesis(await read('genesis.json'), digest);
  const { epochs } = parseEpochs(await read('epochs.json'), genesis, { digest, ed25519 });
  const text = await read('put.json');
  const key = 'greeting';
  const checks = [text, text.replace('A', 'B')].map((each) =>
    verifyReceipt(each, genesis, { digest, ed25519 }, epochs, { key }));
  await fetch('/said', { method: 'POST', body: checks.map(({ ok }) => ok).join() });
`;

test.skipIf(browser === null)(`a receipt is checked in a browser${why}`, async () => {
  const page = BLOCKS.find(({ language }) => language === 'html')?.text ?? '';
  const files = ['genesis.json', 'epochs.json', 'put.json'];
  const read = (file: string): string =>
    readFileSync(path.join(REPO_ROOT, 'test/fixtures/receipts', file), 'utf8');
  const said = await visit(browser as string, {
    content: {
      ...Object.fromEntries(files.map((file) => [`/${file}`, read(file)])),
      '/index.html': page,
      '/app.js': CHECKS_RECEIPT,
    },
    folders: INSTALLED_PACKAGES,
  });
  expect(said).toBe('true,false');
});
