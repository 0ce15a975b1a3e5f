/** L1, G6: tests links of nodes that enter new epochs, with real sockets. */
import { describe, expect, it } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { until } from '../support/wait.ts';
import {
  initiator,
  isUp,
  useNetworkFixture,
  type TestWebSocket,
  type NetworkFixture,
} from './harness.ts';
import {
  CONFIGURATION,
  epochsAfter,
  SteppedClock,
  LOOPBACK,
  memberOf,
  nextProof,
} from '../../scripts/lib/fixtures/handshakes.ts';

const [ALPHA, BETA, DELTA, GAMMA] = ['alpha', 'beta', 'delta', 'gamma'] as [
  NodeId,
  NodeId,
  NodeId,
  NodeId,
];
const { members, voters } = CONFIGURATION;
/** A configuration with delta as a learner. */
const WITH_DELTA: Partial<Configuration> = {
  standbys: [DELTA],
  members: [ALPHA, BETA, DELTA, GAMMA].map((id) => memberOf(id)),
};
const WITHOUT_GAMMA: Partial<Configuration> = {
  voters: [ALPHA, BETA],
  members: members.filter(({ id }) => id !== GAMMA),
};
const NOWHERE = { host: '127.0.0.1', port: 1 };
let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

describe('L1: either end dials', () => {
  it('L1, execution 11: the node with the lower id dials at once, and the other one after an election timeout without a link', async () => {
    const clock = new SteppedClock();
    const gamma = await stage.node('gamma', LOOPBACK, clock);
    stage.knows('gamma', NOWHERE);
    const alpha = await stage.node('alpha');
    const { electionTimeoutMs } = CONFIGURATION.parameters;
    clock.jump(electionTimeoutMs);
    // The node asks again after this time.
    await new Promise((resolve) => setTimeout(resolve, 1_100));
    expect(isUp(gamma, ALPHA)).toBe(false);
    clock.jump(1);
    await until(() => isUp(gamma, ALPHA) && isUp(alpha, GAMMA));
  });
});

describe('L1: nodes of different epochs', () => {
  it('L1: connect, and the one that is behind then connects to the others', async () => {
    const epochs = epochsAfter({}, WITH_DELTA);
    const delta = await stage.node('delta', LOOPBACK, undefined, epochs.copy());
    const beta = await stage.node('beta');
    expect([...beta.links.peers().keys()]).toEqual([ALPHA, GAMMA]);
    const alpha = await stage.node('alpha', LOOPBACK, undefined, epochs.copy());
    await until(() => isUp(beta, ALPHA) && isUp(beta, DELTA) && isUp(delta, BETA));
    expect(isUp(alpha, BETA)).toBe(true);
  });
});

describe('L1: proofs of epochs before the proof of identity', () => {
  const epochs = epochsAfter(WITH_DELTA);

  /** Beta is behind, has received a Hello, and has signed first. */
  async function greet(): Promise<TestWebSocket> {
    const beta = await stage.node('beta');
    const end = await stage.open(beta);
    end.sendFrame(initiator(beta, { role: 'peer', id: ALPHA }, undefined, epochs).hello);
    expect(await end.nextFrame()).toMatchObject({ kind: 'challenge' });
    end.sendFrame({ kind: 'turn' });
    expect(await end.nextFrame()).toMatchObject({ kind: 'welcome' });
    return end;
  }

  it('L1: may not be too large', async () => {
    const end = await greet();
    end.send(new Uint8Array(limits.epochProofBytesMax + 1));
    const reason = `a handshake frame is too large (${limits.epochProofBytesMax + 1} bytes)`;
    expect(await end.rejection()).toMatchObject({ code: 'malformed', reason });
  });

  it('L1: may not be an endless frame', async () => {
    const end = await greet();
    end.ws.send(new Uint8Array(2 * limits.epochProofBytesMax), { fin: false });
    expect(await end.rejection()).toMatchObject({ code: 'malformed' });
  });
});

