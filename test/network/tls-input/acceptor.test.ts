/** L2: the TLS input of those who dial a node. */
import { createHash } from 'node:crypto';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { TLSSocket } from 'node:tls';
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import {
  certificateChain,
  endlessHello,
  type RawTlsLink,
} from '../../../scripts/attack/attacker/tls-floods.ts';
import {
  epochsAfter,
  keyOf,
  LOOPBACK,
  nextProof,
  SteppedClock,
} from '../../../scripts/lib/fixtures/handshakes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { ClientId, Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import { channelBindingOf } from '../../../src/network/tls/channel.ts';
import type { NodeTlsSettings } from '../../../src/network/tls/demultiplexer.ts';
import { ENCRYPTION_SUPPORT_HEADER } from '../../../src/network/web-socket.ts';
import { until, within } from '../../support/wait.ts';
import { TestCertificates } from '../certificates.ts';
import {
  initiator,
  isUp,
  TestWebSocket,
  useNetworkFixture,
  type NetworkFixture,
  type NetworkTestNode,
} from '../harness.ts';
import { dialRaw } from './raw-pairs.ts';

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

const encrypted = () => epochsAfter({ encrypted: true });
/** The clock stands still, so that no deadline ends a connection. */
const startNode = (name: string, epochs = encrypted(), tls: NodeTlsSettings | null = null) =>
  stage.node(name, LOOPBACK, new SteppedClock(), epochs, tls);

async function join(
  node: NetworkTestNode,
  raw: RawTlsLink,
  role: 'peer' | 'client',
): Promise<void> {
  const headers = { [ENCRYPTION_SUPPORT_HEADER]: '1' };
  const createConnection = (() => raw.data) as unknown as typeof connect;
  const end = new TestWebSocket(new WebSocket('ws://127.0.0.1/', { createConnection, headers }));
  await end.opened;
  const as = {
    channel: channelBindingOf(raw.secure),
    ...(role === 'peer' && { role, id: 'alpha' }),
  };
  await end.prove(initiator(node, as, undefined, encrypted()));
}

test('L2: a plain node closes a hello that never ends', async () => {
  const node = await startNode('beta', epochsAfter());
  const socket = connect(node.links.address).on('error', () => undefined);
  socket.resume().write(endlessHello(limits.tlsExcessBytesMax / 2));
  await sleep(100);
  expect(socket.destroyed).toBe(false);
  socket.destroy();
  const flood = connect(node.links.address).on('error', () => undefined);
  flood.resume().write(endlessHello(2 * limits.tlsExcessBytesMax));
  await until(() => flood.destroyed);
});

test('L2: a plain node closes the connection of a stranger that sends key updates', async () => {
  const raw = await dialRaw((await startNode('beta', epochsAfter())).links.address);
  raw.tcp.write(raw.records.keyUpdates(2 * limits.tlsMessagesMax));
  await within(raw.closed, 'the end of the connection');
});

const PONGS = Buffer.alloc(600, Buffer.of(0x8a, 0x80, 0, 0, 0, 0));

test.for([
  ['client', 'key updates'],
  ['client', 'empty records'],
  ['peer', 'key updates'],
  ['peer', 'empty records'],
] as const)('L2: a node closes the link of a %s that sends %s', async ([role, input]) => {
  const node = await startNode('beta');
  const raw = await dialRaw(node.links.address);
  await join(node, raw, role);
  const { records } = raw;
  raw.tcp.write(
    input === 'key updates'
      ? records.keyUpdates(2 * limits.tlsMessagesMax)
      : records.dataAmongEmptyRecords(PONGS),
  );
  await within(raw.closed, 'the end of the link');
  const down = 'info peer-down: link to alpha ended: it sent too much TLS input without data';
  await until(() => (role === 'peer' ? node.log.includes(down) : node.disconnectedClients === 1));
});

test.for([
  [true, false, false],
  [true, true, true],
  [false, false, true],
] as const)(
  'L2: encrypted: %s, --client-certificates: %s; the node takes a chain: %s',
  async ([isEncrypted, wantsCertificates, isAsked]) => {
    await using certificates = await TestCertificates.make();
    const tls = await certificates.of('beta', { wantsCertificates });
    const node = await startNode('beta', isEncrypted ? encrypted() : epochsAfter(), tls);
    const identity = certificateChain(1, 20_000);
    const raw = await dialRaw(node.links.address, identity);
    expect(raw.tcp.bytesWritten > 20_000).toBe(isAsked);
  },
);

