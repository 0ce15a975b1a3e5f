/** Shell scripts with workers that end when their folder is removed, so that no test signals a process by a stale id. */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { onTestFinished } from 'vitest';
import { describeProcess } from '../../src/cli/process-list.ts';
import { ProcessTree } from '../../src/cli/process-tree.ts';
import { until } from '../support/wait.ts';

/** `sh work NAME` writes its id to the file NAME, and notes SIGTERM in NAME.signals. With a second word, it outlasts that. */
const WORK = `trap 'echo TERM >> $1.signals; [ "$2" ] || exit' TERM
echo $$ > $1
while [ -e "$PWD/work" ]; do sleep 0.1 & wait $!; done`;

export class Jobs {
  readonly folder = mkdtempSync(path.join(tmpdir(), 'tangaroa-jobs-'));

  constructor() {
    writeFileSync(path.join(this.folder, 'work'), WORK);
    onTestFinished(() => rmSync(this.folder, { recursive: true, maxRetries: 3 }));
  }

  read(name: string): string {
    const file = path.join(this.folder, name);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  start(script: string, env: NodeJS.ProcessEnv = {}, detached = false): ChildProcess {
    const all = { PATH: process.env['PATH'], ...env };
    return spawn('sh', ['-c', script], { cwd: this.folder, env: all, stdio: 'ignore', detached });
  }

  /** Starts a script in this session, as `tangaroa lock` does. */
  startTree(script: string): ProcessTree {
    const name = `_TEST_${randomUUID().replaceAll('-', '')}`;
    const sessions = [describeProcess(process.pid)!.session];
    const tree = new ProcessTree({ marker: `${name}=1`, sessions, members: {}, killMs: null });
    tree.adopt(this.start(script, { [name]: '1' }).pid!);
    return tree;
  }

  async started(...names: string[]): Promise<void> {
    await until(() => names.every((name) => this.read(name) !== ''), { what: names.join() });
  }

  /** The workers among these that still run. */
  alive(...names: string[]): string[] {
    return names.filter((name) => {
      const args = ['-o', 'stat=', '-p', this.read(name).trim()];
      return /^[^Z]/u.test(spawnSync('ps', args, { encoding: 'utf8' }).stdout);
    });
  }
}
