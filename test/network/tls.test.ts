/** L1 over TLS, with real sockets: tests which ends a node accepts or refuses, and the reasons that it gives. */
import { connect, createServer, type Socket } from 'node:net';
import { connect as connectTls, createServer as createTlsServer } from 'node:tls';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { ClientOptions } from 'ws';
import {
  issueCertificate,
  generateTlsKeyPair,
  type CertificateAndKey,
} from '../../src/network/certificates/x509.ts';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import {
  ALPN_WITH_CERTIFICATES,
  channelBindingOf,
  CLOSED_BEFORE_TLS_MESSAGE,
  secureContext,
} from '../../src/network/tls/channel.ts';
import type { NodeTlsSettings } from '../../src/network/tls/demultiplexer.ts';
import { once, until, within } from '../support/wait.ts';
import { TestCertificates } from './certificates.ts';
import {
  initiator,
  isUp,
  listenOnLoopback,
  NetworkFixture,
  type TestWebSocket,
  type NetworkTestNode,
} from './harness.ts';
import { CONFIGURATION, SteppedClock, LOOPBACK } from '../../scripts/lib/fixtures/handshakes.ts';

let stage: NetworkFixture;
let certificates: TestCertificates;
beforeEach(async () => {
  stage = new NetworkFixture();
  certificates = await TestCertificates.make();
});
afterEach(async () => {
  await stage[Symbol.asyncDispose]();
  await certificates[Symbol.asyncDispose]();
});

const node = (name: string, tls: NodeTlsSettings | null): Promise<NetworkTestNode> =>
  stage.node(name, LOOPBACK, undefined, undefined, tls);
const isLinked = (to: string, from: NetworkTestNode): boolean => isUp(from, to);
const logged = (from: NetworkTestNode, code: string): readonly string[] =>
  from.log.filter((line) => line.includes(` ${code}: `));

/** The TLS options of a browser, which has no certificate, and does not know the channel. */
const browser = (): ClientOptions => ({ ca: certificates.root.certificate });

