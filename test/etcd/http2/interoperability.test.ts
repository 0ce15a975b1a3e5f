/** Tests this server with Node's own HTTP/2 client, which is nghttp2. */
import { connect, type ClientHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import { duplexPair, type Duplex } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { serveHttp2 } from '../../../src/etcd/http2/accept.ts';
import { encodeHpackHeaders } from '../../../src/etcd/http2/hpack.ts';
import { once } from '../../support/wait.ts';

const OK = encodeHpackHeaders({ ':status': '200' });

/** Answers each request with its header `x` and its body. */
function echo(socket: Duplex): void {
  serveHttp2(socket as Socket, {
    streamsMax: 100,
    onFailure: (error) => socket.destroy(error),
    refuse: (stream) => stream.reset(),
    serve: (stream, headers) => {
      stream.respond(OK);
      stream.write([Buffer.from(headers.get('x') ?? '', 'latin1')]);
      stream.receiver = {
        onData: (chunk) => {
          stream.pause();
          stream.write([chunk]);
          stream.whenFlushed(() => stream.resume());
        },
        onEnd: () => stream.end(encodeHpackHeaders({ sum: headers.get('x') ?? '' })),
        onClose: () => undefined,
      };
    },
  });
}

test('every byte in Huffman code, and bodies of any size, are read correctly', async () => {
  const [near, far] = duplexPair();
  echo(far);
  const client = connect('http://x', { createConnection: () => near });
  const bytes = fc.array(
    fc.integer({ min: 0x20, max: 0xff }).filter((byte) => byte !== 0x7f),
    {
      maxLength: 100,
    },
  );
  await fc.assert(
    fc.property(bytes, fc.nat(300_000), async (text, length) => {
      const x = Buffer.from(text).toString('latin1').trim();
      const stream: ClientHttp2Stream = client.request({ ':method': 'POST', x });
      const trailers = once(stream, 'trailers');
      const body = Buffer.alloc(length, x.length);
      stream.end(body);
      const answer = await buffer(stream);
      expect(answer.equals(Buffer.concat([Buffer.from(x, 'latin1'), body]))).toBe(true);
      expect((await trailers)[0]).toMatchObject({ sum: x });
    }),
    { numRuns: 40 },
  );
  const all = Buffer.from(Array.from({ length: 0x100 }, (_, byte) => byte)).toString('latin1');
  const x = all.replaceAll(/[\0-\x20\x7f]/gu, '');
  expect((await buffer(client.request({ x }))).toString('latin1')).toBe(x);
  client.destroy();
});
