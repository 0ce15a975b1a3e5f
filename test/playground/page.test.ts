/**
 * Tests the built page in a real browser: each lesson shows what its text claims, and a seed gives the same run as in
 * Node.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LESSONS } from '../../scripts/playground/lessons/lessons.ts';
import { formatPageRoute } from '../../scripts/playground/run/link.ts';
import { allNodeNames } from '../../scripts/playground/run/setup.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import { findBrowser, visit } from '../docs/browser.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

const root = fileURLToPath(new URL('../../', import.meta.url));
const browser = findBrowser();
const why = browser === null ? ': SKIPPED, no browser in PATH (apt-get install chromium)' : '';

/** The actions of a visitor, as functions for the scripts below. */
const VISITOR = `
  const say = (what) => fetch('/said', { method: 'POST', body: JSON.stringify(what) });
  addEventListener('error', ({ message }) => say({ error: message }));
  addEventListener('unhandledrejection', ({ reason }) => say({ error: String(reason) }));
  const $$ = (selector) => [...document.querySelectorAll(selector)];
  const textsOf = (selector) => $$(selector).map((element) => element.textContent);
  const button = (text) => $$('button').find((each) => each.textContent.startsWith(text));
  const until = async (find) => {
    for (const endMs = performance.now() + 240000; performance.now() < endMs; ) {
      const found = find();
      if (found) return found;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
    throw new Error('waited 4 minutes for ' + find);
  };
`;

let directory: string;

