/** A child process that answers its parent's questions, one at a time, and ends with its parent. */
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { Child, Children } from './children.ts';

type Answer = { ok: true; value: unknown } | { ok: false; message: string };

const NEVER = new Promise(() => undefined);

/** @typeParam Question what it can be asked; the type of each answer is known to who asks */
export class Worker<Question extends { readonly type: string }> {
  #child: Child;

  constructor(children: Children, name: string, program: URL, logFile: string) {
    const args = [fileURLToPath(program)];
    this.#child = children.spawn(name, process.execPath, args, { logFile, ipc: true });
  }

  get pid(): number {
    return this.#child.pid;
  }

  /**
   * @param failure of something that it needs
   * @throws Error if it does not answer in time, says why it cannot, or ends
   */
  async ask(
    question: Question,
    boundMs: number,
    failure: Promise<unknown> = NEVER,
  ): Promise<unknown> {
    const { process: child, ended, name } = this.#child;
    const undo: (() => void)[] = [];
    const answer = new Promise<Answer>((resolve, reject) => {
      child.once('message', resolve);
      const late = `the ${name} did not finish '${question.type}' within ${boundMs / 1000} s`;
      const timer = setTimeout(() => reject(new Error(late)), boundMs);
      undo.push(
        () => child.off('message', resolve),
        () => clearTimeout(timer),
      );
      void ended.then((how) => reject(new Error(`the ${name}'s process ${how}`)));
    });
    try {
      child.send(question);
      const got = (await Promise.race([answer, failure])) as Answer;
      if (got.ok) return got.value;
      throw new Error(got.message);
    } finally {
      for (const step of undo) step();
    }
  }

  /** Kills the process, in any state, and waits for its end. */
  async end(): Promise<void> {
    this.#child.process.kill('SIGKILL');
    await this.#child.ended;
  }
}

/** The child's side. `perform` answers the parent's questions. */
export function serveParent<Question>(perform: (question: Question) => Promise<unknown>): void {
  const tell = (answer: Answer) => process.send?.(answer);
  process.on('message', (question: Question) => {
    perform(question).then(
      (value) => tell({ ok: true, value: value ?? null }),
      (error) =>
        tell({ ok: false, message: error instanceof Error ? error.message : String(error) }),
    );
  });
  process.once('disconnect', () => process.exit(0));
}
