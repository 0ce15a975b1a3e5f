/**
 * Pairs attacks of the lab with mutants that lack the defence against them. Each attack must break its mutant, so that
 * `held` on the real build means that the defence stopped it. Where two defences overlap, the mutant lacks both.
 */
import { mutantNamed } from './catalogue.ts';
import { DEFENCES } from './defences.ts';
import { MutantError, type Mutant, type SourceEdit } from './mutant.ts';

export interface AttackPair {
  readonly attack: string;
  /** Further flags of the lab. */
  readonly flags?: readonly string[];
  readonly mutant: Mutant;
  /** Matches the lab's reason for `broken`. */
  readonly harm: RegExp;
  /** Words from the title of each guarantee that this harm violates. Only these may cite the attack in the fault model. */
  readonly guarantees: readonly string[];
  /** Whether `npm run check` plays the pair, as it does for the attacks that the README names. */
  readonly isQuick?: boolean;
}

function mutant(name: string, rule: string, why: string, ...edits: SourceEdit[]): Mutant {
  return { name, rule, why, edits };
}

function either(a: RegExp, b: RegExp): RegExp {
  return new RegExp(`${a.source}|${b.source}`, 'u');
}

const REPEATS_EXECUTED = mutant(
  'repeats-undetected',
  'C2',
  'a request that arrives again is neither ordered nor executed again',
  ['return this.#executedNumbers.has(statement);', 'return false;'],
  [
    'const status = this.#sessionOf(session)?.classify(first, count, digest);',
    "const status = this.#sessionOf(session)?.classify(first, count, digest); if (status?.type !== 'repeat') return { type: 'new' };",
  ],
);

const ONE_FEED_ANSWER_TRUSTED = mutant(
  'one-feed-answer-trusted',
  'C18',
  'a client accepts changes only if f+1 voters report the same ones',
  [
    'findAgreeingAnswers(cut, faults, isSameAnswer)',
    'findAgreeingAnswers(cut, 0 * faults, isSameAnswer)',
  ],
);

const LOST = /an acknowledged write is (?:missing|not in its log entry)/u;
const FORKED = /a committed entry differs|different states at the same index|the logs forked/u;
const FORGED = /the log has a request that no client sent/u;
const FALSE_ANSWER = /clients accepted \d+ false answers/u;
const EXECUTED_AGAIN = /a record's value differs|false answers \(increment/u;
const MISDATED = /the timestamp of a write is false/u;
const BACKDATED = /the time of the log goes back/u;
const DEPOSED = /the honest leader \w+ was deposed/u;
const OUT_OF_TURN = /terms in a row/u;
const OUTAGE = /nothing was acknowledged for/u;
const STALLED = either(either(OUTAGE, DEPOSED), /took \d+ % of the throughput/u);

const DATA: readonly AttackPair[] = [
  {
    attack: 'rewrite-history',
    mutant: DEFENCES['hash-chain'].mutant,
    harm: FORKED,
    guarantees: ['different entries'],
    isQuick: true,
  },
  {
    attack: 'equivocate',
    mutant: mutantNamed('quorum-f-plus-1'),
    harm: FORKED,
    guarantees: ['different entries'],
  },
  {
    attack: 'withheld-certificate',
    mutant: mutantNamed('no-election-restriction'),
    harm: FORKED,
    guarantees: ['different entries'],
  },
  {
    attack: 'commit-early',
    mutant: DEFENCES['broadcast-responses'].mutant,
    harm: FORKED,
    guarantees: ['Certificates cannot be forged'],
    isQuick: true,
  },
  {
    attack: 'forged-certificates',
    mutant: mutant(
      'certificates-unchecked',
      'N5',
      'a certificate needs the signatures of a quorum',
      [
        `if (certificate.headers.length === 0) return failAsInvalid('a quorum certificate has no headers');`,
        'if (certificate.headers.length > 0) return null;',
      ],
    ),
    harm: either(FORKED, DEPOSED),
    guarantees: ['Certificates cannot be forged'],
  },
  {
    attack: 'below-base',
    mutant: mutant(
      'certificates-below-the-base',
      'N5',
      "a term's Responses certify no entry of an earlier term",
      [
        'const { epoch, term, index } = certifiedHeader(certificate); return { epoch, term, index };',
        'const { epoch, term, index } = certifiedHeader(certificate); return { epoch, term: certificate.responses[0]?.statement.term ?? term, index };',
      ],
    ),
    harm: FORKED,
    guarantees: ['Certificates cannot be forged'],
  },
  {
    attack: 'future-timestamps',
    mutant: mutant('future-timestamps-accepted', 'N2', 'a leader cannot make values expire early', [
      'return header.timestamp > Math.max(latest, parent);',
      'return false;',
    ]),
    harm: MISDATED,
    guarantees: ['Timestamps never go back'],
  },
  {
    attack: 'past-timestamps',
    mutant: mutant('timestamps-may-fall', 'N2', 'the time of the log never goes back', [
      'if (header.timestamp < parent.timestamp) return `entry',
      'if (header.timestamp < 0) return `entry',
    ]),
    harm: BACKDATED,
    guarantees: ['Timestamps never go back'],
  },
];

