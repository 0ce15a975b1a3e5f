/** The one way by which the warnings of a command leave, so that no output format can drop them. */
import { pushAll } from '../../base/collections.ts';
import { hideSecretKeys } from '../../base/secret-text.ts';
import type { OutputSink } from '../runtime.ts';

/**
 * Collects warnings until the command prints a result or ends. With `--json` they become a field of the next result, or
 * of the error, because standard error then holds only that error.
 */
export class WarningQueue {
  readonly #err: OutputSink;
  readonly #isJson: boolean;
  readonly #pending: string[] = [];

  constructor(err: OutputSink, isJson: boolean) {
    this.#err = err;
    this.#isJson = isJson;
  }

  add(texts: readonly string[]): void {
    pushAll(this.#pending, texts.map(formatWarning));
  }

  /** Removes the warnings. The caller must print them. */
  take(): readonly string[] {
    return this.#pending.splice(0);
  }

  /** Shows the warnings now, before the command continues. With `--json` they wait for the next result. */
  async show(): Promise<void> {
    if (!this.#isJson) await this.flush();
  }

  /** Runs a command, and prints the warnings that no result has taken. */
  async around(command: () => Promise<void>): Promise<void> {
    try {
      await this.show();
      await command();
    } catch (error) {
      if (this.#isJson && this.#pending.length > 0) throw new WarnedFailure(error, this.take());
      throw error;
    } finally {
      await this.flush();
    }
  }

  /** Writes the warnings to standard error now, even with `--json`. */
  async flush(): Promise<void> {
    for (const line of this.take()) await this.#err.write(`${line}\n`);
  }
}

export function formatWarning(text: string): string {
  return `warning: ${hideSecretKeys(text)}`;
}

/** The failure of a command with `--json`, whose error is the `cause`. */
export class WarnedFailure extends Error {
  readonly warnings: readonly string[];

  constructor(cause: unknown, warnings: readonly string[]) {
    super('the command has failed', { cause });
    this.warnings = warnings;
  }
}
