import { connect, createServer } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { epochsAfter, LOOPBACK } from '../../scripts/lib/fixtures/handshakes.ts';
import { until } from '../support/wait.ts';
import { isUp, listenOnLoopback, useNetworkFixture, type NetworkFixture } from './harness.ts';

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

test.for([false, true])(
  'F1: a link shows that a slow frame is arriving; encrypted: %s',
  async (encrypted) => {
    const start = (name: string) =>
      stage.node(name, LOOPBACK, undefined, epochsAfter({ encrypted }));
    const beta = await start('beta');
    let release = (): void => undefined;
    // The relay holds back what follows beta's first 100 kB.
    const relay = createServer((near) => {
      const far = connect(beta.links.address.port, beta.links.address.host);
      for (const socket of [near, far]) socket.on('error', () => undefined);
      near.pipe(far).pipe(near);
      const hold = (): void => {
        if (far.bytesRead > 100_000) far.off('data', hold).unpipe(near);
      };
      far.on('data', hold);
      release = () => void far.pipe(near);
    });
    onTestFinished(() => void relay.close());
    stage.knows('beta', await listenOnLoopback(relay));
    const alpha = await start('alpha');
    stage.knows('alpha', { ...LOOPBACK, port: 1 });
    await until(() => isUp(alpha, 'beta') && isUp(beta, 'alpha'));
    const isReceiving = (): boolean => alpha.links.peers().get(beta.id)?.isReceiving === true;
    beta.links.sendToPeer(alpha.id, new Uint8Array(1_000_000));
    await until(isReceiving);
    expect(alpha.peerFrames).toHaveLength(0);
    release();
    await until(() => alpha.peerFrames.length === 1);
    expect(isReceiving()).toBe(false);
  },
);
