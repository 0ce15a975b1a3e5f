/**
 * Tests agreement, durability and progress under random faults. The simulator does the same with whole nodes and with
 * traitors.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { certifiedPosition } from '../../../src/consensus/model/certificate.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import { selectEntryChain } from '../../../src/storage/log-entries.ts';
import { TangaroaTestCluster } from '../../../scripts/lib/cores/cluster.ts';
import { runRandomFaults } from './random-faults.ts';
import { sized } from '../../support/size.ts';

/**
 * D1: whichever prefix of its writes a crash leaves, the strict recovery finds everything that the node promised to
 * keep.
 */
function checkDisks({ nodes, genesis }: TangaroaTestCluster): void {
  for (const { disk } of nodes) {
    const { accepted, prepared, term, commit, entries } = disk;
    const low = commit === null ? positionOf(genesis) : certifiedPosition(commit);
    if (accepted !== null && accepted.term === term?.term)
      selectEntryChain(entries, accepted.position, low.index + 1);
    if (prepared !== null) selectEntryChain(entries, certifiedPosition(prepared), low.index + 1);
  }
}

function run(seed: number, size: number): void {
  // B6: no honest voter considers itself an old copy.
  const cluster = new TangaroaTestCluster(size, { detectsRollback: true });
  runRandomFaults(cluster, new Random(seed), () => checkDisks(cluster));
  for (const { reports, core } of cluster.nodes) {
    expect(core.status().evidence).toEqual([]);
    expect(reports).not.toContain('rogue');
  }
}

const seeds = fc.integer({ min: 0, max: 2 ** 31 });

test('D1, N2, N4, S3: all nodes execute the same requests, and all of them', async () => {
  await fc.assert(fc.property(seeds, fc.constantFrom(1, 3, 4, 4, 5, 7), run), { numRuns: 4 });
});

test(
  'D1, N2, N4, S3: all nodes execute all requests in the same order, for many seeds',
  { tags: 'long', timeout: 600_000 },
  async () => {
    await fc.assert(fc.property(seeds, fc.integer({ min: 1, max: 7 }), run), {
      numRuns: sized(20, 100),
    });
  },
);
