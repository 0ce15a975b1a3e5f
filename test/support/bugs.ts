/** A contained bug fails the running test (`test/checks/setup.ts`), unless that test takes it from here. */
import { observeBugs } from '../../src/base/bug.ts';

const bugs: Error[] = [];
observeBugs((bug) => bugs.push(bug));

/** The bugs that were reported since the last call. */
export function takeBugs(): readonly Error[] {
  return bugs.splice(0);
}

export function failOnUntakenBugs(): void {
  const [first] = takeBugs();
  if (first !== undefined) throw first;
}
