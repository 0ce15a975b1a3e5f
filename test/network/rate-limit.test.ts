import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, it } from 'vitest';
import { WORK_COST_US } from '../../src/replica/work.ts';
import { until } from '../support/wait.ts';
import { useNetworkFixture, type NetworkFixture } from './harness.ts';
import { CLIENT } from '../../scripts/lib/fixtures/handshakes.ts';

/** RFC 6455, 5.2: the header of a last, binary and masked fragment of four megabytes, of which one follows. */
const UNFINISHED = Buffer.concat([
  Buffer.from([0x82, 0xff, 0, 0, 0, 0, 0, 0x40, 0, 0, 0, 0, 0, 0]),
  new Uint8Array(1_000_000),
]);

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

describe('L2: a sender that exceeds its rate limit', () => {
  it.each([
    ['client', {}],
    ['peer', { role: 'peer', id: 'alpha' }],
  ] as const)(
    'L2: a node stops reading from a %s as long as its host demands',
    async (role, as) => {
      const node = await stage.node('beta');
      const end = await stage.join(node, as);
      const frames = role === 'client' ? node.clientFrames : node.peerFrames;
      node.holdsMs = 1;
      const [count, bytes] = [64, 262_144];
      for (let i = 0; i < count; i++) end.send(new Uint8Array(bytes));
      const { charges } = node;
      await until(() => node.charges > charges);
      await sleep(50);
      // The node has read and handled only a little. The rest waits in the other end's socket.
      expect(frames.length).toBeLessThan(count / 2);
      node.holdsMs = 0;
      await until(() => frames.length === count);
    },
  );

  it('L2: after a node has closed a link, it reads little more from it, and handles none of that', async () => {
    const { node, end } = await stage.client();
    node.links.closeClient(CLIENT, 'a malformed request');
    const before = node.chargedUs;
    for (let i = 0; i < 64; i++) end.socket?.write(new Uint8Array(262_144));
    await end.closed;
    await until(() => node.disconnectedClients === 1);
    expect(node.chargedUs).toBe(before);
    expect(node.clientFrames).toEqual([]);
  });

  it('L2: a ping counts like a frame', async () => {
    const { node, end } = await stage.client();
    const before = node.chargedUs;
    end.ws.ping();
    await until(() => node.chargedUs >= before + WORK_COST_US.frame);
  });

  it('L2: bytes of an unfinished frame count, too', async () => {
    const { node, end } = await stage.client();
    end.socket?.write(UNFINISHED);
    await until(() => node.chargedUs >= 1_000_000 * WORK_COST_US.byteRead);
    expect(node.clientFrames).toEqual([]);
  });

  it('L2: the bytes of a peer are charged when its link ends', async () => {
    const node = await stage.node('beta');
    const end = await stage.join(node, { role: 'peer', id: 'alpha' });
    end.send(new Uint8Array(5));
    await until(() => node.peerFrames.length === 1);
    const before = node.chargedUs;
    end.socket?.end(UNFINISHED);
    await until(() => node.chargedUs >= before + 1_000_000 * WORK_COST_US.byteRead);
  });
});
