/** Reads attack scripts (docs/attacks.md), for the lab and the simulator, and locates their errors. */
import { readFileSync, realpathSync } from 'node:fs';
import { createRequire, SourceMap, type SourceMapPayload, type SourceOrigin } from 'node:module';
import { homedir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { stripVTControlCharacters } from 'node:util';
import { compileFunction, runInNewContext } from 'node:vm';
import { Random } from '../../src/base/random.ts';
import { errorText } from '../../src/base/text.ts';
import { errorCode } from '../../src/platform/error-code.ts';
import { decodeText } from '../../src/platform/text-file.ts';
import type { AttackScript, ScriptHooks } from '../../src/library/attack-script.ts';
import { attackFromScript, type ScriptedAttack, type ScriptObserver } from '../adversary/script.ts';

/** A script and its imports as one CommonJS module. It is plain data, so threads and processes can pass it on. */
export interface CompiledScript {
  /** The name of the attack. */
  readonly name: string;
  /** The path as the user typed it. */
  readonly typed: string;
  readonly file: string;
  readonly code: string;
  /** The source map, as JSON. */
  readonly map: string;
}

/** The message begins with the file of the script, and with the line if that is known. */
export class ScriptError extends RangeError {
  override readonly name = 'ScriptError';
}

export const HOOKS: readonly (keyof ScriptHooks)[] = [
  'onSend',
  'onReceive',
  'onReply',
  'onPropose',
  'onTick',
  'onNetwork',
];
const FIELDS: readonly string[] = ['name', 'role', 'tries', ...HOOKS];
const NAME = /^[\p{L}\p{N}][\p{L}\p{N}_.-]{0,39}$/u;
const SOURCE = /\.[cm]?[jt]s$/u;
/** The file name of the compiled code in stack traces. */
const COMPILED = 'compiled-attack-script';

/** No hook needs this long, even on an overloaded machine. */
export const HOOK_LIMIT_MS = 15_000;

export function describeHungHook(file: string, hook: string): string {
  return `${file}: ${hook} did not return within ${HOOK_LIMIT_MS / 1_000} s: look for an endless loop`;
}

/** Whether an argument names a file. The names of built-in attacks have neither dots nor slashes. */
export function isScriptPath(argument: string): boolean {
  return /[./\\]/u.test(argument);
}

/** `npm run` changes to the repository's root, and saves the user's directory in INIT_CWD. */
export function resolveTypedPath(typed: string): string {
  const { INIT_CWD: typedIn = '', npm_lifecycle_event: script = '' } = process.env;
  const isOwnScript = ['attack', 'sim'].includes(script);
  // A shell does not expand a tilde after a comma.
  return path.resolve(isOwnScript ? typedIn : '', typed.replace(/^~(?=\/)/u, homedir));
}

/** @throws ScriptError */
function readSource(file: string): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(file);
  } catch (error) {
    const code = errorCode(error);
    const reason = code === 'ENOENT' ? 'does not exist' : `cannot be read (${code})`;
    throw new ScriptError(`${file}: ${reason}`, { cause: error });
  }
  const decoded = decodeText(bytes);
  if (!decoded.ok) throw new ScriptError(`${file}: ${decoded.reason}`);
  return decoded.text;
}

/** Compiles a script, and checks what it exports. @throws ScriptError */
export async function compileScript(typed: string): Promise<CompiledScript> {
  const resolved = resolveTypedPath(typed);
  if (!SOURCE.test(resolved))
    throw new ScriptError(`${resolved}: the name of an attack script ends in .mjs, .js or .ts`);
  readSource(resolved);
  const file = realpathSync(resolved);
  const { build } = await import('rolldown');
  const { output } = await build({
    input: file,
    cwd: path.dirname(file),
    platform: 'node',
    // The script must not depend on a tsconfig.json that happens to be in its folder.
    tsconfig: false,
    treeshake: false,
    logLevel: 'silent',
    write: false,
    plugins: [
      {
        name: 'text',
        load: (id) => (SOURCE.test(id) && path.isAbsolute(id) ? readSource(id) : null),
      },
    ],
    output: {
      format: 'cjs',
      exports: 'named',
      sourcemap: true,
      codeSplitting: false,
      dir: path.dirname(file),
    },
  }).catch((error: unknown) => {
    const text = stripVTControlCharacters(errorText(error)).replace(/^Build failed.*\s+/u, '');
    throw new ScriptError(
      `${file}: does not compile: ${text.replace(/\n\s+at [^]*/u, '').trim()}`,
      { cause: error },
    );
  });
  const [{ code, map }] = output;
  const compiled = { typed, file, code, map: map?.toString() ?? '' };
  return { ...compiled, name: evaluateScript(compiled, 0).name };
}

/** A `Math` whose random numbers follow from a seed. */
function seededMath(seed: number): Math {
  const random = new Random(seed);
  const value = (): number => random.u32() / 2 ** 32;
  return Object.create(Math, { random: { value } }) as Math;
}

