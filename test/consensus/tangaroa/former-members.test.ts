/** What removed nodes and the keys of ended epochs cannot make a core do. */
import { expect, test } from 'vitest';
import { ZERO_HASH, type LogIndex, type NodeId } from '../../../src/consensus/model/ids.ts';
import { idOf, makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

test('S4: a leader takes forwarded requests only from members', () => {
  const peers = new ScriptedPeers(1);
  const forward = peers.body(2, { kind: 'forward', body: { requests: [makeRequest()] } });
  expect([2, 5].map((sender) => peers.wants(forward, idOf(sender)))).toEqual([true, false]);
});

test.for([
  [3, 'forked', 1],
  [4, 'forked', 1],
  [5, null, 4],
] as const)(
  'G5: a batch is certified at index 4 of an epoch that is known to end at %i',
  ([index, halted, committed]) => {
    class InformedPeers extends ScriptedPeers {
      override depsOf(id: NodeId): ReturnType<ScriptedPeers['depsOf']> {
        const end = { index: index as LogIndex, hash: ZERO_HASH };
        return { ...super.depsOf(id), knownEpochEnd: () => end };
      }
    }
    const peers = new InformedPeers(2);
    const chain = peers.chain(1, 3);
    peers.appends(chain);
    peers.shows(3, peers.certificate('commit', chain.slice(-1)));
    expect([peers.self.halted, peers.status.committed.index]).toEqual([halted, committed]);
  },
);
