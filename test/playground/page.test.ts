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
import { ACTIONS_MAX, formatPageRoute } from '../../scripts/playground/run/link.ts';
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

/**
 * Shows the page in a frame of this width, and returns what the script says. There, `$$`, `textsOf` and `button` look
 * into the frame, `shown` is the time on its clock, and `reload` reloads it.
 */
async function openInFrame(width: number, hash: string, script: string): Promise<unknown> {
  const page = `<iframe src="/site/index.html${hash}" width="${width}" height="768"></iframe>
    <script type="module">${VISITOR.replace('document.', 'inner().')}
      const frame = document.querySelector('iframe');
      const inner = () => frame.contentDocument;
      const shown = () => textsOf('#clock .time')[0];
      const reload = async () => {
        const before = inner();
        frame.contentWindow.location.reload();
        await until(() => inner() !== before && $$('.verdict').length > 0);
      };
      await until(() => textsOf('.verdict')[0]);
      say(await (async () => {${script}})());
    </script>`;
  const site = { content: { '/index.html': page }, folders: { '/site/': directory } };
  return JSON.parse(await visit(browser ?? '', site));
}

/** A link to a paused run with these actions. */
function linkTo(atMs: number, ...actions: readonly string[]): string {
  const done = actions.map((action) => `&do=${encodeURIComponent(action)}`);
  return `#seed=41&nodes=4${done.join('')}&at=${atMs}&paused`;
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
    const [buttonBottom, barTop] = (await openInFrame(
      1366,
      linkTo(0),
      `return [button('Make it lie').getBoundingClientRect().bottom, $$('#clock')[0].getBoundingClientRect().top];`,
    )) as [number, number];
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

const EQUIVOCATION = ['700 lie n1 double-talk equivocate', '700 write Ana leader x 1'];

test.skipIf(browser === null).for([1366, 360])(
  `at a width of %i, each cluster shows its whole verdict${why}`,
  async (width) => {
    const said = await openInFrame(
      width,
      linkTo(2_000, ...EQUIVOCATION),
      `const visible = $$('.verdict, .tabs .state').filter((each) => each.getClientRects().length > 0);
      const isCut = (each) => each.scrollWidth > each.clientWidth || each.scrollHeight > each.clientHeight ||
        each.getBoundingClientRect().right > ${width};
      const after = { verdicts: textsOf('.verdict'), broken: $$('.verdict.broken').length,
        visible: visible.length, cut: visible.filter(isCut).length };
      const slider = $$('#clock input')[0];
      slider.value = 600;
      slider.dispatchEvent(new Event('input'));
      return { ...after, before: textsOf('.verdict b') };`,
    );
    expect(said).toEqual({
      verdicts: [
        expect.stringMatching(/^Broken: a forged write and logs that differ\. .* x=fake/u),
        expect.stringMatching(/^Nothing is broken\. n1 was caught .* defence at work/u),
      ],
      broken: 1,
      visible: width === 360 ? 3 : 2,
      cut: 0,
      before: ['Nothing is broken.', 'Nothing is broken.'],
    });
  },
);

test.skipIf(browser === null)(
  `a node's attacks are listed, and each can be ended${why}`,
  async () => {
    const said = await openInFrame(
      1366,
      linkTo(800, '700 lie n2 yes-man echo', '750 lie n2 - wrong-results'),
      `const lists = () => [textsOf('.active span'), textsOf('[data-protocol=tangaroa] .traitors li').slice(0, 1),
      textsOf('[data-protocol=tangaroa] .badge.lie')];
    const both = lists();
    button('End').click();
    await until(() => $$('.active li').length === 1);
    return [both, lists()];`,
    );
    const second = 'n2 runs wrong-results in Tangaroa';
    expect(said).toEqual([
      [
        ['n2 acknowledges entries that it lacks', second],
        ['n2 lies: echo, wrong-results'],
        ['2 lies'],
      ],
      [[second], ['n2 lies: wrong-results'], ['lies']],
    ]);
  },
);

test.skipIf(browser === null).for([
  { name: 'a run', hash: linkTo(900, ...EQUIVOCATION), first: '' },
  { name: 'a seed', hash: '#sim=8&protocol=raft&at=900&paused', first: '' },
  {
    name: 'a lesson',
    hash: '#lesson=same-lie',
    first: `for (const text of ['Skip', 'Next step', 'Skip', 'Next step', 'Play this']) {
      (await until(() => button(text))).click();
      await until(() => !button(text));
    }`,
  },
])(`a reload of $name returns to the same moment${why}`, async ({ hash, first }) => {
  const [start, before, after] = (await openInFrame(
    1366,
    hash,
    `const moment = () => [shown(), textsOf('#guide h2'), textsOf('.logs')].join();
    const start = moment();
    ${first}
    const began = shown();
    $$('#clock .forward')[0].click();
    await until(() => shown() !== began);
    const at = () => new URLSearchParams(frame.contentWindow.location.hash).get('at');
    await until(() => (at() / 1000).toFixed(2) + ' s' === shown());
    const before = moment();
    await reload();
    await new Promise((resolve) => setTimeout(resolve, 500));
    return [start, before, moment()];`,
  )) as readonly string[];
  expect(before).not.toBe(start);
  expect(after).toBe(before);
});

test.skipIf(browser === null)(
  `a node that Tangaroa has removed can be selected, and killed in Raft${why}`,
  async () => {
    const said = await openInFrame(
      1366,
      linkTo(5_000, '600 replace n2 n5'),
      `const nodes = (protocol) => $$('[data-protocol=' + protocol + '] .node').map((each) => each.dataset.node);
      const n2 = $$('[data-protocol=raft] [data-node=n2]')[0];
      n2.dispatchEvent(new Event('click'));
      const canRemove = button('Remove') !== undefined;
      button('Kill').click();
      await until(() => n2.classList.contains('down'));
      return [nodes('tangaroa'), canRemove];`,
    );
    expect(said).toEqual([['n1', 'n3', 'n4', 'n5'], false]);
  },
);

test.skipIf(browser === null)(`the keyboard's focus survives each action${why}`, async () => {
  const said = await openInFrame(
    360,
    linkTo(700),
    `const focused = [];
    const press = async (control, isDone) => {
      control.focus();
      control.click();
      await until(isDone);
      await new Promise((resolve) => setTimeout(resolve, 300));
      const { tagName, textContent } = inner().activeElement;
      focused.push(tagName === 'BUTTON' ? textContent.slice(0, 11) : tagName);
    };
    for (const _ of [1, 2]) $$('#clock .faster')[0].click();
    await press($$('.choices input')[1], () => !button('Kill').disabled);
    await press(button('Write'), () => $$('[title=Pause]').length);
    await press(button('Make it lie'), () => button('End'));
    await press(button('End'), () => !button('End'));
    await press(button('Plain Raft'), () => $$('[data-shown=raft]').length);
    await press(button('Add n5'), () => button('Add n6'));
    await press(button('Copy a link'), () => button('Close'));
    await press(button('Close'), () => !button('Close'));
    frame.contentWindow.location.hash = '#lesson=same-lie';
    await press(await until(() => button('Skip')), () => button('Next step'));
    await press(button('Next step'), () => button('Play this'));
    return focused;`,
  );
  expect(said).toEqual([
    'INPUT',
    'Write',
    'Make it lie',
    'SELECT',
    'Plain RaftN',
    'Add n6',
    'Copy a link',
    'SELECT',
    'Next step',
    'Play this s',
  ]);
});

test.skipIf(browser === null)(`Space plays and pauses, and presses no button${why}`, async () => {
  const said = await openInFrame(
    1280,
    linkTo(700),
    `const space = (control) => {
      control.focus();
      const event = new KeyboardEvent('keydown', { key: ' ', bubbles: true, cancelable: true });
      return [control.dispatchEvent(event) ? 'left to it' : 'taken', $$('#clock .play')[0].title];
    };
    const inRun = [button('Write'), $$('.node')[0], $$('#value')[0], $$('.choices input')[0]].map(space);
    frame.contentWindow.location.hash = '#lesson=same-lie';
    (await until(() => button('Skip'))).click();
    space(await until(() => button('Next step')));
    await new Promise((resolve) => setTimeout(resolve, 300));
    return [...inRun, textsOf('#guide h2')];`,
  );
  expect(said).toEqual([
    ['taken', 'Pause'],
    ['taken', 'Play'],
    ['left to it', 'Play'],
    ['left to it', 'Play'],
    ['Two clusters'],
  ]);
});

test.skipIf(browser === null)(`the playback bar hides no focused button${why}`, async () => {
  const said = await openInFrame(
    1280,
    linkTo(700),
    `$$('.choices input')[1].click();
    return $$('.free button:enabled').filter((each) => {
      each.focus();
      return each.getBoundingClientRect().bottom > $$('#clock')[0].getBoundingClientRect().top;
    }).map((each) => each.textContent);`,
  );
  expect(said).toEqual([]);
});

test.skipIf(browser === null)(
  `the page takes no action that its link cannot hold${why}`,
  async () => {
    const said = await openInFrame(
      1280,
      linkTo(10, ...Array.from({ length: ACTIONS_MAX - 1 }, () => '10 heal')),
      `for (const _ of [1, 2]) button('Restore all').click();
    await until(() => textsOf('#details')[0].includes('too long for a link'));
    await reload();
    return [new URLSearchParams(frame.contentWindow.location.hash).getAll('do').length, textsOf('#details')[0]];`,
    );
    expect(said).toEqual([ACTIONS_MAX, expect.not.stringContaining('cannot be read')]);
  },
);
