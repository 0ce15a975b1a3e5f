/**
 * Runs checks within a time limit and counts their results. A check that the limit cuts off has failed, because it
 * has shown nothing.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../lib/run.mjs';

/** The status that `run` returns when the time is over. */
const TIME_OVER = 124;
const SLOWEST_FILES = 10;

/**
 * @typedef {object} Check
 * @property {string} name
 * @property {readonly string[]} args of node
 * @property {string} command what a user types to run it alone
 */

/**
 * The results of the tests so far, which a reporter of vitest writes to a file.
 *
 * @typedef {object} Results
 * @property {number} passed
 * @property {number} failed
 * @property {number} skipped
 * @property {string[]} notRun test files that have not ended
 * @property {{ name: string, seconds: number, hasFailed: boolean }[]} [files] those that have
 */

export class Checks {
  /** The numbers of tests and checks together. */
  count = { passed: 0, failed: 0, skipped: 0 };
  /** The time and the failures of each part that has ended. @type {string[]} */
  partSummaries = [];
  /** The commands that repeat what has failed. @type {string[]} */
  #repeats = [];
  #endMs;
  #print;

  /** @param {number} limitMs @param {(line: string) => void} [print] */
  constructor(limitMs, print = (line) => console.log(line)) {
    this.#endMs = performance.now() + limitMs;
    this.#print = print;
  }

  /**
   * Runs a group of checks, perhaps beside another, and prints its time and failures when it ends.
   *
   * @param {string} name
   * @param {(checks: Checks) => Promise<void>} work
   */
  async part(name, work) {
    const beganMs = performance.now();
    const own = new Checks(this.#endMs - beganMs, this.#print);
    await work(own);
    const { passed, failed, skipped } = own.count;
    this.count.passed += passed;
    this.count.failed += failed;
    this.count.skipped += skipped;
    const minutes = ((performance.now() - beganMs) / 60_000).toFixed(1);
    const summary = [
      `part ${name}: ${minutes} min, ${passed} passed, ${failed} failed`,
      ...own.#repeats.map((command) => `  FAILED ${command}`),
    ].join('\n');
    this.partSummaries.push(summary);
    this.#print(summary);
  }

  /**
   * Prints the output of a check after it has failed, or with `inherit` while it runs.
   *
   * @param {Check} check
   * @param {{ inherit?: boolean }} [options]
   */
  async run({ name, args, command }, options) {
    const { status, output, seconds } = await this.#node(args, options);
    if (status === TIME_OVER) return this.#cutOff(name, command);
    const warnings = /Found ([1-9]\d*) warning/u.exec(output)?.[1];
    const note = warnings === undefined ? '' : ` (${warnings} warnings: ${command})`;
    this.count[status === 0 ? 'passed' : 'failed']++;
    this.#report(status === 0, name, seconds, note);
    if (status !== 0) this.#repeats.push(command);
    if (status !== 0 && output !== '') this.#print(output.trimEnd());
  }

  /** Counts and prints a failure that the caller has found. @param {string} reason */
  fail(reason) {
    this.count.failed++;
    this.#print(`FAILED ${reason}`);
  }

  /** Runs vitest, which prints the failures. @param {Check} check its command takes the names of test files */
  async runTests({ name, args, command }) {
    const directory = mkdtempSync(join(tmpdir(), 'tangaroa-test-'));
    const file = join(directory, 'results.json');
    const env = { TEST_RESULTS: file };
    const { status, seconds } = await this.#node(args, { inherit: true, env });
    const { passed, failed, skipped, notRun, files = [] } = readResults(file);
    rmSync(directory, { recursive: true, force: true });
    for (const each of files) if (each.hasFailed) this.#repeats.push(`${command} ${each.name}`);
    if (files.length > 1) {
      this.#print('the slowest files:');
      for (const each of files.toSorted((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES))
        this.#print(`${each.seconds.toFixed(1).padStart(8)} s  ${each.name}`);
    }

    // Vitest also fails because of errors outside of tests.
    const isBroken = failed === 0 && status !== 0 && status !== TIME_OVER;
    this.count.passed += passed;
    this.count.failed += isBroken ? 1 : failed;
    this.count.skipped += skipped;
    const left = skipped === 0 ? '' : `, ${skipped} skipped`;
    const why = isBroken ? `; vitest ended with status ${status}` : '';
    const note = ` (${passed} passed, ${failed} failed${left}${why})`;
    if (status !== TIME_OVER || passed + failed > 0)
      this.#report(failed === 0 && !isBroken, name, seconds, note);
    if (status === TIME_OVER) this.#cutOff(name, [command, ...notRun].join(' '), notRun.length);
  }

  /** @param {readonly string[]} args @param {{ inherit?: boolean, env?: Record<string, string> }} [options] */
  async #node(args, options) {
    const timeoutMs = this.#endMs - performance.now();
    if (timeoutMs <= 0) return { status: TIME_OVER, output: '', seconds: 0 };
    return run(process.execPath, args, { ...options, timeoutMs });
  }

  /** @param {boolean} isOk @param {string} name @param {number} seconds @param {string} note */
  #report(isOk, name, seconds, note) {
    const mark = isOk ? 'ok' : 'FAILED';
    this.#print(`${mark.padEnd(6)} ${name.padEnd(32)} ${seconds.toFixed(1).padStart(6)} s${note}`);
  }

  /** @param {string} name @param {string} command @param {number} [count] */
  #cutOff(name, command, count = 1) {
    this.count.failed += Math.max(1, count);
    this.#repeats.push(command);
    this.#print(`not run: ${name}, because the time limit was reached; run it with \`${command}\``);
  }
}

/** @param {string} file @returns {Results} */
function readResults(file) {
  // Vitest ended before it found the test files.
  if (!existsSync(file)) return { passed: 0, failed: 0, skipped: 0, notRun: ['test'] };
  return /** @type {Results} */ (JSON.parse(readFileSync(file, 'utf8')));
}
