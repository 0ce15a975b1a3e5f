/** A real client, reduced to frames in and frames out. Equal inputs give equal outputs. */
import { Random } from '../../src/base/random.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { TangaroaError } from '../../src/client/errors.ts';
import type { ConnectionEvents, Transport } from '../../src/client/ports.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { HandshakeAcceptor } from '../../src/crypto/acceptor.ts';
import { decodeHandshake, encodeHandshake } from '../../src/wire/handshake.ts';
import { ed25519, participant, type PartyDeps } from './cluster.ts';

export class ClientParty {
  readonly client: TangaroaClient;
  readonly #deps: PartyDeps;
  readonly #links = new Map<string, ConnectionEvents>();
  /** The result or error of each call; null while it is open. */
  readonly #calls: unknown[] = [];

  /** Processes of one key need different seeds. */
  constructor(name: string, seed: number, deps: PartyDeps) {
    this.#deps = deps;
    const { cluster, clock } = deps;
    const { genesis, proofs, context } = cluster;
    const random = new Random(seed);
    const { secretKey } = participant(cluster, name);
    this.client = new TangaroaClient(
      { genesis, secretKey, epochs: proofs },
      {
        transport: this.#connect,
        clock: {
          ...clock,
          monotonicMs: () => clock.now().monotonicMs,
          wallMs: () => clock.now().wallMs,
        },
        randomBytes: (count) => Uint8Array.from({ length: count }, () => random.below(256)),
        digest: context.digest,
        ed25519,
      },
    );
  }

  /** Completes the handshake in the node's name, so that only data frames leave this party. */
  readonly #connect: Transport = (_address, events, node = '') => {
    const { cluster, clock, send } = this.#deps;
    const { context, epochs } = cluster;
    const acceptor = new HandshakeAcceptor(
      { clusterId: context.clusterId, self: node as NodeId, nonce: '22'.repeat(32), channel: null },
      {
        sign: (message) => ed25519.sign(message, participant(cluster, node).secretKey),
        ...epochs.copy().forHandshakes(context, { ed25519 }),
      },
    );
    const handshake = (bytes: Uint8Array): void => {
      const frame = decodeHandshake(bytes, context);
      if (!frame.ok) throw new Error(frame.reason);
      const { type, frames } = acceptor.receive(frame.value);
      if (type === 'accepted') this.#links.set(node, events);
      clock.defer(() => frames.forEach((each) => events.received(encodeHandshake(each))));
    };
    clock.defer(() => events.opened());
    return {
      bufferedBytes: 0,
      receivedBytes: null,
      send: (frame) => (this.#links.get(node) === events ? send(node, frame) : handshake(frame)),
      close: () => clock.defer(() => events.closed('closed')),
    };
  };

  receive(from: string, frame: Uint8Array): void {
    this.#links.get(from)?.received(frame);
  }

  call(call: (client: TangaroaClient) => Promise<unknown>): void {
    const at = this.#calls.push(null) - 1;
    call(this.client).then(
      (result) => (this.#calls[at] = { result }),
      ({ code, outcome, message }: Partial<TangaroaError>) => {
        // After a loss the call would end in the same way, only later.
        if (code !== 'unreachable') this.#calls[at] = { code: code ?? message, outcome };
      },
    );
  }

  /** What the client has concluded, apart from the frames that it has sent. */
  get conclusions(): object {
    return { epoch: this.client.known.epoch, calls: [...this.#calls] };
  }
}
