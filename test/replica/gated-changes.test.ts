import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { acceptsChangeWith } from '../../src/replica/features.ts';
import type { PeerFeature } from '../../src/replica/ports.ts';

test.for([false, true])(
  'G3: a peer that poses as an old release blocks a fifth voter only until entries are metered: %s',
  (hasMeteredEntries) => {
    const voters = ['n1', 'n2', 'n3', 'n4'] as NodeId[];
    const peers = voters.slice(1).map((id) => {
      const knows = new Set<PeerFeature>(id === 'n4' ? [] : ['capacity']);
      return [id, { connected: true, lastHeardMs: 0, knows }] as const;
    });
    const deps = { links: { peers: () => new Map(peers) }, machine: { hasMeteredEntries } };
    expect(acceptsChangeWith('capacity', { self: voters[0]!, voters }, deps)).toBe(
      hasMeteredEntries,
    );
  },
);
