/** The environment for commands that run in the test's own process. */
import { buildCliParser } from '../../src/cli/program.ts';
import { describeCommandFailure } from '../../src/cli/report-error.ts';
import { chooseTextStyler } from '../../src/cli/output/style.ts';
import type { OutputSink, CliRuntime } from '../../src/cli/runtime.ts';
import { openCommandClient } from '../../src/cli/open-client.ts';

export interface FakeSink extends OutputSink {
  text(): string;
}

export function fakeSink(options: { isTerminal?: boolean; columns?: number } = {}): FakeSink {
  const chunks: Uint8Array[] = [];
  const isTerminal = options.isTerminal ?? false;
  return {
    isTerminal,
    style: chooseTextStyler(isTerminal, {}),
    columns: options.columns ?? (isTerminal ? 100 : Infinity),
    write: (data) => {
      chunks.push(Buffer.from(data));
      return Promise.resolve();
    },
    text: () => Buffer.concat(chunks).toString(),
  };
}

export interface FakeEnvironmentOptions {
  readonly goLast?: () => void;
  readonly env?: CliRuntime['env'];
  readonly cwd?: string;
  readonly stdin?: string | Uint8Array;
  readonly isTerminal?: boolean;
  readonly openClient?: typeof openCommandClient;
  readonly program?: string;
  readonly stop?: AbortSignal;
}

/** A stream of these chunks. */
export async function* stream(...chunks: readonly (string | Uint8Array)[]) {
  for (const chunk of chunks) yield await Promise.resolve(Uint8Array.from(Buffer.from(chunk)));
}

export interface CommandRunResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export function fakeEnvironment(options: FakeEnvironmentOptions) {
  const out = fakeSink(options);
  const err = fakeSink(options);
  const exits: (() => void)[] = [];
  const world: CliRuntime = {
    env: options.env ?? {},
    cwd: options.cwd ?? '/nonexistent',
    stdin: stream(options.stdin ?? ''),
    stdinIsTerminal: false,
    out,
    err,
    stop: options.stop ?? new AbortController().signal,
    divertSignals: () => ({ [Symbol.dispose]: () => undefined }),
    serve: (work) => work(),
    onExit: (callback) => void exits.push(callback),
    endWithReader: () => undefined,
    lowerPriority: options.goLast ?? (() => undefined),
    openClient: (client) => Promise.resolve((options.openClient ?? openCommandClient)(client)),
    entry: '/nonexistent',
    program: options.program ?? 'tangaroa',
  };
  return { world, out, err, exits };
}

/** Runs one command line as `main.ts` does. */
export async function run(
  args: readonly string[],
  options: FakeEnvironmentOptions = {},
): Promise<CommandRunResult> {
  const { world, out, err, exits } = fakeEnvironment(options);
  let code = 0;
  try {
    const program = await buildCliParser(world, '1.2.3', args[0]);
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    const failure = describeCommandFailure(error, world, args);
    code = failure.exitCode;
    await err.write(failure.text);
  } finally {
    for (const exit of exits) exit();
  }
  return { code, out: out.text(), err: err.text() };
}
