/** L1: tests that an encrypted cluster has no link that a relay has wrapped in TLS, and that browsers still connect. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { webSocketTransport } from '../../src/client/browser.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { Transport } from '../../src/client/ports.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { formatAddress } from '../../src/network/address.ts';
import { nodeClientDeps } from '../../src/network/client-transport.ts';
import { ALPN_WITHOUT_CERTIFICATES } from '../../src/network/tls/channel.ts';
import { generateCluster } from '../../src/storage/cluster-files.ts';
import { epochsAfter, LOOPBACK, nextProof } from '../../scripts/lib/fixtures/handshakes.ts';
import { until } from '../support/wait.ts';
import { TestCertificates } from './certificates.ts';
import { initiator, useNetworkFixture, type NetworkFixture } from './harness.ts';

let stage: NetworkFixture;
useNetworkFixture((fresh) => (stage = fresh));

const ENCRYPTED = { encrypted: true };

/** Starts beta with a certificate. A relay dials it exactly as a browser does. */
async function startWithCertificate(epochs = epochsAfter(ENCRYPTED)) {
  const certificates = await TestCertificates.make();
  onTestFinished(() => certificates[Symbol.asyncDispose]());
  const node = await stage.node('beta', LOOPBACK, undefined, epochs, await certificates.of('beta'));
  return { node, dial: () => stage.open(node, true, { ca: certificates.root.certificate }) };
}

describe('L1: a node of an encrypted cluster', () => {
  it('L1: accepts no TLS without the channel binding if it has no certificate', async () => {
    const node = await stage.node('beta', LOOPBACK, undefined, epochsAfter(ENCRYPTED));
    // The node looks for the protocol's name anywhere in the first TLS record.
    const relay = { servername: ALPN_WITHOUT_CERTIFICATES, rejectUnauthorized: false };
    await expect(stage.open(node, true, relay)).rejects.toThrow(/socket hang up|ECONNRESET/u);
  });

  it('L1: sends a browser the proofs that it lacks, and accepts it when it dials again', async () => {
    const { node, dial } = await startWithCertificate();
    const known = epochsAfter();
    const prove = async () => (await dial()).prove(initiator(node, {}, undefined, known));
    await expect(prove()).rejects.toThrow('the links of this cluster are encrypted');
    expect([node.links.counts.clients, known.configuration.encrypted]).toEqual([0, true]);
    await prove();
    expect(node.links.counts.clients).toBe(1);
  });

  it('L1: closes a link without the channel binding that was dialed before the change', async () => {
    const epochs = epochsAfter();
    const { node, dial } = await startWithCertificate(epochs);
    const before = await dial();
    await before.prove(initiator(node));
    node.links.enter(nextProof(epochs, ENCRYPTED));
    expect((await before.closed).reason).toContain('links are now encrypted');
    const after = await dial();
    await after.prove(initiator(node, {}, undefined, epochs.copy()));
    node.links.enter(nextProof(epochs));
    after.send(Uint8Array.of(1));
    await until(() => node.clientFrames.length === 1);
  });
});

const deps = nodeClientDeps();

it.each<[string, Transport]>([
  ['a page that dials ws', webSocketTransport(WebSocket)],
  [
    'a transport that drops its last arguments',
    (address, events) => deps.transport(address, events),
  ],
])(
  'L1: in an encrypted cluster, %s sends nothing that a relay could pass on',
  async (_, transport) => {
    const node = await stage.node('beta');
    const planned = generateCluster(
      {
        ...ENCRYPTED,
        protocol: 'tangaroa',
        name: 'test',
        parameters: DEFAULT_PARAMETERS,
        voters: [{ id: 'beta' as NodeId, address: formatAddress(node.links.address) }],
        clients: [{ name: 'app', role: 'reader' }],
      },
      Date.now(),
    );
    if (!planned.ok) throw new Error(planned.reason);
    const { genesis, clients } = planned.cluster;
    await using client = new TangaroaClient(
      { genesis, secretKey: clients[0]!.secretKey },
      { ...deps, transport },
    );
    client.get('k').catch(() => undefined);
    await until(
      () => client.missing[0]?.code !== undefined && client.missing[0].code !== 'connecting',
    );
    expect(client.missing[0]?.reason).toContain('the transport has dialed without TLS');
    expect(node.log.filter((line) => line.includes('handshake-rejected'))).toEqual([]);
  },
);
