/** Runs a test file against a mutant's source. */
import { execFile } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { MutantResult } from './hunt.ts';
import type { Mutant } from './mutant.ts';

interface TestReport {
  readonly testResults: readonly {
    readonly assertionResults: readonly {
      readonly title: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

const TIMEOUT_MS = 10 * 60_000;

/** `changed` has the mutant's files by their absolute paths. The run's own files begin with `scratch`. */
export async function runTest(
  { test, title = '' }: Pick<Mutant, 'test' | 'title'>,
  changed: ReadonlyMap<string, string>,
  { root, scratch }: { readonly root: string; readonly scratch: string },
): Promise<MutantResult> {
  const [config, report] = [`${scratch}.config.mjs`, `${scratch}.json`];
  const files = JSON.stringify(
    [...changed].map(([path, text]) => [path.replaceAll('\\', '/'), text]),
  );
  writeFileSync(
    config,
    `const changed = new Map(${files});
export default {
  root: ${JSON.stringify(root)},
  plugins: [{ name: 'mutant', enforce: 'pre', load: (id) => changed.get(id) ?? null }],
  test: {
    include: [${JSON.stringify(test)}],
    testNamePattern: ${JSON.stringify(title)},
    tags: [{ name: 'long' }],
    testTimeout: ${TIMEOUT_MS},
  },
};`,
  );
  const vitest = join(root, 'node_modules/vitest/vitest.mjs');
  const args = [vitest, 'run', `--config=${config}`, '--reporter=json', `--outputFile=${report}`];
  const error = await new Promise<Error | null>((resolve) => {
    execFile(process.execPath, args, { timeout: TIMEOUT_MS }, resolve);
  });
  if (error === null) return { type: 'survived' };
  if ('killed' in error && error.killed === true)
    return { type: 'broke', text: `${test} timed out` };
  const { testResults } = JSON.parse(readFileSync(report, 'utf8')) as TestReport;
  // As with seeds, a crash proves nothing.
  for (const result of testResults.flatMap((file) => file.assertionResults)) {
    const [text = ''] = result.failureMessages;
    if (/^(?:AssertionError|InvariantViolation)/u.test(text))
      return { type: 'killed', where: 'test', checker: result.title, text };
  }
  return { type: 'broke', text: `${test} failed, but no assertion did` };
}
