/** Runs a target in a child process, and saves the current input if the child hangs or dies. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { FuzzChildOptions, FuzzProgressReport } from './child.ts';
import { reportFinding } from './corpus.ts';

export interface ChildSupervisionOptions {
  /** The program of the child. */
  readonly script: string;
  /** A child without a report for this long has hung. Making its first inputs takes longer. */
  readonly silenceMs: number;
  readonly startingMs: number;
}

const WATCH: ChildSupervisionOptions = {
  script: fileURLToPath(new URL('main.js', import.meta.url)),
  silenceMs: 30_000,
  startingMs: 90_000,
};
const HEAP_MB = 1_024;

/** The running children. A signal ends them with this process. */
const children = new Set<ChildProcess>();
for (const signal of ['SIGINT', 'SIGTERM'] as const)
  process.once(signal, () => {
    for (const child of children) child.kill('SIGKILL');
    process.exit(130);
  });

export async function runTarget(
  target: string,
  { seed, runMs }: Omit<FuzzChildOptions, 'inFlightFile'>,
  { script, silenceMs, startingMs }: ChildSupervisionOptions = WATCH,
): Promise<FuzzProgressReport> {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-fuzz-'));
  const inFlightFile = join(directory, 'in-flight');
  const child = fork(script, ['--child', target, String(seed), String(runMs), inFlightFile], {
    execArgv: [`--max-old-space-size=${HEAP_MB}`, '--stack-size=900'],
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
  });
  children.add(child);
  let last: FuzzProgressReport = { isDone: false, cases: 0, findings: [] };
  let hangs = '';
  const hang = (): void => {
    hangs = `hangs: reported no progress for ${silenceMs / 1_000} s`;
    child.kill('SIGKILL');
  };
  let timer = setTimeout(hang, startingMs);
  child.on('message', (said: FuzzProgressReport) => {
    clearTimeout(timer);
    timer = setTimeout(hang, silenceMs);
    last = said;
  });
  const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
  clearTimeout(timer);
  children.delete(child);
  try {
    if (last.isDone && code === 0) return last;
    const end = hangs === '' ? `died: ${signal ?? `status ${code}`}` : hangs;
    const fed = readFileSync(inFlightFile);
    const input = fed.subarray(4, 4 + (fed.length < 4 ? 0 : fed.readUInt32BE(0)));
    const command = reportFinding(target, `seed-${seed}-end`, end, new Uint8Array(input));
    return { ...last, findings: [...last.findings, command] };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
