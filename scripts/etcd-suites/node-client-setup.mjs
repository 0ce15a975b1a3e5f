/** Mocha loads this before the tests of npm's etcd3, in the folder where they are installed. */
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { connect } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { createServer } from 'node:tls';

const folder = process.cwd();
const installed = createRequire(join(folder, 'package.json'));

// The tests use TLS, with certificates that the package lacks. So this makes new ones, and a TLS proxy that uses them.
const certs = join(folder, 'node_modules/etcd3/lib/test/certs');
for (const part of ['certs', 'private']) mkdirSync(join(certs, part), { recursive: true });
const cert = join(certs, 'certs/ca.crt');
const key = join(certs, 'private/etcd0.localhost.key');
const kind = ['-x509', '-nodes', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256'];
const subject = ['-subj', '/CN=localhost', '-addext', 'subjectAltName=IP:127.0.0.1,DNS:localhost'];
execFileSync('openssl', ['req', ...kind, ...subject, '-keyout', key, '-out', cert], {
  stdio: 'pipe',
});
copyFileSync(cert, join(certs, 'certs/etcd0.localhost.crt'));

const [host, port] = (process.env.ETCD_ENDPOINT ?? '').split(':');
const credentials = { cert: readFileSync(cert), key: readFileSync(key), ALPNProtocols: ['h2'] };
const proxy = createServer(credentials, (incoming) => {
  const outgoing = connect(Number(port), host);
  incoming.pipe(outgoing).pipe(incoming);
  incoming.on('error', () => outgoing.destroy());
  outgoing.on('error', () => incoming.destroy());
});
proxy.listen(0, '127.0.0.1');
await once(proxy, 'listening');
const address = /** @type {import('node:net').AddressInfo} */ (proxy.address());

// Node 26 refuses an IP address as the name of a TLS server. The tests' own proxy, which simulates outages, gives one too.
process.env.ETCD_ADDR = `localhost:${address.port}`;
const { proxy: testProxy } = /** @type {{ proxy: { port: number, address: () => string } }} */ (
  installed('etcd3/lib/test/util.js')
);
testProxy.address = () => `localhost:${testProxy.port}`;

// Unlike grpc, grpc-js does not accept undefined options.
const { Client } =
  /** @type {{ Client: { prototype: Record<string, (...args: unknown[]) => unknown> } }} */ (
    installed('grpc')
  );
const check = Client.prototype.checkOptionalUnaryResponseArguments;
Client.prototype.checkOptionalUnaryResponseArguments = function (metadata, options, callback) {
  return check?.call(this, metadata, options ?? {}, callback);
};

// grpc-js needs setImmediate, which the tests would replace together with the clock.
const sinon = /** @type {{ useFakeTimers: (options: unknown) => unknown }} */ (installed('sinon'));
const { useFakeTimers } = sinon;
const toFake = ['setTimeout', 'clearTimeout', 'setInterval', 'clearInterval', 'Date'];
sinon.useFakeTimers = (now = 0) => useFakeTimers({ now, toFake });