describe('L1: peers over TLS', () => {
  it('L1: during a change to TLS, a node links to nodes with and without it', async () => {
    const gamma = await node('gamma', await certificates.of('gamma'));
    const beta = await node('beta', await certificates.of('beta', { plain: true }));
    const alpha = await node('alpha', null);
    await until(() => isLinked('alpha', beta) && isLinked('gamma', beta));
    await until(() => isLinked('beta', alpha) && isLinked('beta', gamma));
    expect(isLinked('alpha', gamma)).toBe(false);
    expect(logged(alpha, 'dial-failed').join()).toContain('this node speaks TLS only');
  });

  it('L1: a node uses a certificate that arrives after its start', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    let own: NodeTlsSettings | null = null;
    const late = (): Promise<NodeTlsSettings | null> => Promise.resolve(own);
    const clock = new SteppedClock();
    const alpha = await stage.node('alpha', LOOPBACK, clock, undefined, null, late);
    await until(() => logged(alpha, 'dial-failed').join().includes('this node speaks TLS only'));
    clock.pass(1_000);
    own = await certificates.of('alpha');
    clock.pass(1_000);
    await until(() => isLinked('alpha', beta) && isLinked('beta', alpha));
  });

  it.each<[string, () => Promise<CertificateAndKey>, string]>([
    [
      'swapped with another node’s',
      () => certificates.holder('node/gamma'),
      'was issued to spiffe://test/node/gamma',
    ],
    [
      'of another domain',
      () => certificates.holder('node/beta', 30, 'spiffe://other/node/beta'),
      'belongs to spiffe://other, not to spiffe://test',
    ],
    ['that has ended', () => certificates.holder('node/beta', -0.01), 'has expired'],
    [
      'of another authority',
      async () => {
        await using others = await TestCertificates.make();
        return others.holder('node/beta');
      },
      'is not signed by an authority that is trusted here',
    ],
  ])('L1: both ends refuse a certificate %s, and say why', async (_, make, why) => {
    const [good, bad] = [await certificates.of('alpha'), await make()];
    const shown = await certificates.of('beta');
    // A node checks its own files before it uses them, so this replaces the certificate afterwards.
    const pem = { ...shown.credentials.current.pem, cert: bad.certificate, key: bad.key };
    const current = { ...shown.credentials.current, pem, context: secureContext(pem) };
    const credentials = { current, onChange: () => undefined, check: () => Promise.resolve() };
    const alpha = await node('alpha', good);
    const clock = new SteppedClock();
    const tls = { ...shown, credentials } as unknown as NodeTlsSettings;
    const beta = await stage.node('beta', LOOPBACK, clock, undefined, tls);
    // Alpha dials, and beta does so, too, when it has waited.
    clock.jump(CONFIGURATION.parameters.electionTimeoutMs + 1);
    await until(() => logged(alpha, 'dial-failed').some((line) => line.includes(why)));
    await until(() => logged(alpha, 'handshake-rejected').some((line) => line.includes(why)));
    await until(() => logged(beta, 'dial-failed').some((line) => line.includes(why)));
    expect(isLinked('beta', alpha) || isLinked('alpha', beta)).toBe(false);
    expect(logged(alpha, 'handshake-rejected')[0]).toContain(
      'the certificate that node beta presents',
    );
  });

  it("L1: a relay with a node's certificate and TLS key, but without its signing key, cannot forward frames", async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const { certificate: cert, key } = await certificates.holder('node/beta');
    const ca = certificates.root.certificate;
    const own = await certificates.holder('node/alpha');
    const relay = createTlsServer(
      { ca, cert, key, ALPNProtocols: [ALPN_WITH_CERTIFICATES] },
      (from) => {
        const to = connectTls({
          port: beta.links.address.port,
          host: '127.0.0.1',
          ALPNProtocols: [ALPN_WITH_CERTIFICATES],
          ca,
          cert: own.certificate,
          key: own.key,
        });
        for (const end of [from, to]) end.on('error', () => undefined);
        from.pipe(to).pipe(from);
      },
    );
    stage.knows('beta', await listenOnLoopback(relay));
    const alpha = await node('alpha', await certificates.of('alpha'));
    // Beta would dial alpha itself, and not through the relay.
    stage.knows('alpha', { host: '127.0.0.1', port: 1 });
    await until(() => logged(beta, 'handshake-rejected').length > 0);
    expect(logged(beta, 'handshake-rejected')[0]).toContain('not signed with the key of alpha');
    expect(isLinked('beta', alpha)).toBe(false);
    relay.close();
  });

  it('L1: the first bytes may arrive one by one', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const slow = createServer((from) => {
      const to = connect(beta.links.address.port, '127.0.0.1');
      for (const end of [from, to]) end.on('error', () => undefined);
      from.once('data', (hello: Buffer) => {
        from.pause();
        to.write(hello.subarray(0, 1));
        setTimeout(() => to.write(hello.subarray(1, 9)), 20);
        setTimeout(() => {
          to.write(hello.subarray(9));
          from.pipe(to).pipe(from);
        }, 40);
      });
    });
    stage.knows('beta', await listenOnLoopback(slow));
    const alpha = await node('alpha', await certificates.of('alpha'));
    stage.knows('alpha', { host: '127.0.0.1', port: 1 });
    await until(() => isLinked('beta', alpha));
    slow.close();
  });

  it('L1: a trusted authority may be signed by another one', async () => {
    const { key, publicKey } = generateTlsKeyPair();
    const names = { subject: 'Test authority', uri: 'spiffe://test', hosts: ['127.0.0.1'] };
    const order = { type: 'intermediate', publicKey, days: 30, ...names } as const;
    const authority = { certificate: await issueCertificate(order, certificates.root), key };
    await using others = await TestCertificates.make(authority);
    const beta = await node('beta', await others.of('beta'));
    const alpha = await node('alpha', await others.of('alpha'));
    await until(() => isLinked('beta', alpha) && isLinked('alpha', beta));
  });

  it('L1: nodes use no version before TLS 1.3', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const { port } = beta.links.address;
    const ca = certificates.root.certificate;
    const old = connectTls({ port, host: '127.0.0.1', ca, maxVersion: 'TLSv1.2' });
    const end = new Promise<string>((resolve) => {
      old.once('secureConnect', () => resolve(`speaks ${old.getProtocol()}`));
      old.once('error', () => resolve('refused'));
    });
    expect(await end).toBe('refused');
    old.destroy();
  });

  it('L1: a program may pass certificates in any common format', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const { certificate, key } = await certificates.holder('client/writer');
    const saved = (text: string): Buffer => Buffer.from(`\ufeff${text}`, 'utf16le');
    const tls = { ca: saved(certificates.root.certificate), cert: saved(certificate), key };
    const closed = await new Promise<string | null>((resolve) => {
      const opened = (): void => {
        connection.close();
        resolve(null);
      };
      const events = { opened, received: () => undefined, closed: resolve };
      const address = `127.0.0.1:${beta.links.address.port}`;
      const connection = createNodeTransport(undefined, tls)(address, events, 'beta');
    });
    expect(closed).toBeNull();
  });

  it('L1: nodes resume no TLS session, because it would have an old certificate', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const { certificate: cert, key } = await certificates.holder('node/alpha');
    const to = { port: beta.links.address.port, host: '127.0.0.1', cert, key };
    const options = {
      ...to,
      ca: certificates.root.certificate,
      ALPNProtocols: [ALPN_WITH_CERTIFICATES],
    };
    const first = connectTls(options);
    const [session] = (await once(first, 'session')) as [Buffer];
    const second = connectTls({ ...options, session });
    await once(second, 'secureConnect');
    expect(second.isSessionReused()).toBe(false);
    for (const socket of [first, second]) socket.destroy();
  });

  it('L1: the log says if the other end does not use TLS', async () => {
    const old = createServer((socket) => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n'));
    stage.knows('beta', await listenOnLoopback(old));
    const alpha = await node('alpha', await certificates.of('alpha'));
    await until(() => logged(alpha, 'dial-failed').some((line) => line.includes('not speak TLS')));
    old.close();
  });

  it('L1: a node without certificates ends the connection before TLS begins, and the log says so', async () => {
    await node('beta', null);
    const alpha = await node('alpha', await certificates.of('alpha'));
    await until(() =>
      logged(alpha, 'dial-failed').some((line) => line.includes(CLOSED_BEFORE_TLS_MESSAGE)),
    );
  });

  it('L1: the log names a proxy that terminates TLS in front of a node, and the proxy gets nothing', async () => {
    const { certificate: cert, key } = await certificates.holder('node/beta');
    const heard = vi.fn<(data: Buffer) => void>();
    const proxy = createTlsServer({ cert, key }, (socket) => {
      socket.on('error', () => undefined).on('data', heard);
    });
    stage.knows('beta', await listenOnLoopback(proxy));
    const alpha = await node('alpha', await certificates.of('alpha'));
    await until(() => logged(alpha, 'dial-failed').some((line) => line.includes('terminates TLS')));
    expect(heard).not.toHaveBeenCalled();
    proxy.close();
  });
});

