/** G7, G9, G10: nodes derive configurations without an administrator. Each must be valid, or every leader would crash. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import {
  leaveJointConfiguration,
  type VoterReplacement,
} from '../../../src/consensus/model/change.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { applyVoterReplacement } from '../../../src/consensus/model/voter-replacement.ts';
import { checkConfiguration } from '../../../src/wire/configuration-check.ts';
import { configuration } from '../../../scripts/lib/fixtures/arbitraries.ts';

/** The capacity is near the bounds that the numbers of voters could impose. */
const accepted = fc
  .tuple(configuration, fc.integer({ min: 1, max: 8 }), fc.integer({ min: -1, max: 1 }))
  .map(([each, requests, offset]): Configuration => {
    const capacityBytes = requests * limits.requestBytesMax + offset;
    return { ...each, parameters: { ...each.parameters, capacityBytes } };
  })
  .filter((each) => checkConfiguration(each) === null);

function derivedFrom(present: Configuration, leader: NodeId): readonly Configuration[] {
  if (present.target !== null) return [leaveJointConfiguration(present, leader)];
  return present.standbys.flatMap((signer) =>
    present.voters.flatMap((node) =>
      [
        { type: 'dead', silent: [{ statement: { node } }], ready: { signer } },
        { type: 'convicted', evidence: { culprit: node }, ready: { signer } },
      ].map((reason) =>
        applyVoterReplacement(present, reason as unknown as VoterReplacement, leader),
      ),
    ),
  );
}

test('G7, G9, G10: every configuration that nodes derive from a valid one, in one or two steps, is valid', async () => {
  const kinds = new Set<string>();
  await fc.assert(
    fc.property(accepted, (present) => {
      const leader = present.voters[0] as NodeId;
      const first = derivedFrom(present, leader);
      for (const next of [...first, ...first.flatMap((each) => derivedFrom(each, leader))]) {
        expect(checkConfiguration(next)).toBeNull();
        if (next.voters.length > present.voters.length) kinds.add('more voters');
        if (next.suspended.length > present.suspended.length) kinds.add('suspension');
      }
    }),
    { numRuns: 300 },
  );
  expect(kinds.size).toBe(2);
});

test('A11: new voters, and a standby that replaces a dead or convicted voter, keep the version', async () => {
  await fc.assert(
    fc.property(accepted, (present) => {
      for (const next of derivedFrom(present, present.voters[0]!))
        expect(next.machineVersion).toBe(present.machineVersion);
    }),
  );
});
