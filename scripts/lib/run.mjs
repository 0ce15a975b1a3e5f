/**
 * Runs child processes with a time limit, and leaves none behind. It uses only Node's own modules, because it runs
 * before `npm ci`.
 */
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import process from 'node:process';
import { fileURLToPath } from 'node:url';

/** The repository's top folder, without a slash at the end. */
export const root = fileURLToPath(new URL('../..', import.meta.url)).replace(/[\\/]$/u, '');

/** The installed package has these scripts, but no source. */
export const isClone = existsSync(`${root}/src`);

/** Ends the process with one sentence, unless it runs in a clone. @param {string} what */
export function requireClone(what) {
  if (isClone) return;
  process.stderr.write(
    `tangaroa: ${what} needs a clone of the repository, and is not part of the installed package\n`,
  );
  process.exit(2);
}

/**
 * @typedef {object} Finished
 * @property {number} status the exit status; 124 when the time was over, 127 when the program could not be started
 * @property {string} output standard output and standard error in order of arrival; empty with `inherit`
 * @property {number} seconds how long it took
 */

/** The longest time that a timer supports. */
const NO_LIMIT_MS = 2 ** 31 - 1;

/** @type {Set<number>} */
const groups = new Set();

/** @param {number} pid */
function killGroup(pid) {
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // The whole group has ended already.
  }
}

/** How long a program may take to end the children that it started in groups of their own. */
const GRACE_MS = 5_000;

/** Asks a program to end. Kills its group once the program has ended, or after the grace period. @param {number} pid */
function end(pid) {
  try {
    process.kill(pid, 'SIGTERM');
  } catch {
    // The program has ended already.
  }
  setTimeout(() => {
    if (groups.has(pid)) killGroup(pid);
  }, GRACE_MS).unref();
}

const SIGNALS = /** @type {const} */ (['SIGINT', 'SIGTERM', 'SIGHUP']);
let isEnding = false;

function endAll() {
  isEnding = true;
  for (const pid of groups) end(pid);
}

/** Handles signals only while a child runs here. Otherwise the program's own handlers apply. @param {number} pid */
function hold(pid) {
  if (groups.size === 0) for (const signal of SIGNALS) process.once(signal, endAll);
  groups.add(pid);
}

/** @param {number} pid */
function release(pid) {
  groups.delete(pid);
  if (groups.size === 0) for (const signal of SIGNALS) process.removeListener(signal, endAll);
}

/**
 * Runs a program, by default in the repository's top folder. The program gets its own process group, which is killed
 * when the program has ended or its time is over, so no grandchild outlives it.
 *
 * @param {string} program
 * @param {readonly string[]} args
 * @param {object} [options]
 * @param {number} [options.timeoutMs] without it the program may take as long as it needs
 * @param {boolean} [options.inherit]
 * @param {Record<string, string>} [options.env]
 * @param {string} [options.cwd]
 * @param {AbortSignal} [options.stop] asks the program to end
 * @param {(pid: number, text: string) => void} [options.onOutput]
 * @returns {Promise<Finished>}
 */
export function run(program, args, options = {}) {
  const {
    timeoutMs = NO_LIMIT_MS,
    inherit = false,
    env = {},
    cwd = root,
    stop,
    onOutput,
  } = options;
  const started = performance.now();
  return new Promise((resolve) => {
    const child = spawn(program, args, {
      cwd,
      detached: true,
      env: { ...process.env, ...env },
      stdio: inherit ? ['ignore', 'inherit', 'inherit'] : ['ignore', 'pipe', 'pipe'],
    });
    /** @type {Buffer[]} */
    const chunks = [];
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      if (child.pid !== undefined) end(child.pid);
    }, timeoutMs);
    /** @param {number} status @param {string} note */
    const finish = (status, note) => {
      clearTimeout(timer);
      if (child.pid !== undefined) release(child.pid);
      if (isEnding) {
        if (groups.size === 0) process.exit(130);
        return;
      }
      const output = Buffer.concat(chunks).toString('utf8') + note;
      resolve({ status, output, seconds: (performance.now() - started) / 1000 });
    };
    if (child.pid !== undefined) hold(child.pid);
    for (const stream of [child.stdout, child.stderr])
      stream?.on('data', (/** @type {Buffer} */ chunk) => {
        chunks.push(chunk);
        onOutput?.(child.pid ?? 0, chunk.toString());
      });
    stop?.addEventListener('abort', () => {
      if (child.pid !== undefined && groups.has(child.pid)) end(child.pid);
    });
    child.once('error', (error) => finish(127, `${program}: ${error.message}\n`));
    child.once('exit', () => {
      if (child.pid !== undefined) killGroup(child.pid);
    });
    child.once('close', (code) => {
      if (late) finish(124, `${program} did not end within ${timeoutMs / 1000} s\n`);
      else finish(code ?? 1, '');
    });
  });
}

/**
 * Runs the program of an installed package by its path, without a shell or npx, so that it works alike on every
 * platform.
 *
 * @param {string} path below node_modules
 * @param {readonly string[]} args
 * @param {Parameters<typeof run>[2]} [options]
 */
export function runTool(path, args, options) {
  return run(process.execPath, [`${root}/node_modules/${path}`, ...args], options);
}

/**
 * Compiles one of the repository's development programs, and runs it with the given arguments until it ends.
 *
 * @param {string} name for the message if it does not compile
 * @param {string} folder of its `tsconfig.json` and its `main.ts`
 * @param {string} dist where it is compiled to
 */
export async function runCompiled(name, folder, dist) {
  requireClone(`the ${name}`);
  // An incremental build rewrites only what has changed, so it does not disturb a program that is running.
  const incremental = ['--incremental', '--tsBuildInfoFile', `dist/${dist}/.tsbuildinfo`];
  // `npm test` checks the types, which would take most of the time here.
  const project = ['-p', `${folder}/tsconfig.json`, '--noCheck', ...incremental];
  const { status, output } = await runTool('typescript/bin/tsc', project);
  if (status !== 0) {
    process.stderr.write(`tangaroa: the ${name} does not compile\n${output}`);
    process.exit(1);
  }
  const args = [`${root}/dist/${dist}/${folder}/main.js`, ...process.argv.slice(2)];
  const child = spawn(process.execPath, args, { stdio: 'inherit' });
  // The program ends its own processes, and this one waits for it. It may get a Ctrl-C twice, and ignores the second
  // one.
  for (const signal of SIGNALS) process.on(signal, () => child.kill(signal));
  child.on('exit', (code) => process.exit(code ?? 130));
}