const CLIENTS: readonly AttackPair[] = [
  {
    attack: 'forge-requests',
    mutant: DEFENCES.signatures.mutant,
    harm: FORGED,
    guarantees: ['forge or alter a request'],
    isQuick: true,
  },
  {
    attack: 'alter-requests',
    mutant: mutant('commands-unchecked', 'C1', "a request's signature covers its commands", [
      'if (context.digest(encodedCommandsOf(statement, encoded)) !== statement.commandsDigest)',
      'if (false)',
    ]),
    harm: /an acknowledged write is not in its log entry|a record's value differs/u,
    guarantees: ['forge or alter a request'],
  },
  {
    attack: 'forged-base',
    mutant: mutantNamed('index-0-unchecked'),
    harm: FORGED,
    guarantees: ['forge or alter a request'],
  },
  {
    attack: 'trespass',
    mutant: mutant('roles-ignored', 'P2', 'a client writes only below its prefixes', [
      "if (role === 'writer' || role === 'admin' || (role === 'reader' && access === 'read'))",
      "if (role !== 'reader' || access === 'read')",
    ]),
    harm: /a record that no client wrote|a record's value differs/u,
    guarantees: ['within its role'],
  },
  {
    attack: 'hoard',
    // On a slow machine, the shortest round ends before the prefix is full.
    flags: ['--seconds', '20'],
    mutant: mutant('space-unlimited', 'Q2', 'a client cannot fill the disks', [
      "if (isOver) return 'no-space';",
      '',
    ]),
    harm: /above the quota/u,
    guarantees: ['within its role'],
  },
  {
    attack: 'forged-forward',
    mutant: DEFENCES.signatures.mutant,
    harm: FORGED,
    guarantees: ['forge or alter a request'],
  },
  {
    attack: 'forged-forward',
    mutant: REPEATS_EXECUTED,
    harm: EXECUTED_AGAIN,
    guarantees: ['exactly once'],
  },
  {
    attack: 'replayed-frames',
    mutant: REPEATS_EXECUTED,
    harm: EXECUTED_AGAIN,
    guarantees: ['exactly once', 'Replayed messages'],
  },
  {
    attack: 'wrong-results',
    mutant: DEFENCES['reply-quorum'].mutant,
    harm: FALSE_ANSWER,
    guarantees: ['never accepts a false answer', 'linearizable'],
    isQuick: true,
  },
  {
    attack: 'false-acknowledgement',
    mutant: mutantNamed('one-reply-believed'),
    harm: LOST,
    guarantees: ['never lost', 'never accepts a false answer'],
  },
  ...['omit-changes', 'forge-changes', 'reorder-changes'].map((attack) => ({
    attack,
    mutant: ONE_FEED_ANSWER_TRUSTED,
    harm: FALSE_ANSWER,
    guarantees: ['A change feed yields every change'],
  })),
  {
    attack: 'false-history-loss',
    mutant: mutant(
      'one-loss-trusted',
      'C18',
      'f+1 equal answers win over a report of lost history',
      [
        'if (agreed !== null) return agreed;',
        "if (results.some(({ bytes }) => readErrorCode(bytes) === 'history-lost')) return historyLostError(); if (agreed !== null) return agreed;",
      ],
    ),
    harm: /false answers \(a (?:feed|scan): the error history-lost/u,
    guarantees: ['A change feed yields every change'],
  },
  {
    attack: 'swapped-answers',
    mutant: mutantNamed('answer-to-any-query'),
    harm: /returned the value of/u,
    guarantees: ['never accepts a false answer'],
  },
  {
    attack: 'dump',
    mutant: mutant(
      'sealed-in-plaintext',
      'Q4',
      'members cannot read a sealed value',
      [
        'return xchacha20poly1305(secret, nonce, name).encrypt(padded(value));',
        'return Uint8Array.of(...padded(value), ...new Uint8Array(16));',
      ],
      ['xchacha20poly1305(secret, nonce, name).decrypt(box)', 'box.subarray(0, -16)'],
    ),
    harm: /a sealed value is readable/u,
    guarantees: ['learn nothing of a sealed value'],
  },
];

const PROGRESS: readonly AttackPair[] = [
  {
    attack: 'vote-flood',
    mutant: DEFENCES['lazy-voting'].mutant,
    harm: either(DEPOSED, OUT_OF_TURN),
    guarantees: ['neither begin a term'],
    isQuick: true,
  },
  {
    attack: 'false-leader',
    mutant: DEFENCES['vote-bundles'].mutant,
    // A false leader may choose a base below committed entries.
    harm: either(DEPOSED, FORKED),
    guarantees: ['neither begin a term'],
    isQuick: true,
  },
  {
    attack: 'dead-leader',
    mutant: mutant(
      'old-heartbeats-suffice',
      'M2, S1, S5',
      'old heartbeats do not keep a dead leader in office, even if no request is timed',
      ...mutantNamed('heartbeat-sequence-ignored').edits,
      ...mutantNamed('no-stalled-timer').edits,
      ...mutantNamed('slow-leader-kept').edits,
    ),
    harm: OUTAGE,
    guarantees: ['silent, stalls, censors', 'Replayed messages'],
  },
  {
    attack: 'take-turns',
    mutant: mutant(
      'leader-succeeds-itself',
      'S1',
      'a leader can resign only in favour of the next candidate',
      ['if (wanted === s.term + 1) suspectLeader', 'if (wanted > s.term) suspectLeader'],
    ),
    harm: OUT_OF_TURN,
    guarantees: ['terms in a row'],
  },
];

const STRANGERS: readonly AttackPair[] = [
  {
    attack: 'other-member',
    mutant: DEFENCES.handshake.mutant,
    harm: /accepted an intruder/u,
    guarantees: ['Strangers receive no byte'],
    isQuick: true,
  },
  {
    attack: 'false-follower',
    mutant: DEFENCES.handshake.mutant,
    harm: /a stranger that poses as \w+ got the log/u,
    guarantees: ['Strangers receive no byte'],
  },
];

const TLS_INPUT_UNBOUNDED: readonly SourceEdit[] = [
  ['if (this.#isFlooded) return;', 'return;'],
  ['onTlsMessage(socket, () => this.#count(socket, RECORDS_PER_MESSAGE));', ''],
];

/** These floods may only slow writes down. The lab judges that by three rounds, which need a baseline of some length. */
const THROUGHPUT_FLAGS: readonly string[] = ['--seconds', '6', '--rounds', '3'];

const TLS_FLOODS: readonly AttackPair[] = [
  {
    attack: 'tls-flood',
    flags: THROUGHPUT_FLAGS,
    mutant: mutant(
      'tls-input-unbounded',
      'L2',
      'TLS input without data cannot block a node',
      ...TLS_INPUT_UNBOUNDED,
    ),
    harm: STALLED,
    guarantees: [],
    isQuick: true,
  },
  {
    attack: 'member-tls-flood',
    flags: THROUGHPUT_FLAGS,
    mutant: mutant(
      'tls-answers-unbounded',
      'L2',
      'a member cannot block the nodes that dial it',
      ...TLS_INPUT_UNBOUNDED,
      ['return !this.#pauseMs.has(this.#nowMs());', 'return false;'],
    ),
    harm: STALLED,
    guarantees: [],
    isQuick: true,
  },
];

const ETCD_CLIENTS: readonly AttackPair[] = [
  {
    attack: 'abuse-etcd-client',
    mutant: mutantNamed('one-vote-suffices'),
    harm: /ended a live lease/u,
    guarantees: ["delete etcd's keys"],
  },
  {
    attack: 'abuse-etcd-client',
    flags: ['--encrypted'],
    mutant: mutant(
      'remote-nodes-write',
      'W1',
      'a node on another machine may only read by default',
      ["isRemote && protocol !== 'raft' ? 'reader' : 'writer'", "'writer' as const"],
    ),
    harm: /deleted a key/u,
    guarantees: ["delete etcd's keys"],
  },
];

const PLAIN_PAIRS: readonly AttackPair[] = [
  ...DATA,
  ...CLIENTS,
  ...ETCD_CLIENTS,
  ...PROGRESS,
  ...STRANGERS,
];

function overTls(attack: string): AttackPair {
  const pair = PLAIN_PAIRS.find((one) => one.attack === attack);
  if (pair === undefined) throw new MutantError(`no pair has the attack ${attack}`);
  return { ...pair, flags: [...(pair.flags ?? []), '--encrypted'], isQuick: false };
}

/** One pair for each way in which the attacker gets a link: as a stranger, with a client's key, and as a member. */
const ENCRYPTED_PAIRS: readonly AttackPair[] = [
  { ...overTls('other-member'), isQuick: true },
  overTls('trespass'),
  overTls('forge-requests'),
];

export const ATTACK_PAIRS: readonly AttackPair[] = [
  ...PLAIN_PAIRS,
  ...ENCRYPTED_PAIRS,
  ...TLS_FLOODS,
];

/** The pair's arguments of the lab. */
export function argumentsOf({ attack, flags = [] }: AttackPair): string {
  return [attack, ...flags].join(' ');
}
