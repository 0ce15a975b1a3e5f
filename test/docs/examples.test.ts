/**
 * The examples of the documentation compile under `strict`, and do what they say on a real cluster.
 *
 * A shell example runs only if a client can give each of its commands to a running cluster. Others start or stop nodes,
 * name addresses of other machines, or take minutes (npm run sim, attack, bench …).
 * Examples for a browser are compiled here and run by `browser.test.ts`.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { BLOCKS, isForPage, type Block } from './blocks.ts';

const run = promisify(execFile);

/** Whether `embedding.test.ts` runs the example. */
function isOfMachine(place: string, text: string): boolean {
  return place.startsWith('docs/embedding.md') || text.includes('startNode');
}

/** The examples that use the library. Pages for developers also show others. */
const programs = BLOCKS.filter(
  ({ language, text, place }) =>
    ['js', 'ts'].includes(language) && /\bclient\b/iu.test(text) && !isOfMachine(place, text),
);
const shells = BLOCKS.filter(({ language }) => ['sh', 'console'].includes(language));

/** The code before an example without imports, which continues another one. */
const BEFORE = `
import { readFile } from 'node:fs/promises';
import * as library from 'tangaroa';
const { openClient, parseGenesis, portableDigest, readKeyFile } = library;
const before = parseGenesis(await readFile('cluster/genesis.json', 'utf8'), portableDigest);
if (!before.ok) throw new Error(before.reason);
const { genesis } = before;
const { secretKey } = await readKeyFile('cluster/clients/writer.key', 'client');
`;

function moduleOf({ text }: Block): string {
  const isWhole = /^import /mu.test(text);
  const client = /const client\b/u.test(text)
    ? ''
    : 'const client = openClient({ genesis, secretKey });\n';
  const closes = text.includes('client.close()') ? '' : '\nawait client.close();\n';
  return isWhole ? text : `${BEFORE}${client}${text}${closes}export {};\n`;
}

const CLIENT_COMMAND =
  /^(?:npx )?tangaroa (?:put|get|delete|increment|scan|txn|import|export|status)\b/u;
/** Makes a command's input. These examples run on the real machine, so the file must be in the working directory. */
const INPUT = /^(?:echo|printf) [^>&|]*(?:> [\w.]+ &&$|\| tangaroa )/u;

interface Step {
  readonly command: string;
  /** The output that the page shows below; null in a script. */
  readonly output: string | null;
}

/** Returns lines after a prompt with their output, or a whole script. */
function stepsOf({ language, text }: Block): readonly Step[] {
  if (language === 'sh') return [{ command: text, output: null }];
  return text.split(/^\$ /mu).flatMap((part) => {
    const [command = '', ...output] = part.split('\n');
    return command === '' ? [] : [{ command, output: output.join('\n').trim() }];
  });
}

function isForClient(block: Block): boolean {
  const lines = stepsOf(block).flatMap(({ command }) => command.trim().split('\n'));
  return lines.every((line) => [CLIENT_COMMAND, INPUT].some((kind) => kind.test(line.trimStart())));
}

/** Removes numbers, because revisions and counters depend on earlier writes. */
function withoutNumbers(output: string): string {
  return output.trim().replace(/\d+/gu, '0');
}

let cluster: RealCluster;

beforeAll(async () => {
  cluster = await RealCluster.make();
  await cluster.start();
  const { cwd } = cluster;
  symlinkSync(cluster.directory, path.join(cwd, 'cluster'));
  mkdirSync(path.join(cwd, 'data'));
  symlinkSync(cluster.directory, path.join(cwd, 'data/dev'));
  mkdirSync(path.join(cwd, 'node_modules'));
  symlinkSync(REPO_ROOT, path.join(cwd, 'node_modules/tangaroa'));
  symlinkSync(path.join(REPO_ROOT, 'node_modules/@types'), path.join(cwd, 'node_modules/@types'));
  writeFileSync(path.join(cwd, 'package.json'), '{ "type": "module" }');
  for (const [at, block] of programs.entries())
    writeFileSync(path.join(cwd, `example${at}.ts`), moduleOf(block));
});

afterAll(() => cluster[Symbol.asyncDispose]());

/** @returns what the compiler says, with the places in the documentation */
async function compile(files: readonly string[], types: string): Promise<string> {
  const flags = ['--strict', '--target', 'es2022', '--module', 'nodenext', '--types', types];
  const tsc = path.join(REPO_ROOT, 'node_modules/typescript/bin/tsc');
  try {
    await run(process.execPath, [tsc, ...flags, '--lib', 'es2022,dom,dom.iterable', ...files], {
      cwd: cluster.cwd,
    });
    return '';
  } catch (error) {
    const { stdout } = error as { readonly stdout: string };
    return stdout.replace(/^example(\d+)\.ts/gmu, (_, at) => programs[Number(at)]?.place ?? '');
  }
}

test('the programs compile under `strict` with the types of a browser', async () => {
  const names = programs.map((block, at) => ({ block, file: `example${at}.ts` }));
  const forPage = names.filter(({ block }) => isForPage(block)).map(({ file }) => file);
  const forNode = names.filter(({ block }) => !isForPage(block)).map(({ file }) => file);
  expect(forPage.length).toBeGreaterThan(0);
  expect(forNode.length).toBeGreaterThan(0);
  expect(await compile(forPage, '')).toBe('');
  expect(await compile(forNode, 'node')).toBe('');
});

test.each(programs.filter((block) => !isForPage(block)))('$place runs', async (block) => {
  const file = `example${programs.indexOf(block)}.js`;
  const { stdout, stderr } = await run(process.execPath, [file], {
    cwd: cluster.cwd,
    timeout: 30_000,
  });
  expect(stderr).toBe('');
  const shown = /\/\/ prints (.*)/u.exec(block.text)?.[1]?.replaceAll(', then ', '\n');
  if (shown !== undefined) expect(withoutNumbers(stdout)).toBe(withoutNumbers(shown));
});

test.each(shells.filter(isForClient))('$place runs, and prints what it shows', async (block) => {
  const functions = `npx() { "$@"; }; tangaroa() { '${process.execPath}' '${CLI_MAIN_PATH}' "$@"; }`;
  const env = { ...process.env, TANGAROA_CLUSTER: cluster.directory };
  for (const { command, output } of stepsOf(block)) {
    const script = `set -eu; ${functions}\n${command}`;
    const { stdout } = await run('bash', ['-c', script], { cwd: cluster.cwd, env });
    if (output !== null) expect(withoutNumbers(stdout), command).toBe(withoutNumbers(output));
  }
});

test("no example that runs here changes this machine's files or services", () => {
  const texts = shells.filter(isForClient).map(({ text }) => text);
  expect(texts.filter((text) => text.includes('printf '))).not.toEqual([]);
  expect(texts.filter((text) => /> *\/(?!dev\/null)|systemctl/u.test(text))).toEqual([]);
});
