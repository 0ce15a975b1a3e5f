/** Turns the bugs that nodes, clients and gateways contain into failures of a test, a seed or a fuzzer's input. */
import { observeBugs } from '../../../src/base/bug.ts';

/** @throws the first bug that this thread reports during `work`, in place of any failure that follows from it */
export async function failOnBugs<T>(work: () => Promise<T>): Promise<T> {
  const bugs: Error[] = [];
  const stop = observeBugs((bug) => bugs.push(bug));
  return work().finally(() => {
    stop();
    if (bugs[0] !== undefined) throw bugs[0];
  });
}

/** @throws if the log of another process reports a bug */
export function failOnLoggedBugs(lines: readonly string[]): void {
  const line = lines.find((each) => each.includes('"code":"bug"'));
  if (line !== undefined) throw new Error(`a process has logged a bug: ${line}`);
}
