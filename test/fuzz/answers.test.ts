/**
 * One liar changes nothing. `npm run fuzz -- client-answers gateway-answers` searches for longer.
 *
 * @module-tag long
 */
import { expect, test, vi } from 'vitest';
import { ANSWER_TARGETS } from '../../scripts/fuzz/answers/targets.ts';
import { runInput } from '../../scripts/fuzz/engine.ts';
import type { FuzzTarget } from '../../scripts/fuzz/target.ts';
import { toHex } from '../../src/base/bytes.ts';
import { PollAnswerCollector } from '../../src/client/reads/poll-answer-collector.ts';
import { takeBugs } from '../support/bugs.ts';

/** Throws the first finding whose text includes `wanted`. */
async function search(target: FuzzTarget, runs: number, wanted = ''): Promise<void> {
  for (let run = 0; run < runs; run++) {
    const input = new Uint8Array(8).fill(run);
    const result = await runInput(target, input);
    const replay = `npm run fuzz -- --replay ${target.name}:${toHex(input)}`;
    if (!('finding' in result)) expect(result.verdict).toMatch(/withstood \d{2,} lies/u);
    else if (result.finding.text.includes(wanted))
      throw new Error(`${result.finding.text}\n${replay}`);
  }
}

for (const target of ANSWER_TARGETS) {
  test(`${target.name}: one liar changes nothing`, () => search(target, 1));

  test(`negative control: ${target.name} finds trust in one voter`, async () => {
    vi.spyOn(PollAnswerCollector.prototype, 'faults', 'get').mockReturnValue(0);
    // A lie can also make a call fail, but that would not show that answers are compared.
    await expect(search(target, 16, 'a false')).rejects.toThrow('a false');
    // A client that believes the largest revision cannot ask for the next one.
    const overflow = `a poll for the history fail: the number ${2 ** 53} is out of range`;
    expect(takeBugs().filter(({ message }) => !message.includes(overflow))).toEqual([]);
  });
}