describe('L2: unauthenticated peers over TLS', () => {
  it.each<[string, (port: number) => Socket]>([
    [
      'leave after the handshake of TLS',
      (port) => {
        const socket = connectTls({ port, host: '127.0.0.1', ca: certificates.root.certificate });
        return socket.once('secureConnect', () => socket.destroy());
      },
    ],
    [
      'break it off',
      (port) => {
        const socket = connectTls({ port, host: '127.0.0.1' });
        // The certificate is not trusted.
        return socket.on('error', () => undefined);
      },
    ],
    ['send rubbish', (port) => connect(port, '127.0.0.1').end(Buffer.from([22, 3, 1, 0, 2, 9, 9]))],
    [
      'send half a record',
      (port) => {
        const socket = connect(port, '127.0.0.1');
        socket.write(Buffer.from([22, 3, 1, 9]), () => socket.destroy());
        return socket;
      },
    ],
  ])('L2: that %s leave nothing behind', async (_, come) => {
    // The node frees such connections before their deadline, which never comes in this test.
    const tls = await certificates.of('beta');
    const beta = await stage.node('beta', LOOPBACK, new SteppedClock(), undefined, tls);
    const socket = come(beta.links.address.port).on('error', () => undefined);
    await within(new Promise((resolve) => socket.once('close', resolve)), 'the socket to close');
    await until(() => beta.links.counts.unauthenticated === 0);
  });
});

