/** L2: costly TLS input pauses the dials to its sender, and honest input does not. */
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import {
  acceptRawTls,
  certificateChain,
  type RawTlsLink,
} from '../../../scripts/attack/attacker/tls-floods.ts';
import {
  epochsAfter,
  handshakeDeps,
  CLUSTER,
  LOOPBACK,
  SteppedClock,
} from '../../../scripts/lib/fixtures/handshakes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { HandshakeAcceptor } from '../../../src/crypto/acceptor.ts';
import { formatAddress, type Address } from '../../../src/network/address.ts';
import { nodeClientDeps } from '../../../src/network/client-transport.ts';
import { fetchPublicFiles } from '../../../src/network/public-files.ts';
import { channelBindingOf, encryptedDialOptions } from '../../../src/network/tls/channel.ts';
import { DIALS_PAUSED, TlsDialBudget } from '../../../src/network/tls/input/dial-budget.ts';
import { dialWebSocket } from '../../../src/network/web-socket.ts';
import { until, within } from '../../support/wait.ts';
import { isUp, NetworkFixture, TestWebSocket } from '../harness.ts';
import { acceptUpgrade, listenUntilTestEnds } from './raw-pairs.ts';

const SMALL = certificateChain(1);
/** Node.js reports no ticket behind this certificate. */
const LARGE = certificateChain(1, 11_000);

type Answer = (raw: RawTlsLink) => unknown;

/** Listens in the place of a node. `answer` gets each connection once its request has arrived. */
async function listen(identity: typeof SMALL, answer: Answer, via = (tcp: Socket) => tcp) {
  const node = { dials: 0, address: LOOPBACK };
  node.address = await listenUntilTestEnds(async (tcp) => {
    node.dials++;
    const raw = await acceptRawTls(via(tcp), identity);
    raw?.data.once('readable', () => answer(raw));
  });
  return node;
}

const hangUp: Answer = ({ tcp }) => tcp.end();
const upgradeAndHangUp: Answer = async (raw) => (await acceptUpgrade(raw)).close();

/** Dials until the budget pauses, with a clock that stands still. Returns how many dials that took. */
async function dialsUntilPause(address: Address, most: number): Promise<number> {
  const budget = new TlsDialBudget(() => 0);
  for (let dials = 1; dials <= most; dials++) {
    const ws = dialWebSocket(formatAddress(address), { budget }, encryptedDialOptions());
    await within(
      new Promise((closed) => ws?.on('error', () => undefined).on('close', closed)),
      'the end of a dial',
    );
    // The socket closes after its WebSocket.
    await sleep(5);
    if (budget.isPaused) return dials;
  }
  return Infinity;
}

const REFUSED_UPGRADE = Buffer.from(
  'HTTP/1.1 101 x\r\nconnection: upgrade\r\nupgrade: other\r\n\r\n',
);

test.for<[string, Answer]>([
  ['key updates', ({ tcp, records }) => tcp.write(records.keyUpdates(100))],
  ['tickets', ({ tcp, records }) => tcp.write(records.tickets(100))],
  [
    'tickets behind a refused upgrade',
    ({ tcp, records }) =>
      tcp.write(Buffer.concat([records.data(REFUSED_UPGRADE), records.tickets(100)])),
  ],
  ['blank lines', ({ tcp, records }) => tcp.write(records.data(Buffer.alloc(600_000, '\r\n')))],
])('L2: one flood of %s pauses the dials', async ([, answer]) => {
  const { address } = await listen(SMALL, answer);
  expect(await dialsUntilPause(address, 1)).toBe(1);
});

test('L2: unreported tickets pause the dials, even if each connection stays below the bound', async () => {
  const { address } = await listen(LARGE, ({ tcp, records }) => tcp.end(records.tickets(6_000)));
  expect(await dialsUntilPause(address, 2)).toBe(2);
});

test('L2: costly chains pause the dials', async () => {
  const { address } = await listen(certificateChain(75), hangUp);
  expect(await dialsUntilPause(address, 5)).toBeLessThanOrEqual(5);
});

test('L2: a large chain pauses nothing, however long the dialer waits for it', async () => {
  // Lets all but the first 2,000 bytes arrive much later.
  const delayed = (tcp: Socket): Socket => {
    const write = tcp.write.bind(tcp);
    const later = sleep(400);
    let earlyBytes = 2_000;
    tcp.write = (bytes: Buffer) => {
      const rest = bytes.subarray(earlyBytes);
      write(bytes.subarray(0, earlyBytes));
      earlyBytes -= bytes.length - rest.length;
      void later.then(() => write(rest));
      return true;
    };
    return tcp;
  };
  const answer = vi.fn<Answer>(upgradeAndHangUp);
  const { address } = await listen(certificateChain(1, 50_000), answer, delayed);
  expect(await dialsUntilPause(address, 2)).toBe(Infinity);
  expect(answer).toHaveBeenCalledTimes(2);
});

