/** Checks the sources as text, and reports where they break the rules for the modules in `modules.ts`. */
import { readdirSync, readFileSync } from 'node:fs';
import { join, posix, sep } from 'node:path';
import {
  VERIFIER_MODULE,
  NODE_JS_MODULES,
  MODULES,
  SIMULATOR_MODULES,
  CLI_MODULE,
} from './modules.ts';

/** Removes comments and strings. In a template, the code in braces stays. */
const NO_CODE =
  /\/\*[\s\S]*?\*\/|\/\/[^\n]*|'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`|\/(?![*/\s])(?:\\.|\[(?:\\.|[^\]\n])*\]|[^/\\\n[])+\/[dgimsuvy]+(?=[\s.,;)])/gu;
const COMMENT = /\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/[^\n]*/gmu;
const IMPORT =
  /(?:^|[\s;])(?:import|export)\s[^'";]*?\bfrom\s*(['"])([^'"\n]+)\1|\bimport(?:\s+|\s*\(\s*)(['"])([^'"\n]+)\3/gu;
const VERIFIED_CAST =
  /\bas\s+(?:unknown\s+as\s+)?[^;(){}=]*?\bVerified\s*<|<\s*Verified\s*<[^;]*>\s*[\w(]/u;

/** The product, and the tools that also run in a browser. */
const MODULE_FOLDERS = ['src', 'scripts/lib/protocol', 'scripts/playground', ...SIMULATOR_MODULES];
const OTHER_FOLDERS = ['bench', 'examples', 'scripts'];

/** Returns one line for each error, sorted by file: `file: the error`. */
export function checkModules(root: string): string[] {
  return checkFolders(root, MODULE_FOLDERS, checkFile);
}

/** Tests may use the tools, so the tools must not use the tests. */
export function importsFromTests(root: string): string[] {
  return importsFrom(root, OTHER_FOLDERS, /^test\//u);
}

/** The tools share `scripts/lib`, so it must not use one of them. */
export function importsFromTools(root: string): string[] {
  return importsFrom(root, ['scripts/lib'], /^(?:bench|scripts(?!\/lib\/))\//u);
}

function importsFrom(root: string, folders: readonly string[], targets: RegExp): string[] {
  return checkFolders(root, folders, (path, text) =>
    importsOf(text)
      .filter((specifier) => specifier.startsWith('.') && targets.test(resolve(path, specifier)))
      .map((specifier) => `imports ${specifier}`),
  );
}

function checkFolders(
  root: string,
  folders: readonly string[],
  check: (path: string, text: string) => string[],
): string[] {
  return folders
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map(
        (path) => `${folder}/${path.split(sep).join('/')}`,
      ),
    )
    .filter((path) => /\.(?:ts|m?js)$/u.test(path))
    .sort()
    .flatMap((path) =>
      check(path, readFileSync(join(root, path), 'utf8')).map((finding) => `${path}: ${finding}`),
    );
}

function resolve(importer: string, specifier: string): string {
  return posix.join(posix.dirname(importer), specifier);
}

/** Node.js reveals the size of its thread pool, and the flags in NODE_OPTIONS, only in the environment. */
const READ_NODE_SETTINGS = ['src/network/lookup.ts', 'src/server/etcd/start-thread.ts'];
/** Setting a variable is allowed, reading one is not. */
const READS_ENVIRONMENT = /\bprocess\.(?:argv\b|env\b(?!\[[^\]]*\] = ))/u;

function checkFile(path: string, text: string): string[] {
  const module = moduleOf(path);
  if (module === null) return ['belongs to no module'];
  const code = text.replace(NO_CODE, (part) => (part.startsWith('`') ? bracesOf(part) : ' '));
  return [
    ...importsOf(text).flatMap((specifier) => checkImport(path, module, specifier)),
    ...(module !== VERIFIER_MODULE &&
    !SIMULATOR_MODULES.includes(module) &&
    VERIFIED_CAST.test(code)
      ? [`casts to Verified, only ${VERIFIER_MODULE}/ may`]
      : []),
    ...(NODE_JS_MODULES.includes(module) ? [] : checkPure(code)),
    ...(module !== CLI_MODULE && !READ_NODE_SETTINGS.includes(path) && READS_ENVIRONMENT.test(code)
      ? [`reads arguments or environment, only ${CLI_MODULE}/ may`]
      : []),
  ];
}

function bracesOf(template: string): string {
  return [...template.matchAll(/\$\{([^`]*?)\}/gu)].map((match) => match[1]).join(';');
}

function checkPure(code: string): string[] {
  return [
    ...(/(?<![.\w])Date\b(?!\s*:)/u.test(code) ? ['reads the clock (Date)'] : []),
    ...(/\bMath\s*\.\s*random\b/u.test(code) ? ['draws random numbers (Math.random)'] : []),
  ];
}

/** The module of a path in the repository, or null. */
function moduleOf(path: string): string | null {
  const name = path.replace(/^src\/|\.ts$/gu, '');
  const modules = Object.keys(MODULES).filter(
    (module) => name === module || name.startsWith(`${module}/`),
  );
  return modules.sort((a, b) => b.length - a.length)[0] ?? null;
}

function importsOf(text: string): string[] {
  const matches = text.replace(COMMENT, ' ').matchAll(IMPORT);
  return [...matches].map((match) => match[2] ?? match[4] ?? '');
}

function checkImport(path: string, module: string, specifier: string): string[] {
  const own = MODULES[module];
  if (own === undefined) return [];
  if (specifier.startsWith('.')) {
    const other = moduleOf(resolve(path, specifier));
    if (other === null) return [`imports ${specifier}, which is in no module`];
    return other === module || own.imports.includes(other)
      ? []
      : [`imports ${other} (${specifier})`];
  }
  if (specifier.startsWith('node:')) {
    return NODE_JS_MODULES.includes(module)
      ? []
      : [`imports ${specifier}, which only modules on Node may`];
  }
  const name = specifier.split('/', specifier.startsWith('@') ? 2 : 1).join('/');
  return own.packages.includes(name) ? [] : [`imports the package ${name}`];
}
