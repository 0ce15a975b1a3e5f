/**
 * A user logs in with a real browser, and confirms it in another program.
 *
 * @module-tag long
 */
import path from 'node:path';
import { expect, test } from 'vitest';
import { freePorts } from '../../src/network/free-ports.ts';
import { ROOT } from '../../scripts/cluster/real-cluster.ts';
import { findBrowser } from '../docs/browser.ts';
import { Browser } from './browser.ts';
import type { Tab } from './browser.ts';
import { Folder } from './folder.ts';

const browser = findBrowser();
const why = browser === null ? ': SKIPPED, no browser in PATH (apt-get install chromium)' : '';
const PATIENCE = { timeout: 60_000 };
const CLICK = 'document.querySelector("button").click()';

function shows(tab: Tab, text: string): Promise<void> {
  return expect.poll(() => tab.text(), PATIENCE).toContain(text);
}

test.skipIf(browser === null)(
  `a login begins in a browser and is confirmed elsewhere, and open pages follow${why}`,
  async () => {
    using folder = new Folder();
    const [port = 0] = await freePorts('127.0.0.1', 1);
    const example = path.join(ROOT, 'examples/login');
    await folder.start(/web2: /u, [path.join(example, 'start.js'), 'data', `${port}`]);
    const [first, second] = [`http://localhost:${port}/`, `http://localhost:${port + 1}/`];
    await using running = await Browser.start(browser as string);

    const page = await running.open(first);
    await shows(page, 'Who are you?');
    await page.evaluate(CLICK);
    await shows(page, 'Confirm this login');
    const [code = ''] = /\b[A-Z]{8}\b/u.exec(await page.text()) ?? [];
    const confirm = [path.join(example, 'confirm.js'), code, '<i>Ana</i>', 'data'];
    expect(await folder.run(...confirm)).toContain('is logged in');
    // The page goes on by itself, and shows the name as text.
    await shows(page, 'Kia ora, <i>Ana</i>');
    // A code counts once.
    await expect(folder.run(...confirm)).rejects.toThrow('Command failed');

    const other = await running.open(second);
    await shows(other, 'Kia ora, <i>Ana</i>');
    await shows(other, 'Served by web2');
    expect(await page.evaluate('document.cookie')).toBe('');
    const forged = await fetch(`${second}logout`, { method: 'POST' });
    expect(forged.status).toBe(403);
    // A browser opens only six connections to a server.
    const tabs = [page];
    while (tabs.length < 8) {
      const tab = await running.open(first);
      await shows(tab, 'Kia ora');
      tabs.push(tab);
    }
    await other.evaluate(CLICK);
    for (const tab of tabs) await shows(tab, 'Who are you?');
  },
);
