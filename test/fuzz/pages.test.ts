/**
 * Calls of several exchanges agree with a model. `npm run fuzz -- node-pages gateway-pages` searches for longer.
 *
 * @module-tag long
 */
import { expect, test, vi } from 'vitest';
import { runInput } from '../../scripts/fuzz/engine.ts';
import { LIBRARY_BOUNDARIES } from '../../scripts/fuzz/pages/library.ts';
import { PAGE_TARGETS } from '../../scripts/fuzz/pages/targets.ts';
import { ETCD_BOUNDARIES } from '../../scripts/fuzz/pages/world.ts';
import type { FuzzTarget } from '../../scripts/fuzz/target.ts';
import { toHex } from '../../src/base/bytes.ts';
import { PollAnswerCollector } from '../../src/client/reads/poll-answer-collector.ts';
import { PageCountCache } from '../../src/etcd/api/kv/page-counts.ts';
import { LeaseService } from '../../src/etcd/api/lease/calls.ts';
import { SharedWatchEvents } from '../../src/etcd/api/watch/events.ts';

const { node, gateway, library } = PAGE_TARGETS;
const RUNS_MAX = 60;

function inputOf(run: number): Uint8Array {
  const input = Buffer.alloc(8);
  input.writeUInt32BE(run, 4);
  return input;
}

/** Makes `runs` runs of each target, and further ones until they have crossed all `boundaries`. */
async function search(
  targets: readonly FuzzTarget[],
  runs: number,
  boundaries: readonly string[] = [],
): Promise<void> {
  const missing = new Set(boundaries);
  for (let run = 0; run < runs || (missing.size > 0 && run < RUNS_MAX); run++)
    for (const target of targets) {
      const input = inputOf(run);
      const result = await runInput(target, input);
      if ('finding' in result)
        expect.fail(
          `${result.finding.text}\nnpm run fuzz -- --replay ${target.name}:${toHex(input)}`,
        );
      for (const boundary of result.verdict.split(', ')) missing.delete(boundary);
    }
  expect([...missing]).toEqual([]);
}

test('W10, W11, W12: etcd calls and watches are right across each kind of boundary', () =>
  search([node, gateway], 4, ETCD_BOUNDARIES));

test('C9: scans and watches of the library are right across each kind of boundary', () =>
  search([library], 1, LIBRARY_BOUNDARIES));

test('W19: one liar changes no list of a gateway', () => search([gateway], 200));

test.for([
  [
    /a false list|a second reading differs/u,
    node,
    () =>
      vi
        .spyOn(PageCountCache.prototype, 'countAt')
        .mockImplementation((_view, _keys, _at, { count }) => Promise.resolve(count)),
  ],
  [
    /false events|a watch stalls/u,
    node,
    () => vi.spyOn(SharedWatchEvents.prototype, 'send').mockReturnValue(),
  ],
  [
    /false leases/u,
    node,
    () => {
      const list = vi.spyOn(LeaseService.prototype, 'leaseLeases');
      list.mockImplementation(function (this: LeaseService, ...call) {
        list.mockRestore();
        return this.leaseLeases(...call).then((answer) => ({ ...answer, leases: [{ ID: 9 }] }));
      });
    },
  ],
  [
    /(scan has|watch shows a) false/u,
    library,
    () => vi.spyOn(PollAnswerCollector.prototype, 'faults', 'get').mockReturnValue(0),
  ],
] as const)('negative control: the model reports %s', async ([fault, target, harm]) => {
  harm();
  // The harm can also make a call fail, but that would not show that the model compares the answers.
  let findings = '';
  for (let run = 0; run < RUNS_MAX && !fault.test(findings); run++) {
    const result = await runInput(target, inputOf(run));
    if ('finding' in result) findings += `${result.finding.text}\n`;
  }
  expect(findings).toMatch(fault);
});
