/** S6: suspicions end when their reason is gone. */
import { describe, expect, test } from 'vitest';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import { idOf, signAs } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const ELECTION_MS = 800;
const REQUEST_MS = 1_200;

/** n2 as a follower of n1, which has opened term 1. */
function following(): ScriptedPeers {
  const p = new ScriptedPeers(2);
  p.appends([p.termEntry(1)]);
  return p;
}

describe('S6: a suspicion', () => {
  const STABLE_MS = 4 * REQUEST_MS;
  const suspecting = (p: ScriptedPeers): readonly string[] =>
    p.status.suspicions.map(({ voter }) => voter);

  function leadWell(p: ScriptedPeers, ms: number, meanwhile = (): void => undefined): void {
    for (let passed = 0; passed < ms; passed += 100) {
      p.heartbeats(p.status.accepted);
      meanwhile();
      p.run(100);
    }
  }

  test('ends when its reason has been gone for the stable period, so that a later false alarm does not add to it', () => {
    const p = following();
    p.run(ELECTION_MS);
    leadWell(p, STABLE_MS - 200);
    expect(suspecting(p)).toEqual([idOf(2)]);
    leadWell(p, 300);
    p.forget();
    leadWell(p, 300);
    p.suspects([3], 2);
    expect([suspecting(p), p.sent('suspect')]).toEqual([[idOf(3)], []]);
  });

  test('lasts while its reason does', () => {
    const p = following();
    p.requested();
    leadWell(p, 3 * STABLE_MS);
    expect(suspecting(p)).toEqual([idOf(2)]);
  });

  test('of a rogue leader lasts until the term ends, even if it began for another reason', () => {
    const p = following();
    p.run(ELECTION_MS);
    const { epoch, term } = p.status;
    p.step({ type: 'accused', culprit: idOf(1), epoch, term, reason: 'a forged request' });
    leadWell(p, 3 * STABLE_MS);
    expect(suspecting(p)).toEqual([idOf(2)]);
  });

  test('of another voter counts while that voter repeats it, and no replay renews it', () => {
    const p = following();
    const statement = { kind: 'suspect', epoch: 0, wanted: 2, reason: 'silent' } as never;
    const suspect: PeerMessage = {
      kind: 'suspect',
      signed: signAs(idOf(3), statement),
      certificate: null,
    };
    leadWell(p, 3 * STABLE_MS, () => p.tell(3, suspect));
    expect(suspecting(p)).toEqual([idOf(3)]);
    leadWell(p, STABLE_MS + 100, () => p.tell(4, suspect));
    p.suspects([4], 2);
    expect([suspecting(p), p.requestedTerms]).toEqual([[idOf(4)], []]);
  });
});
