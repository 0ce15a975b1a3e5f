/** Writes the results of the tests so far to a file, so that they are known even if the run ends early. */
import { renameSync, writeFileSync } from 'node:fs';
import { relative } from 'node:path';
import process from 'node:process';
import type { Reporter, TestCase, TestModule, TestSpecification, Vitest } from 'vitest/node';
import type { Results } from '../../scripts/test/checks.mjs';

/** Longer than any test may take. A test that blocks its process cannot detect its own timeout. */
const SILENCE_MS = 10 * 60_000;

interface ReporterOptions {
  readonly runsLongTests?: boolean;
  /** The full name of a test. The run fails if that test is skipped or absent. */
  readonly requiredTest?: string;
}

export class ResultsFileReporter implements Reporter {
  readonly #path: string;
  readonly #results: Results = { passed: 0, failed: 0, skipped: 0, notRun: [] };
  /** When each running file began. */
  readonly #running = new Map<string, number>();
  readonly #runsLongTests: boolean;
  /** The required test, until it has run; otherwise empty. */
  #awaitedTest: string;
  #selectsByName = false;
  #longTestsLeftOut = 0;
  #silence: NodeJS.Timeout | undefined;

  constructor(path: string, { runsLongTests = false, requiredTest = '' }: ReporterOptions = {}) {
    this.#path = path;
    this.#runsLongTests = runsLongTests;
    this.#awaitedTest = requiredTest;
  }

  onInit({ config }: Vitest): void {
    this.#selectsByName = config.testNamePattern !== undefined;
  }

  onTestRunStart(files: readonly Pick<TestSpecification, 'moduleId'>[]): void {
    this.#results.notRun = files.map(nameOf);
    this.#save();
  }

  onTestModuleQueued(file: Pick<TestModule, 'moduleId'>): void {
    this.#running.set(nameOf(file), performance.now());
  }

  onTestCaseResult(test: Pick<TestCase, 'result' | 'tags' | 'fullName'>): void {
    const result = test.result();
    if (result.state === 'pending') return;
    if (result.state === 'skipped') return this.#countSkipped(test, result.note);
    const { state, errors = [] } = result;
    if (test.fullName === this.#awaitedTest) this.#awaitedTest = '';
    this.#results[state]++;
    // The other results are saved when their file ends, because there are thousands.
    if (state !== 'failed') return this.#awaitNextResult();
    this.#save();
    // Vitest prints the errors only at the end of the run, which may be many minutes later.
    const texts = errors.map(({ stack, message }) => stack ?? message);
    process.stdout.write(`FAILED ${test.fullName}\n${texts.join('\n')}\n`);
  }

  onTestModuleEnd(file: Pick<TestModule, 'moduleId' | 'state' | 'children'>): void {
    const name = nameOf(file);
    // The file could not be loaded, or a hook failed.
    if (file.state() === 'failed' && [...file.children.allTests('failed')].length === 0)
      this.#results.failed++;
    const seconds = (performance.now() - (this.#running.get(name) ?? performance.now())) / 1_000;
    (this.#results.files ??= []).push({ name, seconds, hasFailed: file.state() === 'failed' });
    this.#running.delete(name);
    this.#results.notRun = this.#results.notRun.filter((each) => each !== name);
    this.#save();
  }

  onTestRunEnd(): void {
    if (this.#longTestsLeftOut > 0)
      process.stdout.write(
        `Vitest's count of skipped tests includes ${this.#longTestsLeftOut} long ones, which \`npm run check\` runs.\n`,
      );
    if (this.#awaitedTest !== '') {
      process.stdout.write(`FAILED the required test did not run: ${this.#awaitedTest}\n`);
      this.#results.failed++;
      this.#save();
    }
    clearTimeout(this.#silence);
  }

  #countSkipped({ tags, fullName }: Pick<TestCase, 'tags' | 'fullName'>, note?: string): void {
    // `npm test` leaves out the tests tagged `long`, so these do not count as skipped there.
    if (!this.#runsLongTests && tags.includes('long')) {
      this.#longTestsLeftOut++;
      return;
    }
    this.#results.skipped++;
    // `-t` skips all tests with other names, which may be thousands.
    if (this.#selectsByName) return;
    process.stdout.write(`skipped: ${fullName}${note === undefined ? '' : ` (${note})`}\n`);
  }

  #save(): void {
    writeFileSync(`${this.#path}.new`, JSON.stringify(this.#results));
    renameSync(`${this.#path}.new`, this.#path);
    this.#awaitNextResult();
  }

  #awaitNextResult(): void {
    clearTimeout(this.#silence);
    this.#silence = setTimeout(() => this.#giveUp(), SILENCE_MS);
  }

  #giveUp(): void {
    const minutes = SILENCE_MS / 60_000;
    process.stdout.write(
      `no test has ended for ${minutes} minutes; one of these files blocks its process: ${[...this.#running.keys()].join(', ')}\n`,
    );
    this.#results.failed++;
    this.#save();
    process.exit(1);
  }
}

function nameOf({ moduleId }: { readonly moduleId: string }): string {
  return relative(process.cwd(), moduleId);
}
