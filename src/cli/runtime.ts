/**
 * The process facilities that a command may use. They are injected, so that tests can replace them. Only `main.ts`
 * passes the real ones.
 */
import type { TangaroaClient } from '../client/client.ts';
import type { NodeClientOptions } from '../network/client-transport.ts';
import type { TextStyler } from './output/style.ts';

/** Standard output or standard error. Writes wait for a slow reader. */
export interface OutputSink {
  write(data: string | Uint8Array): Promise<void>;
  readonly isTerminal: boolean;
  readonly style: TextStyler;
  readonly columns: number;
}

export interface CliRuntime {
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
  readonly stdin: AsyncIterable<Uint8Array>;
  readonly stdinIsTerminal: boolean;
  /** Standard output, for data. */
  readonly out: OutputSink;
  /** Standard error, for messages, progress and logs. */
  readonly err: OutputSink;
  /**
   * Aborted by the first SIGINT or SIGTERM, or when the terminal closes (SIGHUP). The abort reason is the signal's
   * name. A second SIGINT or SIGTERM exits at once.
   */
  readonly stop: AbortSignal;
  /** Until the result is disposed, the signals that a child process may need go to `handler`, and stop nothing. */
  divertSignals(handler: (signal: NodeJS.Signals) => void): Disposable;
  /**
   * Runs `work` as a long-running server. A slow reader of standard error then does not delay the process, and a failed
   * write to standard error does not end it. Under `npm start` and npx, `stop` is also aborted when npm's shell has
   * exited.
   */
  serve(work: () => Promise<void>): Promise<void>;
  /**
   * From now on, the process ends quietly if the reader of standard output has ended (`| head`). Only a command whose
   * output is all its work may call this. Others continue, because their exit code must report their result.
   */
  endWithReader(): void;
  /** Registers a callback that runs synchronously when the process exits, for whatever reason. */
  onExit(callback: () => void): void;
  lowerPriority(): void;
  openClient(options: NodeClientOptions): Promise<TangaroaClient>;
  readonly entry: string;
  /** The command with which the user ran this program. Commands in messages begin with it. */
  readonly program: string;
}

/** Adds fields to a runtime through its prototype chain. A copy would evaluate the getters, which must stay lazy. */
export function extendCliRuntime<W extends CliRuntime, M extends object>(
  runtime: W,
  more: M,
): W & M {
  return Object.assign(Object.create(runtime) as W, more);
}