test('L2: small handshakes of a busy program pause nothing', { tags: 'long' }, async () => {
  const busy = setInterval(() => {
    for (const endMs = performance.now() + 250; performance.now() < endMs;);
  }, 1);
  onTestFinished(() => clearInterval(busy));
  const { address } = await listen(SMALL, hangUp);
  expect(await dialsUntilPause(address, 2)).toBe(Infinity);
});

test('L2: a client names the flood and the pause, which concerns no other node or transport', async () => {
  const flood: Answer = async (raw) => {
    await acceptUpgrade(raw);
    raw.tcp.write(raw.records.tickets(100));
  };
  const [faulty, honest] = [await listen(SMALL, flood), await listen(SMALL, upgradeAndHangUp)];
  const dial = async (
    { transport }: ReturnType<typeof nodeClientDeps>,
    { address }: typeof faulty,
  ) => {
    const reason = await new Promise((closed) =>
      transport(formatAddress(address), { opened() {}, received() {}, closed }, 'beta', true),
    );
    await sleep(5);
    return reason;
  };
  const deps = nodeClientDeps();
  expect(await dial(deps, faulty)).toBe('it sent too much TLS input without data');
  expect(await dial(deps, faulty)).toBe(DIALS_PAUSED);
  await dial(deps, honest);
  expect([faulty.dials, honest.dials]).toEqual([1, 1]);
  await dial(nodeClientDeps(), faulty);
  expect(faulty.dials).toBe(2);
});

test('L2: a download of public files ends at a flood', async () => {
  // The second attempt is made without TLS, and is closed at once.
  const node = await listen(
    SMALL,
    ({ tcp, records }) => tcp.write(records.tickets(100)),
    (tcp) => (node.dials > 1 ? tcp.destroy() : tcp),
  );
  const download = fetchPublicFiles(node.address, 'f', new AbortController().signal);
  await expect(download).rejects.toThrow('over TLS, it sent too much TLS input');
});

test('L2: a node logs and reports why it does not dial a peer, which may still dial it, and later dials again', async () => {
  await using stage = new NetworkFixture();
  const epochs = () => epochsAfter({ encrypted: true });
  const faulty = await listen(SMALL, ({ tcp, records }) => tcp.write(records.tickets(100)));
  stage.knows('gamma', faulty.address);
  const clock = new SteppedClock();
  const beta = await stage.node('beta', LOOPBACK, clock, epochs());
  await until(() => beta.log.includes(`info dial-failed: ${DIALS_PAUSED}`));
  expect(beta.links.peers().get('gamma' as NodeId)?.missing?.reason).toBe(DIALS_PAUSED);
  expect(faulty.dials).toBe(1);
  const gamma = await stage.node('gamma', LOOPBACK, undefined, epochs());
  stage.knows('gamma', faulty.address);
  await until(() => isUp(beta, 'gamma'));
  await gamma.links.stop();
  expect(faulty.dials).toBe(1);
  clock.jump(limits.tlsDialPauseMsMax);
  await until(() => faulty.dials === 2);
});

test('L2: on an authenticated link, a peer with a large certificate cannot pay for tickets with data', async () => {
  await using stage = new NetworkFixture();
  const epochs = () => epochsAfter({ encrypted: true });
  const links: { raw: RawTlsLink; end: TestWebSocket }[] = [];
  const faulty = await listen(LARGE, async (raw) => {
    const end = new TestWebSocket(await acceptUpgrade(raw));
    const options = {
      clusterId: CLUSTER,
      self: 'gamma' as NodeId,
      nonce: '01'.repeat(32),
      channel: channelBindingOf(raw.secure),
    };
    const acceptor = new HandshakeAcceptor(options, handshakeDeps('gamma', epochs()));
    for (let frames = 0; frames < 2; frames++)
      end.sendFrames(acceptor.receive(await end.nextFrame()).frames);
    links.push({ raw, end });
  });
  stage.knows('gamma', faulty.address);
  const beta = await stage.node('beta', LOOPBACK, new SteppedClock(), epochs());
  await until(() => isUp(beta, 'gamma'));
  const { raw, end } = links[0] as (typeof links)[number];
  const frame = new Uint8Array(1_000_000).fill(1);
  end.send(frame);
  await until(() => beta.peerFrames.length === 1);
  end.send(frame);
  raw.tcp.write(raw.records.tickets(limits.tlsExcessBytesMax / 8));
  await until(() => beta.log.includes(`info dial-failed: ${DIALS_PAUSED}`));
  expect(beta.log).toContain(
    'info peer-down: link to gamma ended: it sent too much TLS input without data',
  );
});
