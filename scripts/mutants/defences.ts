/** The defences that the README names, each as the mutant that lacks it. `npm run attack -- --without` takes their names. */
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { mutantNamed } from './catalogue.ts';
import type { Mutant } from './mutant.ts';

export interface Defence {
  /** What the mutant really lacks, which may be only a part of the defence. */
  readonly lacks: string;
  /** The protocols that have the defence. */
  readonly protocols: readonly ProtocolName[];
  readonly mutant: Mutant;
}

export const DEFENCES = {
  signatures: {
    lacks:
      "the check of a client's signature on a request. Nodes still check each other's signatures",
    protocols: ['tangaroa'],
    mutant: {
      name: 'request-signatures-unchecked',
      rule: 'C1',
      why: 'only a client can make its requests',
      edits: [['(signing) => ed25519.verify(signature, signing, publicKey)', '() => true']],
    },
  },
  'hash-chain': {
    lacks: "the parent's hash in the hash of an entry",
    protocols: ['tangaroa'],
    mutant: {
      name: 'no-hash-chain',
      rule: 'N2',
      why: 'the hash of an entry covers all earlier entries',
      edits: [
        [
          'headerCodec.write(writer.text(ENTRY_TAG), header)',
          'headerCodec.write(writer.text(ENTRY_TAG), { ...header, parent: header.payloadDigest })',
        ],
      ],
    },
  },
  'vote-bundles': {
    lacks: "the check of a new leader's votes",
    protocols: ['tangaroa'],
    mutant: {
      name: 'vote-bundles-unchecked',
      rule: 'E4',
      why: 'only the votes of a quorum make a leader',
      edits: [['return checkVoteBundle(bundle, signatures);', 'return null;']],
    },
  },
  'broadcast-responses': {
    lacks: "the count of the Responses in a leader's certificate. Nodes still broadcast theirs",
    protocols: ['tangaroa'],
    mutant: {
      name: 'quorums-uncounted',
      rule: 'N4, N5',
      why: 'a certificate needs the signatures of a quorum',
      edits: [
        [
          "if (!isQuorum(signatures.keyring.voters, signers)) return failAsInvalid('no quorum');",
          '',
        ],
      ],
    },
  },
  'lazy-voting': {
    lacks: 'the quorum of suspicions: one voter can begin a term',
    protocols: ['tangaroa'],
    mutant: mutantNamed('no-suspicion-quorum'),
  },
  handshake: {
    lacks: 'the check of the signatures in the handshake of a link',
    protocols: ['tangaroa', 'raft'],
    mutant: {
      name: 'handshakes-unchecked',
      rule: 'L1',
      why: 'only a listed key opens a link',
      edits: [
        ['keys.find((each) => verify(signature, message, each))', 'keys[0]'],
        ['keys.find((each) => this.#deps.verify(signature, message, each))', 'keys[0]'],
      ],
    },
  },
  'reply-quorum': {
    lacks: "the client's f+1 equal replies. It accepts one node's answer to a write or a read",
    protocols: ['tangaroa'],
    mutant: {
      name: 'one-answer-accepted',
      rule: 'C3, C5',
      why: 'a client does not trust the answer of a single node',
      // Writes and reads count their replies in separate code.
      edits: [
        ...mutantNamed('one-reply-believed').edits,
        [
          'findAgreeingAnswers(answers, faults, (a, b) => equalBytes(a.bytes, b.bytes))',
          'answers.slice(-1)',
        ],
      ],
    },
  },
} as const satisfies Readonly<Record<string, Defence>>;

export type DefenceName = keyof typeof DEFENCES;

export const DEFENCE_NAMES = Object.keys(DEFENCES) as readonly DefenceName[];

export function isDefenceName(name: string): name is DefenceName {
  return Object.hasOwn(DEFENCES, name);
}