beforeAll(() => {
  directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-playground-'));
  execFileSync(process.execPath, [`${root}scripts/playground.mjs`, '--out', directory]);
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Opens the page at an address, and returns what the script says. */
async function open(hash: string, script: string): Promise<unknown> {
  const go = `<script>history.replaceState(null, '', ${JSON.stringify(hash)});</script>`;
  const visitor = `<script>${VISITOR}(async () => say(await (async () => {${script}})()))();</script>`;
  const read = (name: string): string => readFileSync(path.join(directory, name), 'utf8');
  const page = read('index.html').replace('<head>', `<head>${go}`);
  const content = {
    '/index.html': page.replace('</body>', `${visitor}</body>`),
    '/playground.css': read('playground.css'),
    '/playground.js': read('playground.js'),
  };
  return JSON.parse(await visit(browser ?? '', { content, folders: {} }));
}

test('it consists of three files', () => {
  expect(readdirSync(directory).sort()).toEqual(['index.html', 'playground.css', 'playground.js']);
});

test.skipIf(browser === null).for(LESSONS)(
  `lesson $name ends as described in its text${why}`,
  async (lesson) => {
    const steps = await open(
      formatPageRoute({ type: 'lesson', name: lesson.name }),
      `const steps = [];
    for (;;) {
      const title = await until(() => document.querySelector('#guide h2'));
      (await until(() => button('Skip') ?? button('Watch again'))).click();
      await until(() => button('Watch again') && !$$('.awaited').length);
      steps.push([title.textContent, textsOf('.seen').length]);
      const next = button('Next step');
      if (!next) {
        // A visitor who goes back sees the text of that time.
        const slider = document.querySelector('#clock input');
        slider.value = 0;
        slider.dispatchEvent(new Event('input'));
        const titleOf = () => document.querySelector('#guide h2').textContent;
        await until(() => titleOf() === steps[0][0]);
        button('Watch again').click();
        await until(() => titleOf() === steps[1][0] && document.querySelector('[title=Play]'));
        return steps;
      }
      next.click();
      await until(() => document.querySelector('#guide h2') !== title && !button('Next step'));
    }`,
    );
    expect(steps).toEqual(
      lesson.steps.map(({ title, expectedEvents: sights }) => [title, sights.length]),
    );
  },
);

test.skipIf(browser === null).for([
  { protocol: 'tangaroa', seed: 403 },
  { protocol: 'raft', seed: 8 },
] as const)(
  `seed $seed of $protocol is the same run as in Node${why}`,
  async ({ protocol, seed }) => {
    const fixed = { ...NO_PLAN_OVERRIDES, protocol };
    const { steps, schedule } = await runSeed(seed, NODE_RUNTIME, fixed);
    const said = await open(
      formatPageRoute({ type: 'seed', seed, fixed }),
      `return until(() => textsOf('#outcome').find((text) => text.includes('schedule')));`,
    );
    expect(said).toContain(`steps ${steps}, schedule ${schedule}.`);
  },
);

test.skipIf(browser === null)(
  `the time continues after a minute, and can start again${why}`,
  async () => {
    const said = await open(
      formatPageRoute({ type: 'run', setup: { seed: 41, nodes: 4 }, actions: [], atMs: 59_990 }),
      `const shown = () => parseFloat(document.querySelector('#clock .time')?.textContent);
    await until(() => shown() > 60);
    const legend = document.querySelector('.legend').textContent;
    document.querySelector('#clock .restart').click();
    await until(() => shown() < 10);
    history.replaceState(null, '', '#seed=41&nodes=4&at=0');
    await until(() => shown() > 0.05);
    document.querySelector('#clock .restart').click();
    await until(() => shown() < 0.05);
    await until(() => shown() > 0.05);
    document.querySelector('#lessons [aria-current]').click();
    await until(() => shown() < 0.05);
    return legend;`,
    );
    expect(said).toMatch(/A: AppendEntries.*N: Refusal.*V: Vote/u);
  },
);

test.skipIf(browser === null)(
  `at 1366×768, the playback bar does not cover "Make it lie"${why}`,
  async () => {
    const route = formatPageRoute({
      type: 'run',
      setup: { seed: 41, nodes: 4 },
      actions: [],
      atMs: 0,
    });
    const page = `<iframe src="/site/index.html${route}" width="1366" height="768"></iframe>
    <script type="module">${VISITOR}
      const inner = () => document.querySelector('iframe').contentDocument;
      await until(() => inner().querySelector('.choices input'));
      const lie = [...inner().querySelectorAll('button')].find((each) => each.textContent === 'Make it lie');
      say([lie.getBoundingClientRect().bottom, inner().querySelector('#clock').getBoundingClientRect().top]);
    </script>`;
    const site = { content: { '/index.html': page }, folders: { '/site/': directory } };
    const [buttonBottom, barTop] = JSON.parse(await visit(browser ?? '', site)) as [number, number];
    expect(buttonBottom).toBeGreaterThan(0);
    expect(buttonBottom).toBeLessThan(barTop);
  },
);

test.skipIf(browser === null)(`the last node that can be added can be removed${why}`, async () => {
  const setup = { seed: 41, nodes: 4 };
  const spare = allNodeNames(setup).slice(setup.nodes);
  const actions = spare.map((node, i) => {
    return { atMs: 600 + 900 * i, action: { type: 'add', node } } as const;
  });
  const said = await open(
    formatPageRoute({ type: 'run', setup, actions, atMs: 4_000 }),
    `const boxes = () => $$('.choices input');
    await until(() => boxes().length === 7);
    const last = boxes()[6];
    last.focus();
    last.click();
    const remove = await until(() => button('Remove n7'));
    const hasFocus = document.activeElement === last;
    remove.click();
    await until(() => boxes().length === 6);
    return [hasFocus, textsOf('.free button').filter((text) => /Add|Remove|Replace/.test(text))];`,
  );
  expect(said).toEqual([true, ['Add n7']]);
});

test.skipIf(browser === null)(
  `values from a link are shown as text, not as HTML${why}`,
  async () => {
    const setup = { seed: 41, nodes: 4 };
    const action = {
      type: 'write',
      client: 'Ana',
      node: null,
      key: '<b>',
      value: '<img src=x>',
    } as const;
    const said = await open(
      formatPageRoute({ type: 'run', setup, actions: [{ atMs: 100, action }], atMs: 300 }),
      `await until(() => textsOf('.clients .name').some((text) => text.includes('<img')));
    return [$$('main img, main b b').length, textsOf('.clients .name')[0]];`,
    );
    expect(said).toEqual([0, 'Ana: <b>=<img src=x>']);
  },
);
