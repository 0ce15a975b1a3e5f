/**
 * The dashboard in a real browser, under its own Content-Security-Policy.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { Browser, BROWSER_FLAGS, findBrowser } from '../../docs/browser.ts';
import { CONFIGURATION, CONTRADICTION } from '../../health/reports.ts';
import { AdminPortFixture } from '../port/admin-port-fixture.ts';

const browser = findBrowser();
const why = browser === null ? ': SKIPPED, no browser in PATH (apt-get install chromium)' : '';
const run = promisify(execFile);

/** The text of the page after some seconds. */
async function visit(url: string): Promise<string> {
  const profile = mkdtempSync(path.join(tmpdir(), 'tangaroa-browser-'));
  try {
    const args = [
      ...BROWSER_FLAGS,
      `--user-data-dir=${profile}`,
      '--virtual-time-budget=5000',
      '--dump-dom',
      url,
    ];
    const { stdout } = await run(browser ?? '', args, { timeout: 120_000 });
    return stdout;
  } finally {
    rmSync(profile, { recursive: true, force: true, maxRetries: 10 });
  }
}

test.skipIf(browser === null)(
  `it names the leader, and shows names as text, not as HTML${why}`,
  async () => {
    const name = '<img src=x onerror=alert(1)>';
    const stage = new AdminPortFixture(0, name);
    stage.node.configuration = {
      ...CONFIGURATION,
      clients: CONFIGURATION.clients.map((client) => ({ ...client, name })),
    };
    stage.node.said = {
      missing: { node4: { forMs: 9_000, reason: '<script>alert(2)</script>' } },
    };
    await using running = await stage.start();
    const shown = await visit(running.url);
    expect(shown).toContain('Degraded: 3 of 4 voters');
    expect(shown).toContain('node1 leads. node4 has been unreachable from node1 for 9 s');
    expect(shown).not.toContain('<img');
    expect(shown.match(/<script/gu)).toHaveLength(1);
    expect(shown).toContain('&lt;img src=x onerror=alert(1)&gt;');
  },
);

test.skipIf(browser === null)(
  `it says which node lacks a link, if only that node lacks it${why}`,
  async () => {
    const stage = new AdminPortFixture();
    await using running = await stage.start();
    stage.node.said = { leader: 'node2', missing: { node2: { forMs: 9_000 } } };
    await expect.poll(async () => (await running.get('/readyz')).status).toBe(503);
    expect(await visit(running.url)).toContain('node1 does not reach node2');
    const missing = { node2: { forMs: 9_000 }, node3: { forMs: 9_000 } };
    stage.node.said = { leader: 'node2', missing };
    const shown = await visit(running.url);
    expect(shown).toContain(
      '<title>Writes are failing, as node1 sees it: no quorum. Bring back one of node2 and node3 · dev</title>',
    );
    expect(shown).toContain('no writes, term 5');
    // The node's last report as leader is too old to be shown.
    expect(shown).not.toMatch(/tag leads|which leads/u);
  },
);

test.skipIf(browser === null)(
  `its title names the nodes that signed contradictions${why}`,
  async () => {
    const stage = new AdminPortFixture();
    stage.node.said = { evidence: [{ ...CONTRADICTION, culprit: 'node3' }] };
    await using running = await stage.start();
    expect(await visit(running.url)).toContain('Available, but node3 signed contradictions');
  },
);

test.skipIf(browser === null)(`the cursor's readout has a singular${why}`, async () => {
  await using running = await new AdminPortFixture().start();
  await using chromium = await Browser.start(browser ?? '');
  const tab = await chromium.open(running.url);
  const readOneSample = `{
    const script = performance.getEntriesByType('resource').find(({ name }) => name.endsWith('/cursor.js'));
    if (script) import(script.name).then(({ updatePlotCursor }) => {
      const sample = { timeMs: 1, commandsPerSecond: 1, medianMs: null, slowMs: null };
      updatePlotCursor({ axis: { fromMs: 0, toMs: 2 }, samples: [sample] });
      document.getElementById('plots').dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowLeft' }));
      window.said = document.getElementById('readout').textContent;
    });
    window.said;
  }`;
  await expect
    .poll(() => tab.evaluate(readOneSample), { timeout: 60_000 })
    .toMatch(/: 1 command$/u);
});
