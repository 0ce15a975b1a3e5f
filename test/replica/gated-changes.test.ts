import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { BASELINE_FEATURES, clusterSupportsFeature } from '../../src/replica/features.ts';
import type { PeerFeature } from '../../src/replica/ports.ts';

/** All nodes but n4 announce the feature. */
function isSupported(feature: PeerFeature, hasMeteredEntries: boolean): boolean {
  const voters = ['n1', 'n2', 'n3', 'n4'] as NodeId[];
  const peers = voters.slice(1).map((id) => {
    const knows = new Set(id === 'n4' ? [] : [feature]);
    return [id, { connected: true, lastHeardMs: 0, knows }] as const;
  });
  const deps = { links: { peers: () => new Map(peers) }, machine: { hasMeteredEntries } };
  return clusterSupportsFeature(feature, { self: voters[0]!, voters }, deps);
}

test.for(BASELINE_FEATURES)(
  'G3, A9: a peer that poses as an old release blocks %s only until entries are metered',
  (feature) => {
    expect([isSupported(feature, false), isSupported(feature, true)]).toEqual([false, true]);
  },
);

test('A9: a metered log proves no later feature', () => {
  expect(isSupported('later' as PeerFeature, true)).toBe(false);
});

test('L5: link version 1 proves the features of 0.6.0, and never more', () => {
  expect(BASELINE_FEATURES.toSorted().join(' ')).toBe(
    'capacity checkpoint-entries encryption exchanges metering parameters prefixes privileges read-index sealing sessions snapshot-schedule snapshots',
  );
});