describe('G6: a node that enters an epoch', () => {
  it('G6: closes the links of removed clients, and dials new nodes', async () => {
    const delta = await stage.node('delta', LOOPBACK, undefined, epochsAfter(WITH_DELTA));
    const epochs = epochsAfter();
    const beta = await stage.node('beta', LOOPBACK, undefined, epochs);
    const client = await stage.join(beta);
    beta.links.enter(nextProof(epochs, { ...WITH_DELTA, clients: [] }));
    expect(await client.closed).toEqual({ code: 1008, reason: 'this client was removed' });
    await until(() => isUp(beta, DELTA) && isUp(delta, BETA));
  });

  it('G8: keeps the link of a removed node, and forgets the node when the link ends', async () => {
    const epochs = epochsAfter();
    const beta = await stage.node('beta', LOOPBACK, undefined, epochs);
    const gamma = await stage.join(beta, { role: 'peer', id: GAMMA });
    beta.links.enter(nextProof(epochs, WITHOUT_GAMMA));
    expect(isUp(beta, GAMMA)).toBe(true);
    gamma.ws.close();
    await until(() => !beta.links.peers().has(GAMMA));
    const again = await stage.join(beta, { role: 'peer', id: GAMMA });
    expect(isUp(beta, GAMMA)).toBe(true);
    again.ws.close();
  });
});

describe('L1: a key that was rotated', () => {
  const rotated = members.map((member) =>
    member.id === GAMMA ? { ...member, nextKey: memberOf(GAMMA, 'new key').publicKey } : member,
  );
  const joint = { target: voters, members: rotated };

  const replaced = members.map((each) => (each.id === GAMMA ? memberOf(GAMMA, 'new key') : each));

  it.each([
    ['replaced', 'gamma', 'new key', { target: null, members: replaced }],
    ['withdrawn', 'new key', 'gamma', { target: null, members }],
  ])('L1: loses its link when it is %s, and gets no other', async (_, former, present, next) => {
    const epochs = epochsAfter(joint);
    const beta = await stage.node('beta', LOOPBACK, undefined, epochs);
    const join = async (key: string): Promise<TestWebSocket> => {
      const end = await stage.open(beta);
      await end.prove(initiator(beta, { role: 'peer', id: GAMMA }, key, epochs.copy()));
      return end;
    };
    const refusal = { code: 1008, reason: 'this key of gamma is no longer in the configuration' };
    const before = await join(former);
    beta.links.enter(nextProof(epochs, next));
    expect(beta.links.sendToPeer(GAMMA, Uint8Array.of(3))).toBe(false);
    expect(await before.closed).toEqual(refusal);
    expect(await (await join(former)).closed).toEqual(refusal);
    const owner = await join(present);
    beta.links.sendToPeer(GAMMA, Uint8Array.of(4));
    expect(await owner.next()).toEqual(Uint8Array.of(4));
  });

  it('L1: is not heard once any handshake has proven its replacement', async () => {
    const epochs = epochsAfter(joint);
    const beta = await stage.node('beta', LOOPBACK, undefined, epochs);
    const thief = await stage.open(beta);
    const claim = { role: 'peer', id: GAMMA } as const;
    await thief.prove(initiator(beta, claim, 'gamma', epochs.copy()));
    epochs.add(nextProof(epochs, { target: null, members: replaced }));
    thief.send(Uint8Array.of(3));
    const reason = 'this key of gamma is no longer in the configuration';
    expect(await thief.closed).toEqual({ code: 1008, reason });
  });

  it('L1, execution 19: a link with the old key, which may be stolen, does not replace one with the new key', async () => {
    const beta = await stage.node('beta', LOOPBACK, undefined, epochsAfter(joint));
    const join = async (key: string): Promise<TestWebSocket> => {
      const end = await stage.open(beta);
      await end.prove(initiator(beta, { role: 'peer', id: GAMMA }, key, epochsAfter(joint)));
      return end;
    };
    const old = await join('gamma');
    const owner = await join('new key');
    expect(await old.closed).toMatchObject({ code: 1006 });
    const thief = await join('gamma');
    const reason = 'gamma is already connected with a newer key';
    expect(await thief.closed).toEqual({ code: 1008, reason });
    beta.links.sendToPeer(GAMMA, Uint8Array.of(4));
    expect(await owner.next()).toEqual(Uint8Array.of(4));
  });
});
