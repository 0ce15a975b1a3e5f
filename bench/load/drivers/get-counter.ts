/**
 * Counts how gets are served, from the frames that the clients send. So the counts need no support from the library,
 * and mean the same for every build.
 */
import type { Transport } from '../../../src/client/ports.ts';
import type { ClusterId } from '../../../src/consensus/model/ids.ts';
import { decodeCommand } from '../../../src/key-value/command.ts';
import { decodeBuiltInQuery } from '../../../src/machine/built-in-query.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { decodeClientMessage } from '../../../src/wire/client.ts';
import { decodeReadQuery } from '../../../src/wire/read-query.ts';

export interface GetCounts {
  /** Calls of a linearizable `get`. */
  gets: number;
  /** Gets in polls of the voters, also repeated ones. */
  polledGets: number;
  /** Gets in requests, which go through the log. */
  orderedGets: number;
}

/** Only the digests of requests depend on the cluster, and they are not used. */
const CONTEXT = { clusterId: '00'.repeat(32) as ClusterId, digest: nativeDigest };

function isGet(command: Uint8Array): boolean {
  const decoded = decodeCommand(command);
  return decoded.ok && decoded.value.type === 'get';
}

/** The queries of a poll; none for any other Read. */
function polledQueries(bytes: Uint8Array): readonly Uint8Array[] {
  const query = decodeReadQuery(bytes);
  if (query.type === 'awaited') return polledQueries(query.awaited.query);
  if (query.type === 'read-index') return polledQueries(query.query);
  const decoded = decodeBuiltInQuery(bytes);
  return decoded.ok && decoded.value.type === 'all' ? decoded.value.queries : [];
}

export class GetCounter {
  readonly counts: GetCounts = { gets: 0, polledGets: 0, orderedGets: 0 };
  /** A client sends the same frame to several nodes. */
  readonly #seen = new WeakSet<Uint8Array>();

  observe(transport: Transport): Transport {
    return (...args) => {
      const connection = transport(...args);
      const send = connection.send.bind(connection);
      connection.send = (frame) => {
        // Loads without gets pay nothing for the count.
        if (this.counts.gets > 0) this.#count(frame);
        send(frame);
      };
      return connection;
    };
  }

  #count(frame: Uint8Array): void {
    if (this.#seen.has(frame)) return;
    this.#seen.add(frame);
    const decoded = decodeClientMessage(frame, CONTEXT);
    if (!decoded.ok) return;
    const message = decoded.value;
    if (message.kind === 'read')
      this.counts.polledGets += polledQueries(message.query).filter(isGet).length;
    else if (message.kind === 'client-request')
      this.counts.orderedGets += message.request.commands.filter(isGet).length;
  }
}
