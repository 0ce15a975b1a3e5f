/**
 * Tests that every scenario has the outcome in its file. After an intended change, `SCENARIO_UPDATE=1 npx vitest run
 * --config test/vitest.config.ts test/scenario` writes the outcomes again. Read the diff.
 */
import { readFileSync, readdirSync, writeFileSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { InvariantViolation } from '../../scripts/sim/simulator/checkers/checker.ts';
import { parseScenario } from '../../scripts/sim/scenario/language.ts';
import { runScenario } from '../../scripts/sim/scenario/run.ts';

const UPDATE = 'SCENARIO_UPDATE=1 npx vitest run --config test/vitest.config.ts test/scenario';

const path = (name: string): string => fileURLToPath(new URL(name, import.meta.url));
const files = readdirSync(path('files')).filter((file) => file.endsWith('.scenario'));

test.each(files)('%s', (file) => {
  const text = readFileSync(path(`files/${file}`), 'utf8');
  const output = runScenario(text, file);
  if (process.env['SCENARIO_UPDATE'] === '1') writeFileSync(path(`files/${file}`), output);
  else expect(output, `something else came of it; if that is meant: ${UPDATE}`).toBe(text);
});

test('every scenario begins with a description, and names the mutants that it detects', () => {
  for (const file of files) {
    const text = readFileSync(path(`files/${file}`), 'utf8');
    expect(text.split('\n').slice(0, 3), file).toEqual([
      expect.stringMatching(/^# \S/u),
      '#',
      expect.stringMatching(/^# \S/u),
    ]);
    expect(parseScenario(text, file).breaks, file).not.toEqual([]);
  }
});

test('the example of docs/testing.md is a scenario', () => {
  const page = readFileSync(path('../../docs/testing.md'), 'utf8');
  const [, name = '', script = ''] =
    /`(test\/scenario\/\S+\.scenario)`[^`]*```\n(.*?)```/su.exec(page) ?? [];
  expect(readFileSync(path(`../../${name}`), 'utf8')).toContain(script);
});

/** A script of these lines, with `live` at its end. */
function run(...lines: readonly string[]): string {
  return runScenario(['nodes 4', ...lines, 'live'].join('\n'), 'test.scenario');
}

test.each([
  ['propose', 'test.scenario:2: expected a name for the request, found the end of the line'],
  ['propose x to n5', 'test.scenario:2: expected one of 4 nodes, which “nodes” says first'],
  ['deliver votes', 'test.scenario:2: expected a kind of message, “from” or “to” (append, '],
  ['dance', 'test.scenario:2: expected a verb (begin, '],
  ['n1 votes 2 on genesis', 'test.scenario:2: expected a traitor, found n1'],
  ['assert n2 sleeps', 'test.scenario:2: expected what is asked of them (leads, '],
  ['heal now', 'test.scenario:2: expected the end of the line, found “now”'],
  ['partition n1 | n2 n9', 'test.scenario:2: expected one of 4 nodes'],
  [
    'assert not n1 committed 9/9',
    'no entry is called “9/9”; there are genesis\n  at test.scenario:2',
  ],
])(
  'the error of a wrong line names the file, the line and the expected word: %s',
  (line, message) => {
    expect(() => run(line)).toThrow(message);
  },
);

test('a scenario begins with its nodes, has at most f traitors, and ends with a liveness check', () => {
  const parse =
    (...lines: readonly string[]) =>
    () =>
      parseScenario(lines.join('\n'), 'x');
  expect(parse('settle', 'live')).toThrow('x:1: expected “nodes” first, found “settle”');
  expect(parse('nodes 4', 'settle')).toThrow('x: a scenario ends in liveness');
  expect(parse('nodes 4', 'live', 'settle')).toThrow('x:3: expected nothing after “live”');
  expect(parse('nodes 4', 'traitor n1', 'traitor n2', 'live')).toThrow(
    'x: 4 nodes tolerate 1 traitors, not 2',
  );
});

test('a condition that does not hold is a violation, which names its line and the events', () => {
  expect(() => run('assert n2 leads')).toThrow(InvariantViolation);
  expect(() => run('assert n2 leads')).toThrow(
    'assert: not so: n2\n  at test.scenario:2: assert n2 leads',
  );
  const late = ['nodes 4', 'traitor n1', 'live within 200'].join('\n');
  expect(() => runScenario(late, 'late')).toThrow(
    'liveness: after 200 ms not executed everywhere: last',
  );
});

test('a script has the same outcome each time', () => {
  const lines = ['until n1 leads', 'propose x to n2', 'run 500', 'crash n3', 'restart n3'];
  expect(run(...lines)).toBe(run(...lines));
});
