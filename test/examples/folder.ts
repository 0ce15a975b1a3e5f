/** A folder with the package installed, in which tests run programs. */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';

const exec = promisify(execFile);

async function interrupt(child: ChildProcess): Promise<void> {
  if (child.kill('SIGINT')) await once(child, 'exit');
}

export class Folder implements Disposable {
  readonly path: string = mkdtempSync(path.join(tmpdir(), 'tangaroa-example-'));
  readonly #processes: ChildProcess[] = [];

  constructor() {
    mkdirSync(this.of('node_modules'));
    symlinkSync(REPO_ROOT, this.of('node_modules/tangaroa'));
    symlinkSync(path.join(REPO_ROOT, 'node_modules/@types'), this.of('node_modules/@types'));
    this.write('package.json', '{ "type": "module" }');
  }

  of(name: string): string {
    return path.join(this.path, name);
  }

  write(name: string, text: string): void {
    writeFileSync(this.of(name), text);
  }

  /** Runs a program with Node until it ends, and returns its output. */
  async run(...args: readonly string[]): Promise<string> {
    const { stdout } = await exec(process.execPath, args, { cwd: this.path });
    return stdout;
  }

  async tangaroa(...args: readonly string[]): Promise<string> {
    return this.run(CLI_MAIN_PATH, ...args);
  }

  /** Starts a program. Once its output matches `wanted`, this resolves with a function that stops it early. */
  async start(
    wanted: RegExp,
    args: readonly string[],
    onText: (text: string) => void = () => undefined,
  ): Promise<() => Promise<void>> {
    const child = spawn(process.execPath, args, { cwd: this.path });
    this.#processes.push(child);
    let said = '';
    return new Promise((resolve, reject) => {
      const hear = (text: Buffer): void => {
        said += text.toString();
        onText(text.toString());
        if (wanted.test(said)) resolve(() => interrupt(child));
      };
      child.stdout.on('data', hear);
      child.stderr.on('data', hear);
      child.once('exit', (code) => reject(new Error(`ended with ${code}: ${said}`)));
    });
  }

  /** Stops the programs that were started, like Ctrl-C, and waits for their end. */
  async stop(): Promise<void> {
    await Promise.all(this.#processes.splice(0).map(interrupt));
  }

  [Symbol.dispose](): void {
    for (const child of this.#processes) child.kill('SIGKILL');
    // Nodes that such a program has started may still be ending.
    rmSync(this.path, { recursive: true, force: true, maxRetries: 10 });
  }
}
