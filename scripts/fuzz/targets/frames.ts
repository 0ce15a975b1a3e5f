/**
 * Decodes frames between peers, and between clients and nodes, in both directions, and verifies them as a node does.
 */
import type { Arbitrary } from 'fast-check';
import type { ClientMessage, PeerMessage } from '../../../src/consensus/model/message.ts';
import type { VerificationResult } from '../../../src/crypto/verdict.ts';
import { MessageVerifier } from '../../../src/crypto/verify.ts';
import {
  decodeClientMessage,
  decodeNodeToClientMessage,
  encodeClientMessage,
  encodeNodeToClientMessage,
} from '../../../src/wire/client.ts';
import { decodePeerMessage, encodePeerMessage } from '../../../src/wire/peer.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import { decodeRaftMessage, encodeRaftMessage } from '../../../src/wire/raft.ts';
import {
  clientMessages,
  nodeToClientMessages,
  peerMessages,
} from '../../lib/fixtures/arbitrary-messages.ts';
import { fakeEd25519 } from '../../lib/fixtures/crypto.ts';
import { raftMessages } from '../../lib/fixtures/arbitrary-raft-messages.ts';
import { fuzzClusterOf, samples } from '../fuzz-cluster.ts';
import { resealFrame } from '../reseal.ts';
import { decoderAllocationLimit, type Mutation, type FuzzTarget } from '../target.ts';
import { sampleFrames, trafficOf, type RecordedTraffic } from '../traffic.ts';
import { checkDecoder, type Decoder } from './codec.ts';

interface Frames<T> extends Decoder<T>, Pick<FuzzTarget, 'name' | 'takes' | 'allocates'> {
  /** A number of recorded frames of each kind, and generated values of each kind. */
  readonly recorded: (traffic: RecordedTraffic) => readonly { readonly frame: Uint8Array }[];
  readonly each: number;
  readonly values: Readonly<Record<string, Arbitrary<T>>>;
  readonly protocol?: ProtocolName;
  readonly mutations?: readonly Mutation[];
}

/** L3: the garbage of the second check of a quoted signature, which computes with bigints. The first bad one ends a message. */
const COFACTOR_CHECK_BYTES = 3_145_728;

function frames<T>(options: Frames<T>): FuzzTarget {
  const { name, takes, values, encode, decode, protocol = 'tangaroa' } = options;
  const reseal: Mutation = (bytes) => resealFrame(bytes, fuzzClusterOf('tangaroa').keys);
  return {
    name,
    takes,
    holds: 'one canonical form: whatever decodes is encoded to the same bytes',
    shape: 'bytes',
    seeds: async () => [
      ...sampleFrames(options.recorded(await trafficOf(protocol)), options.each),
      ...Object.values(values).flatMap((value) => samples(value, 3).map(encode)),
    ],
    mutations: options.mutations ?? [reseal],
    run: (input) => checkDecoder(options, input),
    keeps: (input) => {
      const decoded = decode(input);
      return decoded.ok ? decoded.value : null;
    },
    allocates: options.allocates ?? decoderAllocationLimit,
  };
}

function makeTargets(): readonly FuzzTarget[] {
  const { genesis, context, keys } = fuzzClusterOf('tangaroa');
  const options = { epochStart: genesis.entry, ...context };
  const verifier = new MessageVerifier(options, { ed25519: fakeEd25519 });
  const judgePeer = (message: PeerMessage): string => {
    const verdict = verifier.peerMessage(message);
    const text = 'reason' in verdict ? `${verdict.type} ${verdict.reason}` : verdict.type;
    return text.replaceAll(/\d+|[0-9a-f]{16,}/gu, '#');
  };
  const judgeClient = (message: ClientMessage): VerificationResult<unknown> => {
    switch (message.kind) {
      case 'read':
        return verifier.read(message);
      case 'client-request':
        return verifier.request(message.request);
      case 'change':
        return verifier.change(message.change);
    }
  };
  const raft = fuzzClusterOf('raft').context;
  return [
    frames({
      name: 'peer-frames',
      takes: 'Tangaroa: `decodePeerMessage`, then the verifier',
      recorded: ({ peers }) => peers,
      each: 10,
      values: peerMessages,
      mutations: [(bytes) => resealFrame(bytes, keys)],
      allocates: (inputBytes) => decoderAllocationLimit(inputBytes) + COFACTOR_CHECK_BYTES,
      decode: (bytes) => decodePeerMessage(bytes, context),
      encode: encodePeerMessage,
      describe: (message) => `${message.kind}: ${judgePeer(message)}`,
    }),
    frames({
      name: 'raft-frames',
      takes: 'plain Raft: `decodeRaftMessage`',
      protocol: 'raft',
      recorded: ({ peers }) => peers,
      each: 10,
      values: raftMessages,
      mutations: [],
      decode: (bytes) => decodeRaftMessage(bytes, raft),
      encode: encodeRaftMessage,
      describe: ({ kind }) => kind,
    }),
    frames({
      name: 'client-frames',
      takes: 'client to node: `decodeClientMessage`, then the verifier',
      recorded: ({ toNodes }) => toNodes,
      each: 40,
      values: clientMessages,
      decode: (bytes) => decodeClientMessage(bytes, context),
      encode: encodeClientMessage,
      describe: (message) => `${message.kind}: ${judgeClient(message).type}`,
    }),
    frames({
      name: 'node-to-client-frames',
      takes: 'node to client: `decodeNodeToClientMessage`',
      recorded: ({ toClients }) => toClients,
      each: 40,
      values: nodeToClientMessages,
      decode: (bytes) => decodeNodeToClientMessage(bytes, context),
      encode: (message) => encodeNodeToClientMessage(message, context.digest),
      describe: ({ kind }) => kind,
    }),
  ];
}

export const FRAME_TARGETS: readonly FuzzTarget[] = makeTargets();