test('L2: a node logs once that it has begun to ask for certificates', async () => {
  await using certificates = await TestCertificates.make();
  const [clock, epochs] = [new SteppedClock(), encrypted()];
  const node = await stage.node('beta', LOOPBACK, clock, epochs, await certificates.of('beta'));
  const warnings = (): number => node.log.filter((line) => line.includes('runtime-fault')).length;
  clock.pass(2_000);
  expect(warnings()).toBe(0);
  node.links.enter(nextProof(epochs, { encrypted: false }));
  clock.pass(3_000);
  expect(warnings()).toBe(1);
});

test.for([true, false])(
  'L1: a node with certificates that missed the change to encrypted: %s links, although only it dials',
  async (isEncrypted) => {
    await using certificates = await TestCertificates.make();
    const before = { encrypted: !isEncrypted };
    const beta = await startNode(
      'beta',
      epochsAfter(before, { encrypted: isEncrypted }),
      await certificates.of('beta'),
    );
    const alpha = await startNode('alpha', epochsAfter(before), await certificates.of('alpha'));
    await until(() => isUp(alpha, 'beta') && isUp(beta, 'alpha'));
    expect(alpha.log.join()).not.toContain('presents no certificate');
  },
);

test('L1: a node that learns from a dial that links are no longer encrypted blames no certificate', async () => {
  await using certificates = await TestCertificates.make();
  const beta = await startNode('beta', encrypted(), await certificates.of('beta'));
  const epochs = epochsAfter({ encrypted: true }, { encrypted: false });
  const alpha = await startNode('alpha', epochs, await certificates.of('alpha'));
  await until(() => isUp(alpha, 'beta') && isUp(beta, 'alpha'));
  expect([...alpha.log, ...beta.log].join()).not.toContain('presents no certificate');
});

test('L1: proofs of several megabytes cross an encrypted link', { tags: 'long' }, async () => {
  const clients = Array.from({ length: 800 }, (_, at) => {
    const name = `client-${String(at).padStart(24, '0')}`;
    const { publicKey } = keyOf(name);
    const id = createHash('sha256').update(publicKey).digest('hex') as ClientId;
    return { id, name, publicKey, role: 'reader', listed: 2 as Epoch } as const;
  });
  const changes = Array.from({ length: 50 }, () => ({ clients }));
  const read = vi.spyOn(TLSSocket.prototype, 'push');
  const beta = await stage.node(
    'beta',
    LOOPBACK,
    undefined,
    epochsAfter({ encrypted: true }, ...changes),
  );
  const alpha = await stage.node('alpha', LOOPBACK, undefined, encrypted());
  const gamma = await stage.node('gamma', LOOPBACK, undefined, encrypted());
  await until(() => isUp(alpha, 'beta') && isUp(gamma, 'beta'));
  const bytes = read.mock.calls.reduce(
    (sum, [chunk]) => sum + ((chunk as Buffer | null)?.length ?? 0),
    0,
  );
  expect(bytes).toBeGreaterThan(2 * 2_000_000);
  expect([alpha, beta, gamma].flatMap(({ log }) => log).join()).not.toContain('TLS input');
});

test(
  'L2: links that back-pressure pauses for a minute stay open at both ends',
  { tags: 'long' },
  async () => {
    const [alpha, beta] = [await startNode('alpha'), await startNode('beta')];
    await until(() => isUp(alpha, 'beta') && isUp(beta, 'alpha'));
    const frame = new Uint8Array(1_000_000).fill(1);
    for (const node of [alpha, beta]) node.holdsMs = 60_000;
    for (let sent = 0; sent < 24; sent++) {
      expect(alpha.links.sendToPeer('beta' as NodeId, frame)).toBe(true);
      expect(beta.links.sendToPeer('alpha' as NodeId, frame)).toBe(true);
    }
    await sleep(58_000);
    expect(Math.max(alpha.peerFrames.length, beta.peerFrames.length)).toBeLessThan(2);
    for (const node of [alpha, beta]) node.holdsMs = 0;
    await until(() => alpha.peerFrames.length === 24 && beta.peerFrames.length === 24);
    await sleep(500);
    expect([...alpha.log, ...beta.log].join()).not.toContain('peer-down');
  },
);