/** Evaluates the module again, so its variables have their initial values. @throws ScriptError */
function evaluateScript(compiled: Omit<CompiledScript, 'name'>, seed: number): AttackScript {
  const { file, code } = compiled;
  const module: { exports: { default?: unknown } } = { exports: {} };
  const scope = {
    module,
    exports: module.exports,
    require: createRequire(file),
    __filename: file,
    __dirname: path.dirname(file),
    Math: seededMath(seed),
  };
  try {
    const run = compileFunction(code, Object.keys(scope), { filename: COMPILED });
    const call = (): unknown => Reflect.apply(run, undefined, Object.values(scope));
    runInNewContext('call()', { call }, { timeout: HOOK_LIMIT_MS });
  } catch (error) {
    if ((error as NodeJS.ErrnoException | null)?.code === 'ERR_SCRIPT_EXECUTION_TIMEOUT')
      throw new ScriptError(describeHungHook(file, 'the code outside the hooks'));
    throw toScriptError(compiled, error);
  }
  const problem = problemOf(module.exports.default);
  if (problem !== null) throw new ScriptError(`${file}: ${problem} (see docs/attacks.md)`);
  return module.exports.default as AttackScript;
}

function problemOf(exported: unknown): string | null {
  if (typeof exported !== 'object' || exported === null)
    return 'must export the attack as an object: export default { name, role, onSend }';
  const script = exported as Readonly<Record<string, unknown>>;
  const { name, role = 'follower', tries = '', twins = false } = script;
  // A script may keep its own data in other fields.
  const misspelled = Object.keys(script).find(
    (key) => /^on[a-zA-Z]/u.test(key) && typeof script[key] === 'function' && !FIELDS.includes(key),
  );
  if (misspelled !== undefined)
    return `${misspelled} is not a hook: the hooks are ${HOOKS.join(', ')}`;
  if (typeof name !== 'string' || !NAME.test(name))
    return 'the attack needs a name of at most 40 letters, digits and hyphens';
  if (role !== 'leader' && role !== 'follower') return "the role must be 'leader' or 'follower'";
  if (typeof tries !== 'string') return 'tries must be a string';
  if (typeof twins !== 'boolean') return 'twins must be true or false';
  const hooks = HOOKS.filter((hook) => script[hook] !== undefined);
  if (hooks.length === 0 && !twins) return `the attack needs one of the hooks ${HOOKS.join(', ')}`;
  const wrong = hooks.find((hook) => typeof script[hook] !== 'function');
  return wrong === undefined ? null : `${wrong} must be a function`;
}

export interface ScriptRunOptions extends Partial<Pick<ScriptObserver, 'running'>> {
  /** For `Math.random`. */
  readonly seed: number;
  /** Gets the errors of the hooks. */
  readonly onError: (error: ScriptError) => void;
}

/** Evaluates a script for one run. @throws ScriptError */
export function loadScript(
  compiled: CompiledScript,
  { seed, onError, running = () => undefined }: ScriptRunOptions,
): ScriptedAttack {
  const script = evaluateScript(compiled, seed);
  const failed: ScriptObserver['failed'] = (error, hook) => {
    // If the hook has returned something wrong, the stack has no line of the script.
    const at = compiled.code.indexOf(String(Reflect.get(script, hook)));
    const lines = compiled.code.slice(0, at).split('\n');
    const place = at < 0 ? null : { line: lines.length, column: (lines.at(-1)?.length ?? 0) + 1 };
    onError(toScriptError(compiled, error, { hook, place }));
  };
  return attackFromScript(script, { failed, running });
}

interface SourceLocation {
  readonly line: number;
  readonly column: number;
}

/** The innermost script location in the error's stack trace; null if there is none. */
function scriptLocationIn(error: unknown): SourceLocation | null {
  const stack = error instanceof Error ? (error.stack ?? '') : '';
  const [, line, column] = new RegExp(`${COMPILED}:(\\d+):(\\d+)`, 'u').exec(stack) ?? [];
  return line === undefined ? null : { line: Number(line), column: Number(column) };
}

export function isThrownByScript(error: unknown): boolean {
  return scriptLocationIn(error) !== null;
}

export function toScriptError(
  { file, map }: Pick<CompiledScript, 'file' | 'map'>,
  error: unknown,
  running?: { readonly hook: string; readonly place: SourceLocation | null },
): ScriptError {
  const place = scriptLocationIn(error) ?? running?.place ?? null;
  const sources = new SourceMap(JSON.parse(map) as SourceMapPayload);
  const origin: Partial<SourceOrigin> =
    place === null ? {} : sources.findOrigin(place.line, place.column);
  const where =
    origin.fileName !== undefined
      ? `${path.resolve(path.dirname(file), origin.fileName)}:${origin.lineNumber}`
      : file;
  const hook = running === undefined ? '' : `in ${running.hook}: `;
  const what = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
  return new ScriptError(`${where}: ${hook}${what}`, { cause: error });
}