describe('L1: clients over TLS', () => {
  it('L1: a browser needs no certificate, and signs no channel', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const end = await stage.open(beta, true, browser());
    await end.prove(initiator(beta));
    end.send(Uint8Array.of(1, 2));
    await until(() => beta.clientFrames.length === 1);
  });

  it('L1: a node may not connect like a browser', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const { certificate: cert, key } = await certificates.holder('node/alpha');
    const end = await stage.open(beta, true, { ...browser(), cert, key });
    end.sendFrame(initiator(beta, { role: 'peer', id: 'alpha' }).hello);
    const reason = 'node alpha does not sign the TLS channel binding';
    expect(await end.rejection()).toMatchObject({ code: 'certificate', reason });
  });

  it("L1: a client without a certificate, or with another's, is refused if the node demands one", async () => {
    const beta = await node('beta', await certificates.of('beta', { wantsCertificates: true }));
    const bare = await stage.open(beta, true, browser());
    bare.sendFrame(initiator(beta).hello);
    expect(await bare.rejection()).toMatchObject({
      reason: 'client client presents no certificate',
    });

    const open = async (owner: string): Promise<TestWebSocket> => {
      const { certificate: cert, key } = await certificates.holder(owner);
      const tls = { ...browser(), ALPNProtocols: [ALPN_WITH_CERTIFICATES], cert, key };
      return stage.open(beta, true, tls);
    };
    const other = await open('client/other');
    other.sendFrame(initiator(beta).hello);
    expect((await other.rejection()).reason).toContain('was issued to spiffe://test/client/other');

    const end = await open('client/client');
    await end.prove(initiator(beta, { channel: channelBindingOf(end.socket as Socket) }));
    // These fields distinguish a slow connection from one that accepts nothing.
    const { _handle: handle } = end.socket as unknown as { _handle: { _parent: object } };
    expect(handle._parent).toMatchObject({ writeQueueSize: 0 });
    expect(handle._parent).toHaveProperty('bytesWritten', expect.any(Number));
  });

  it.each([false, true])(
    'L1: an expired certificate keeps a client out only where certificates are required: %s',
    async (wantsCertificates) => {
      const beta = await node('beta', await certificates.of('beta', { wantsCertificates }));
      const { certificate: cert, key } = await certificates.holder('client/client', -0.01);
      const tls = { ...browser(), ALPNProtocols: [ALPN_WITH_CERTIFICATES], cert, key };
      const end = await stage.open(beta, true, tls);
      const initiated = initiator(beta, { channel: channelBindingOf(end.socket as Socket) });
      if (!wantsCertificates) return end.prove(initiated);
      end.sendFrame(initiated.hello);
      const reason = expect.stringContaining('client client presents has expired') as string;
      expect(await end.rejection()).toMatchObject({ code: 'certificate', reason });
    },
  );

  it('L1: a client without TLS learns that the node requires it', async () => {
    const beta = await node('beta', await certificates.of('beta'));
    const end = await stage.open(beta);
    end.sendFrame(initiator(beta).hello);
    expect((await end.rejection()).reason).toContain('this node speaks TLS only');
  });
});
