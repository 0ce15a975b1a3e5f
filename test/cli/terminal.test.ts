/** Tests that text of other parties cannot control a terminal. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { withControlEscaping } from '../../src/cli/output/terminal.ts';
import { AdminCommandFixture } from './fake-cluster.ts';
import { fakeSink } from './fake-world.ts';

const HOSTILE = 'a\u001b[2K\rb\u009b8m\u007f\u202ec\u001b]52;c;eA==\u0007';
const CONTROL = /(?![\n\t])[\p{Cc}\u202e]/u;

test('a value of another client reaches a terminal escaped, and a program unchanged', async () => {
  using stage = await AdminCommandFixture.make();
  await stage.out('put', 'k', HOSTILE, '-k', 'alice');
  stage.isTerminal = true;
  for (const command of [['get', 'k'], ['get', 'k', '--json'], ['scan'], ['export']]) {
    const out = await stage.out(...command, '-k', 'alice');
    expect(out).toContain('\\u009b8m');
    expect(out).not.toMatch(CONTROL);
  }
  stage.isTerminal = false;
  expect(await stage.out('scan', '-k', 'alice')).not.toMatch(CONTROL);
  expect(await stage.out('get', 'k', '-k', 'alice')).toBe(`${HOSTILE}\n`);
  expect(await stage.out('export', '-k', 'alice')).toContain('\u009b8m');
});

test('escaped JSON has the same content', { tags: 'long' }, async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), async (text) => {
      const sink = fakeSink();
      await withControlEscaping(sink).write(JSON.stringify(text + HOSTILE));
      expect(JSON.parse(sink.text())).toBe(text + HOSTILE);
      expect(sink.text()).not.toMatch(CONTROL);
    }),
  );
});

test('only a terminal gets the colours of this program', async () => {
  const [terminal, pipe] = [fakeSink({ isTerminal: true }), fakeSink()];
  const text = terminal.style('bold', terminal.style('red', 'x'));
  for (const sink of [terminal, pipe]) await withControlEscaping(sink).write(text);
  expect(terminal.text()).toBe(text);
  expect(pipe.text()).not.toMatch(CONTROL);
});
