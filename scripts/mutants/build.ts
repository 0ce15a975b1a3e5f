/** Builds the product and the attack lab, as they are or as a mutant. So the product needs no switch that disables a defence. */
import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { MutantError, type SourceFiles } from './mutant.ts';

/** The lab has its own copy of the source, for its clients and traitors. */
const LAB = 'dist/attack';

export function labProgramOf(build: string): string {
  return join(build, LAB, 'scripts/attack/main.js');
}

/** Brings the repository's own build up to date. */
export function buildUnchanged(root: string): void {
  runNode(root, 'node_modules/typescript/bin/tsc', '-b');
  runNode(root, 'scripts/attack.mjs', '--list');
}

/** Copies the repository's build to `build`, from where its packages must resolve, and compiles the `changed` files into the copy. */
export function buildMutant(root: string, changed: SourceFiles, build: string): void {
  const modules = readdirSync(join(root, 'src')).map((name) => `dist/${name}`);
  const filter = (path: string): boolean => !/\.(?:map|d\.ts)$/u.test(path);
  for (const path of ['package.json', LAB, ...modules])
    if (existsSync(join(root, path)))
      cpSync(join(root, path), join(build, path), { recursive: true, filter });
  for (const [path, text] of changed) {
    mkdirSync(dirname(join(build, 'src', path)), { recursive: true });
    writeFileSync(join(build, 'src', path), text);
  }
  const compilerOptions = { composite: false, isolatedDeclarations: false, sourceMap: false };
  const config = {
    extends: join(root, 'tsconfig.json'),
    compilerOptions: { ...compilerOptions, inlineSources: false, rootDir: 'src', outDir: 'out' },
    include: ['src'],
  };
  writeFileSync(join(build, 'tsconfig.json'), JSON.stringify(config));
  runNode(root, 'node_modules/typescript/bin/tsc', '-p', build, '--noCheck', '--noResolve');
  for (const path of ['dist', `${LAB}/src`])
    cpSync(join(build, 'out'), join(build, path), { recursive: true });
}

function runNode(root: string, program: string, ...args: readonly string[]): void {
  try {
    execFileSync(process.execPath, [join(root, program), ...args], { cwd: root, stdio: 'pipe' });
  } catch (error) {
    const { stdout = '', stderr = '' } = error as { stdout?: string; stderr?: string };
    throw new MutantError(`the build failed:\n${stdout}${stderr}`, { cause: error });
  }
}
