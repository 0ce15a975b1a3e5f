/** Tests that the file has each failure at once, since the run may end at any time. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Results } from '../../scripts/test/checks.mjs';
import { ResultsFileReporter } from './results-file.ts';

type State = 'passed' | 'failed' | 'skipped';

let directory = '';
let results: ResultsFileReporter;

beforeEach(() => {
  vi.useFakeTimers();
  directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-results-'));
  results = new ResultsFileReporter(path.join(directory, 'results.json'));
  results.onTestRunStart([fileOf('a'), fileOf('b')]);
});
afterEach(() => {
  results.onTestRunEnd();
  vi.useRealTimers();
  rmSync(directory, { recursive: true });
});

function read(): Results {
  return JSON.parse(readFileSync(path.join(directory, 'results.json'), 'utf8')) as Results;
}

function fileOf(name: string) {
  return { moduleId: path.resolve('test', name) };
}

function resultOf(state: State, tags: string[] = []) {
  const errors = state === 'failed' ? [{ message: 'it broke' }] : [];
  return { tags, fullName: 'a test', result: () => ({ state, errors }) as never };
}

/** A file that ended in this state, with these failed tests. */
function ended(name: string, state: State, failed: readonly unknown[] = []) {
  const children = { allTests: () => failed.values() };
  return { ...fileOf(name), state: () => state, children: children as never };
}

test('counts tests as they end, and keeps the files that have not ended', () => {
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  expect(read()).toEqual({ passed: 0, failed: 0, skipped: 0, notRun: ['test/a', 'test/b'] });
  results.onTestCaseResult(resultOf('passed'));
  results.onTestCaseResult(resultOf('failed'));
  expect(read()).toMatchObject({ failed: 1 });
  expect(write.mock.calls).toEqual([['FAILED a test\nit broke\n']]);
  results.onTestCaseResult(resultOf('skipped'));
  results.onTestCaseResult(resultOf('skipped', ['long']));
  results.onTestModuleEnd(ended('a', 'failed', ['the one that failed']));
  expect(read()).toMatchObject({ passed: 1, failed: 1, skipped: 1, notRun: ['test/b'] });
  results.onTestRunEnd();
  expect(write).toHaveBeenLastCalledWith(
    expect.stringContaining('1 long ones, which `npm run check` runs'),
  );
});

test('a file that fails without a failed test counts as one failure', () => {
  results.onTestModuleQueued(fileOf('b'));
  vi.advanceTimersByTime(3_000);
  results.onTestModuleEnd(ended('b', 'failed'));
  expect(read()).toEqual({
    passed: 0,
    failed: 1,
    skipped: 0,
    notRun: ['test/a'],
    files: [{ name: 'test/b', seconds: 3, hasFailed: true }],
  });
});

test('a test that blocks its process counts as a failure, and ends the run', () => {
  const exit = vi.spyOn(process, 'exit').mockReturnValue(undefined as never);
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  results.onTestModuleQueued(fileOf('a'));
  vi.advanceTimersByTime(9 * 60_000);
  results.onTestCaseResult(resultOf('passed'));
  vi.advanceTimersByTime(9 * 60_000);
  expect(exit).not.toHaveBeenCalled();
  vi.advanceTimersByTime(60_000);
  expect(exit).toHaveBeenCalledWith(1);
  expect(write).toHaveBeenCalledWith(expect.stringMatching(/blocks its process: test\/a\n$/u));
  expect(read()).toMatchObject({ passed: 1, failed: 1 });
});
