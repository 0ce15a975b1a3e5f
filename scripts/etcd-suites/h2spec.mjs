/** The conformance tests of HTTP/2, for the server beneath the etcd API. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { serveHttp2 } from '../../dist/etcd/http2/accept.js';
import { encodeHpackHeaders } from '../../dist/etcd/http2/hpack.js';
import { run } from '../lib/run.mjs';
import { runOrThrow } from './suite.mjs';

const PROGRAM = 'github.com/summerwind/h2spec/cmd/h2spec@v2.2.1+incompatible';
const OK = encodeHpackHeaders({ ':status': '200' });
const BODY = Buffer.from('kia ora');

/** @type {import('./suite.mjs').Suite} */
export const h2specSuite = {
  name: 'h2spec',
  // RFC 9113 removed priorities, which this server ignores.
  expected: /that depend on itself$/u,
  async run(folder) {
    await runOrThrow('go', ['install', PROGRAM], { cwd: folder, env: { GOBIN: folder } });
    const server = createServer((socket) => {
      socket.on('error', () => undefined);
      const answer = (
        /** @type {import('../../dist/etcd/http2/stream.js').Http2Stream} */ stream,
      ) => {
        const onEnd = () => {
          stream.respond(OK);
          stream.end(null, [BODY]);
        };
        stream.receiver = { onData: () => undefined, onEnd, onClose: () => undefined };
      };
      const options = { streamsMax: 100, serve: answer, refuse: answer };
      serveHttp2(socket, { ...options, onFailure: () => undefined });
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = /** @type {import('node:net').AddressInfo} */ (server.address());
    const { output } = await run(join(folder, 'h2spec'), ['-h', '127.0.0.1', '-p', String(port)], {
      cwd: folder,
    });
    server.close();
    const failures = output.slice(output.indexOf('Failures:'));
    return {
      passed: Number(/ (\d+) passed/u.exec(output)?.[1] ?? 0),
      failed: [...failures.matchAll(/× \d+: (.*)/gu)].map(([, name = '']) => name),
    };
  },
};
