/**
 * Tests that an attacker reports a real node's behaviour correctly, and would report a node that admits an
 * unauthenticated peer.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { OutsiderAttack } from '../../scripts/attack/attack.ts';
import { LEAKY_FOLLOWER_ATTACKS } from '../../scripts/attack/attacks/leaky-follower.ts';
import { impersonateMember } from '../../scripts/attack/attacker/impostor-listener.ts';
import {
  generateKeyPair,
  handshakeAs,
  isHandshake,
  signFunctionFor,
  type ClaimedIdentity,
} from '../../scripts/attack/attacker/handshake.ts';
import { RawLink } from '../../scripts/attack/attacker/link.ts';
import { runAtRate } from '../../scripts/attack/attacker/pace.ts';
import { attemptIntrusion } from '../../scripts/attack/attacker/unauthenticated.ts';
import {
  InterceptingProxy,
  type InterceptingProxyDeps,
} from '../../scripts/attack/attacker/intercepting-proxy.ts';
import { FrameRecorder } from '../../scripts/attack/attacker/frame-recorder.ts';
import { AttackRecorder } from '../../scripts/attack/attacker/recorder.ts';
import { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { BETA, SingleRunningNode } from './one-node.ts';

let node: SingleRunningNode;
let notes: AttackRecorder;
beforeEach(async () => {
  notes = new AttackRecorder();
  node = await SingleRunningNode.start();
});
afterEach(async () => {
  await node[Symbol.asyncDispose]();
});

describe('an unauthorized peer', () => {
  const knock = (claim: ClaimedIdentity, address = node.address) =>
    attemptIntrusion(notes, { node: BETA, address }, 'a stranger', (link) =>
      handshakeAs(link, claim),
    );

  test('is counted by the reason of the refusal, and violates no guarantee', async () => {
    await knock(node.claim('alpha', { signBytes: signFunctionFor(generateKeyPair().secretKey) }));
    await knock(node.claim('alpha', { id: 'nobody' }));
    await knock(node.claim('alpha'), node.addressOf('delta'));
    expect(notes.report.did).toEqual({
      'a stranger: rejected: signature': 1,
      'a stranger: rejected: unknown-id': 1,
      'a stranger: not let in': 1,
    });
    expect(notes.report.broke).toEqual([]);
  });

  test('violates a guarantee if the node admits it, or sends it data', async () => {
    await knock(node.claim('alpha'));
    expect(notes.report.broke[0]).toBe('beta accepted an intruder (a stranger)');
    await attemptIntrusion(notes, { node: BETA, address: node.address }, 'a spy', async (link) => {
      await handshakeAs(link, node.claim('alpha'));
      return { type: 'leaked', frame: (await link.next(10_000)) ?? new Uint8Array() };
    });
    expect(notes.report.broke.join()).toMatch(
      /beta sent data \(kind \d+\) to an intruder \(a spy\)/u,
    );
  });
});

/** The other attacks need further nodes, or impersonate a member. */
const strangers = LEAKY_FOLLOWER_ATTACKS.filter(({ name }) => !/^(?:s[qn]|dump)/u.test(name));
test.each(strangers)(
  '$name: a real node refuses every attempt',
  async ({ act }: OutsiderAttack) => {
    await act(node.outside(notes));
    const { did, broke } = notes.report;
    expect(broke).toEqual([]);
    for (const deed of Object.keys(did))
      expect(deed).toMatch(/: (rejected: .+|closed: .+|not let in)$/u);
    expect(Object.keys(did).length).toBeGreaterThan(1);
  },
);

test("a node sends nothing to a server that listens at a peer's address without its key", async () => {
  let greeted = '';
  const greet = (_: RawLink, { id }: { id: string }): Promise<string> => {
    greeted = id;
    return Promise.resolve('no answer');
  };
  await impersonateMember(node.outside(notes), greet, async () => {
    await expect.poll(() => greeted).toBe('beta');
  });
  expect(notes.report).toMatchObject({ broke: [] });
  expect(Object.keys(notes.report.did)[0]).toMatch(/^no answer: the peer /u);
});

describe('a man in the middle', () => {
  /** The outcome of a handshake through a tap at the address of `alpha`. */
  async function through(pass: InterceptingProxyDeps['pass'], name: string): Promise<unknown> {
    const address = node.addressOf('alpha');
    await using _ = await InterceptingProxy.open(address, { node: () => node.address, pass });
    const link = await RawLink.dial(address);
    const outcome = await handshakeAs(link as RawLink, node.claim(name));
    await link?.close();
    return outcome;
  }

  test('forwards every frame, and distinguishes members from clients', async () => {
    const passed: (NodeId | null)[] = [];
    const pass: InterceptingProxyDeps['pass'] = ({ peer }, _, frame) => {
      if (isHandshake(frame)) passed.push(peer);
      return [frame];
    };
    expect(await through(pass, 'alpha')).toEqual({ type: 'welcomed' });
    expect(await through(pass, 'client')).toEqual({ type: 'welcomed' });
    const four = [1, 2, 3, 4];
    expect(passed).toEqual([...four.map(() => 'alpha'), ...four.map(() => null)]);
  });

  test('can change frames: an answer with a flipped bit proves nothing', async () => {
    let count = 0;
    const pass: InterceptingProxyDeps['pass'] = (_, direction, frame) => {
      if (direction === 'back' || ++count < 2) return [frame];
      return [frame.with(frame.length - 1, (frame.at(-1) as number) ^ 1)];
    };
    expect(await through(pass, 'alpha')).toMatchObject({ type: 'rejected', code: 'signature' });
  });
});

test('an attack stops acting when it is over', async () => {
  const over = new AbortController();
  let acts = 0;
  await runAtRate(over.signal, { perSecond: 1_000, atOnce: 1 }, () => {
    if (++acts === 3) over.abort();
  });
  expect(acts).toBe(3);
});

test('a recording keeps the first and the newest frames of each kind, and samples all kinds equally', () => {
  const tape = new FrameRecorder();
  const random = new Random(7);
  expect(tape.draw(random)).toBeNull();
  for (let number = 0; number < 200; number++) tape.record(BETA, Uint8Array.of(1, 7, number));
  tape.record(BETA, new Uint8Array(1_000_000).fill(8));
  tape.record('gamma' as NodeId, Uint8Array.of(1, 9, 0));
  const kept = tape.newest(7).map(({ frame }) => frame[2]);
  expect([...kept.slice(0, 3), kept.at(-1), kept.length]).toEqual([199, 198, 197, 0, 32]);
  expect(tape.newest(8)).toEqual([]);
  const drawn = Array.from({ length: 100 }, () => tape.draw(random)?.from);
  expect(drawn.filter((from) => from === 'gamma').length).toBeGreaterThan(20);
});
