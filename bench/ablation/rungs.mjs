/**
 * The steps (rungs) from plain Raft to the whole protocol, one mechanism at a time, assembled from the project's own
 * parts. Each rung defines how to assemble a node (`Composition`), and which answers clients believe (`MakeTrust`). All
 * have four nodes, where a majority and a quorum are both three.
 */
import { randomBytes } from 'node:crypto';
import { Random } from '../../dist/base/random.js';
import { configurationIn } from '../../dist/consensus/model/entry.js';
import { createRaft } from '../../dist/consensus/raft/core.js';
import { Keyring } from '../../dist/crypto/keyring.js';
import { makeSigner } from '../../dist/crypto/sign.js';
import { Verifier } from '../../dist/crypto/verify.js';
import { raftTrust, tangaroaTrust } from '../../dist/client/trust.js';
import { ReplyToAsker } from '../../dist/replica/reply-policy.js';
import { Replica } from '../../dist/replica/replica.js';
import { raftWire } from '../../dist/replica/raft.js';
import { nativeDigest } from '../../dist/platform/native-crypto.js';
import { compose, composeTangaroa } from '../../dist/server/protocols.js';
import { encodeBody } from '../../dist/wire/body.js';
import { encodeContent } from '../../dist/wire/payload.js';
import { namingOf } from '../../dist/wire/protocol.js';
import { requestsChecked, signedWire } from './signed-wire.mjs';

/** @typedef {import('../../src/server/protocols.ts').Composition} Composition */
/** @typedef {import('../../src/storage/node-data.ts').NodeData} NodeData */
/** @typedef {import('../../src/crypto/ed25519.ts').Ed25519} Ed25519 */
/** @typedef {import('../../src/client/trust.ts').MakeTrust} MakeTrust */
/** @typedef {import('../../src/replica/protocol.ts').PeerWire<import('../../src/consensus/raft/message.ts').RaftMessage>} RaftWire */

/**
 * @typedef {object} Rung
 * @property {string} id what is passed to `node.mjs` and to the load
 * @property {string} name for tables: what this rung adds to the one before
 * @property {'raft' | 'tangaroa'} genesis which genesis `init` makes for it: it says how entries are named
 * @property {(data: NodeData, ed25519: Ed25519) => Composition} compose
 * @property {MakeTrust} makeTrust
 */

const digest = nativeDigest;

/** @param {NodeData} data @param {Ed25519 | null} ed25519 */
function verifierOf({ genesis }, ed25519) {
  const { configuration, entry, clusterId } = genesis;
  const keyring = new Keyring({ configuration, genesis: entry });
  return new Verifier({ keyring, clusterId, digest }, { ed25519 });
}

/** @param {NodeData} data */
const unsignedVerifier = (data) => verifierOf(data, null);

/** @param {NodeData} data */
function unsignedSigner({ self, keys, genesis: { clusterId } }) {
  const { secretKey } = keys.present;
  return makeSigner({ self, secretKey, clusterId, digest }, { ed25519: null, encodeBody });
}

/**
 * Counts signatures in the node's report, as Tangaroa's own signer does.
 *
 * @param {Ed25519} ed25519 @param {import('../../src/replica/measures.ts').Measures | undefined} measures
 * @returns {Ed25519}
 */
function counting(ed25519, measures) {
  return {
    ...ed25519,
    sign: (message, secretKey) => {
      if (measures !== undefined) measures.counters.signatures++;
      return ed25519.sign(message, secretKey);
    },
  };
}

/**
 * Raft's core over hash-chained entries, with the mechanism that the rung adds.
 *
 * @param {object} how
 * @param {(wire: RaftWire, data: NodeData, ed25519: Ed25519) => RaftWire} [how.wrap]
 * @param {(data: NodeData, ed25519: Ed25519) => Verifier} [how.verifier] of clients' requests
 * @param {'leader' | 'all'} [how.responses]
 * @returns {Rung['compose']}
 */
function chainedRaft({ wrap = (wire) => wire, verifier = unsignedVerifier, responses = 'leader' }) {
  return (data, ed25519) => {
    const naming = namingOf('tangaroa', digest);
    const random = new Random(randomBytes(4).readUInt32LE());
    return {
      naming,
      makeReplica: (recovered, deps) => {
        const options = { self: data.self, configuration: configurationIn(recovered.genesis) };
        return new Replica(options, {
          ...deps,
          core: createRaft(
            { ...options, responses },
            { naming, encodeContent, random },
            recovered,
            deps.clock.now(),
          ),
          wire: wrap(raftWire(deps), data, counting(ed25519, deps.measures)),
          verifier: verifier(data, ed25519),
          signer: unsignedSigner(data),
          replyPolicy: new ReplyToAsker(),
        });
      },
    };
  };
}

/** @type {(wire: RaftWire, data: NodeData, ed25519: Ed25519) => RaftWire} */
const signed = (wire, data, ed25519) => signedWire(wire, data, { ed25519, digest });

/** @type {(wire: RaftWire, data: NodeData, ed25519: Ed25519) => RaftWire} */
const signedAndChecked = (wire, data, ed25519) =>
  requestsChecked(signed(wire, data, ed25519), verifierOf(data, ed25519));

/** The whole core, but only the node that a client asked answers it, without a signature. @type {Rung['compose']} */
const tangaroaOneReply = (data, ed25519) =>
  composeTangaroa(data, ed25519, (honest) => ({
    ...honest,
    signer: unsignedSigner(data),
    replyPolicy: new ReplyToAsker(),
  }));

/** Signs requests, and believes the first answer. @type {MakeTrust} */
const signsOnly = (options, deps) => ({
  ...raftTrust(options, deps),
  sign: tangaroaTrust(options, deps).sign,
});

/** @type {readonly Rung[]} */
export const RUNGS = [
  { id: 'raft', name: 'plain Raft', genesis: 'raft', compose, makeTrust: raftTrust },
  {
    id: 'chain',
    name: '+ hash chain',
    genesis: 'tangaroa',
    compose: chainedRaft({}),
    makeTrust: raftTrust,
  },
  {
    id: 'peers',
    name: '+ signatures on peer messages',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signed }),
    makeTrust: raftTrust,
  },
  {
    id: 'clients',
    name: '+ client signatures',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signedAndChecked, verifier: verifierOf }),
    makeTrust: signsOnly,
  },
  {
    id: 'broadcast',
    name: '+ broadcast Responses',
    genesis: 'tangaroa',
    compose: chainedRaft({ wrap: signedAndChecked, verifier: verifierOf, responses: 'all' }),
    makeTrust: signsOnly,
  },
  {
    id: 'phases',
    name: '+ second phase, certificates, proven elections',
    genesis: 'tangaroa',
    compose: tangaroaOneReply,
    makeTrust: signsOnly,
  },
  {
    id: 'tangaroa',
    name: '+ reply verification: Tangaroa',
    genesis: 'tangaroa',
    compose,
    makeTrust: tangaroaTrust,
  },
];

/** @param {string} id @throws Error for an id that is none */
export function rungOf(id) {
  const rung = RUNGS.find((each) => each.id === id);
  if (rung === undefined)
    throw new Error(`'${id}' is no rung: ${RUNGS.map((each) => each.id).join(', ')}`);
  return rung;
}
