/** Mutants that a scenario detects. Each scenario names the mutants that it detects. */
import type { Mutant } from './mutant.ts';

export const SCENARIO_MUTANTS: readonly Mutant[] = [
  {
    name: 'heartbeat-sequence-ignored',
    rule: 'M2',
    why: 'old heartbeats do not keep a dead leader in office',
    edits: [
      ['if (sequence > s.leader.sequence) {', 'if (sequence > 0) {'],
      ['const isNew = sequence > s.leader.sequence ||', 'const isNew = sequence > 0 ||'],
    ],
  },
  {
    name: 'order-of-messages-alone',
    rule: 'N2',
    why: 'entries that arrive in pieces are served in one answer, and validated there',
    edits: [
      [
        'const fault = entryOrderProblem(parent.header, entry.header);',
        'const fault = s.term > 0 ? null : entryOrderProblem(parent.header, entry.header);',
      ],
    ],
  },
  {
    name: 'one-phase-commit',
    rule: 'N4',
    why: 'the next leader learns of an entry that a single node has committed',
    edits: [
      [
        "const COUNTED = { prepare: 'accepted', commit: 'prepared' } as const;",
        "const COUNTED = { prepare: 'accepted', commit: 'accepted' } as const;",
      ],
      [
        "const counted = certificate.phase === 'prepare' ? statement.accepted : statement.prepared;",
        'const counted = statement.accepted;',
      ],
    ],
  },
  {
    name: 'count-older-terms',
    rule: 'N5',
    why: 'counting never certifies an entry of an earlier term (figure 8)',
    edits: [
      [
        'if (first === null || first.header.term !== term) return null;',
        'if (first === null || first.header.term > term) return null;',
      ],
      [
        'statement.epoch !== epoch || statement.term !== term',
        'statement.epoch !== epoch || statement.term < term',
      ],
      [
        'if (prepare !== null && storeCertificateIfHigher(s, electionBaseOf(prepare))) return true;',
        `if (prepare !== null && storeCertificateIfHigher(s, electionBaseOf(prepare))) return true;
  const older = prepare === null ? null : certifiedPosition(prepare);
  if (older !== null && older.index > (s.acceptance.prepared.at(-1)?.position.index ?? 0)) {
    s.acceptance.prepared.push({ ticket: s.durable, position: older });
    return true;
  }`,
      ],
    ],
  },
  {
    name: 'contradictions-unseen',
    rule: 'V1',
    why: 'a node that signs two entries for one index is convicted by every node that got both',
    edits: [['if (signer === s.self ||', "if (signer !== '' ||"]],
  },
  {
    name: 'convicted-leads-on',
    rule: 'G10',
    why: 'a convicted leader cannot leave out the entry that replaces it',
    edits: [
      [
        'if (leader === s.self || !isConvicted(s, leader)) return;',
        'if (leader === s.self || !isConvicted(s, leader) || s.term > 0) return;',
      ],
    ],
  },
  {
    name: 'convicted-stands-by',
    rule: 'G10',
    why: 'a convicted node does not vote again when another one is silent',
    edits: [
      ["const isDead = change.type === 'dead';", "const isDead = first !== ('' as NodeId);"],
      [
        'if (ready === undefined || !isStatementFresh(s, ready) || isConvicted(s, id)) continue;',
        'if (ready === undefined || !isStatementFresh(s, ready)) continue;',
      ],
      [
        'return isReplacement && isConvicted(s, reason.ready.signer);',
        'return isReplacement && s.term < 0;',
      ],
    ],
  },
  {
    name: 'evidence-told-once',
    rule: 'V4',
    why: 'a node that was down when evidence was found still gets it',
    edits: [
      [
        `  queueEvidence(s, peer);
`,
        `  if (peer === s.self) queueEvidence(s, peer);
`,
      ],
    ],
  },
  {
    name: 'no-silent-timer',
    rule: 'S1',
    why: 'a crashed leader is replaced',
    edits: [['const silent = isSilent(s);', 'const silent = isSilent(s) && s.term < 0;']],
  },
  {
    name: 'no-stalled-timer',
    rule: 'S1',
    why: 'a leader that sends heartbeats but orders nothing is replaced',
    edits: [['const stalled = isStalled(s);', 'const stalled = isStalled(s) && s.term < 0;']],
  },
  {
    name: 'rogue-tolerated',
    rule: 'S1',
    why: 'a leader whose signature proves that it broke the protocol is replaced',
    edits: [
      [
        "suspectLeader(s, (s.term + 1) as Term, 'rogue');",
        "suspectLeader(s, (s.term - 1) as Term, 'rogue');",
      ],
    ],
  },
  {
    name: 'joined-at-f',
    rule: 'S1',
    why: 'f traitors alone cannot make an honest voter ask for a new leader',
    edits: [
      [
        'kthHighest(voters, blockingSetSize(voters.length, faults), valueOf)',
        'kthHighest(voters, Math.max(1, faults(voters.length)), valueOf)',
      ],
    ],
  },
  {
    name: 'no-suspicion-quorum',
    rule: 'S2',
    why: 'one voter cannot begin a term',
    edits: [
      [
        'return highestValueOfQuorum(s.configuration.voters, (id) => wanted.get(id) ?? 0) as Term;',
        'return Math.max(0, ...wanted.values()) as Term;',
      ],
      [
        'return fault ?? checkQuorum(suspects, signatures);',
        'return fault ?? firstFailure(suspects, (signed) => signatures.relayed(signed));',
      ],
    ],
  },
  {
    name: 'suspicion-kept-whole',
    rule: 'S2',
    why: "a traitor's extra request for a new leader does not invalidate the proof that a term began",
    edits: [['wanted >= term)', 'wanted > 0)']],
  },
  {
    name: 'no-rotation',
    rule: 'E1',
    why: 'no node can lead a term whose candidate is another node',
    edits: [['return term >= s.term && CANDIDATE_ONLY', 'return term < 0 && CANDIDATE_ONLY']],
  },
  {
    name: 'base-prefix-not-held',
    rule: 'E2',
    why: 'a leader has the entries that it builds on',
    edits: [
      [
        'compareCertificateRanks(base.rank, best.rank) > 0 && s.chain.holds(base.position) ? base : best,',
        'compareCertificateRanks(base.rank, best.rank) > 0 ? base : best,',
      ],
    ],
  },
  {
    name: 'no-election-restriction',
    rule: 'E3',
    why: 'no leader begins below an entry that may be committed',
    edits: [
      [
        'if (compareCertificateRanks(statement.baseRank, s.lock.rank) >= 0) return vote(s, from, message);',
        'if (compareCertificateRanks(statement.baseRank, s.genesis.rank) >= 0) return vote(s, from, message);',
      ],
      ['compareCertificateRanks(baseRank, s.lock.rank) >= 0,', 'true,'],
    ],
  },
  {
    name: 'length-not-rank',
    rule: 'E3',
    why: 'a longer log is not a later one: quorum certificates of a later term rank higher',
    edits: [
      [
        'return a.term !== b.term ? a.term - b.term : a.index - b.index;',
        'return a.index !== b.index ? a.index - b.index : a.term - b.term;',
      ],
    ],
  },
  {
    name: 'locks-never-yield',
    rule: 'E3',
    why: "two voters that are locked on two chains do not block each other's election forever",
    edits: [
      [
        'if (compareCertificateRanks(statement.baseRank, s.lock.rank) >= 0) return vote(s, from, message);',
        `const { position: locked } = s.lock;
  const below = s.chain.ascend(statement.base) ?? [];
  const contains =
    s.chain.isCommitted(locked) === true || below.some(({ hash }) => hash === locked.hash);
  if (compareCertificateRanks(statement.baseRank, s.lock.rank) >= 0 && contains) return vote(s, from, message);`,
      ],
    ],
  },
  {
    name: 'refusals-counted',
    rule: 'E3',
    why: 'a refusal does not count as a vote',
    edits: [
      [
        `  const base = electionBaseOf(certificate);
`,
        `  const base = electionBaseOf(certificate);
  if (role.request !== null) {
    const asked = role.request.signed.statement;
    countVote(s, { ...signed, statement: { ...asked, kind: 'vote' } });
  }
`,
      ],
    ],
  },
  {
    name: 'refusals-not-heeded',
    rule: 'E3',
    why: 'a candidate that lacks entries fetches them, and is elected',
    edits: [
      [
        'if (compareCertificateRanks(base.rank, role.base.rank) <= 0) return;',
        'if (s.term > 0) return;',
      ],
    ],
  },
  {
    name: 'accepted-position-forgotten',
    rule: 'V3, D1',
    why: 'a voter that restarts accepts no second chain in its term',
    edits: [
      [
        'if (recovered.accepted?.term === s.term) restoreAcceptance',
        'if (recovered.accepted?.term === s.term && s.term < 0) restoreAcceptance',
      ],
    ],
  },
  {
    name: 'nothing-is-fetched',
    rule: 'N2',
    why: 'a voter that a leader leaves out, or that crashed, catches up',
    edits: [
      ['const targets = fetchTargets(s);', 'const targets = s.term > 0 ? [] : fetchTargets(s);'],
    ],
  },
  {
    name: 'needs-do-not-take-turns',
    rule: 'E3',
    why: 'quorum certificates of traitors for entries that no node serves delay nothing else',
    edits: [['const targets = fetchTargets(s);', 'const targets = fetchTargets(s).slice(0, 1);']],
  },
  {
    name: 'needs-wait-for-answers',
    rule: 'E3',
    why: 'a log that arrives one entry at a time delays nothing else',
    edits: [
      ['!starts.has(keyOf(target, peer))', "typeof starts.get(keyOf(target, peer)) !== 'string'"],
    ],
  },
  {
    name: 'unasked-answers-count',
    rule: 'E3, N2',
    why: 'a flood of unrequested answers does not delay the next fetch forever',
    edits: [
      ['if (isAnswer) onUselessFetchAnswer(s, from);', 'onUselessFetchAnswer(s, from);'],
      ['return turns?.awaited === from ||', 'return turns !== null ||'],
    ],
  },
  {
    name: 'peers-do-not-take-turns',
    rule: 'N2, E3',
    why: 'a peer that serves nothing, or one entry at a time, does not hold a node back',
    edits: [['requests.lastTurn = ++this.#turns;', 'requests.lastTurn = this.#turns;']],
  },
];
