/** Sends transactions that are larger than a request of the cluster, in pieces (W5). */
import { randomBytes } from 'node:crypto';
import { limits } from '../../../base/limits.ts';
import { TangaroaError } from '../../../client/errors.ts';
import { encodeCommand, PIECE_BYTES_MAX } from '../../machine/command.ts';
import { etcdError } from '../errors.ts';
import type { ClusterClient } from '../ports.ts';

type Answer = ReturnType<ClusterClient['propose']>;
type Propose = (command: Uint8Array) => Answer;

/** The largest command that fits into a request together with the request's other fields. */
const COMMAND_BYTES_MAX: number = limits.requestBytesMax - 4_096;
/** The limit of etcd, whose requests have up to 1.5 MiB. */
const TRANSACTION_BYTES_MAX = 1_572_864;

export class Pieces {
  /**
   * Settles when the current transaction has been sent. The machine stores the pieces of only one transaction per
   * client.
   */
  #last: Promise<unknown> = Promise.resolve();

  /** Proposes a command, whatever its size. @throws EtcdError if etcd would refuse it, too */
  send(command: Uint8Array, propose: Propose): Answer {
    if (command.length <= COMMAND_BYTES_MAX) return propose(command);
    if (command.length > TRANSACTION_BYTES_MAX) return Promise.reject(etcdError('too-large'));
    const sent = this.#last.then(() => sendAll(command, propose));
    this.#last = sent.catch(() => undefined);
    return sent;
  }
}

async function sendAll(command: Uint8Array, propose: Propose): Answer {
  const of = randomBytes(8).readBigInt64BE();
  let pieces = 0;
  try {
    for (let at = 0; at < command.length; at += PIECE_BYTES_MAX) {
      const bytes = command.subarray(at, at + PIECE_BYTES_MAX);
      await propose(encodeCommand({ type: 'piece', of, place: pieces++, bytes }));
    }
    return await propose(encodeCommand({ type: 'assemble', of, pieces }));
  } catch (error) {
    // A cluster that an earlier release created does not support pieces.
    const isUnknown = error instanceof TangaroaError && error.code === 'incompatible';
    throw isUnknown ? etcdError('too-large') : error;
  }
}
