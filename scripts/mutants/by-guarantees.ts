/** Mutants of the tests that the fault model cites for guarantees that no attack is paired with. */
import type { Mutant } from './mutant.ts';

export const GUARANTEE_MUTANTS: readonly Mutant[] = [
  {
    name: 'suspicions-never-end',
    rule: 'S6',
    why: 'unrelated false alarms do not add up to an election',
    edits: [['if (s.suspects.size === 0) return;', 'if (s.suspects.size >= 0) return;']],
    test: 'test/consensus/tangaroa/suspicion-end.test.ts',
    title: 'ends when its reason has been gone',
  },
  {
    name: 'changes-untimed',
    rule: 'G3, S1',
    why: "a leader cannot ignore the administrators' change",
    edits: [['pendingChange?.sinceMs ?? Infinity,', '']],
    test: 'test/consensus/tangaroa/epochs.test.ts',
    title: 'a leader that ignores a change',
  },
  {
    name: 'slow-leader-kept',
    rule: 'S5',
    why: 'a leader that answers just in time is replaced',
    edits: [['if (stalled || slow) suspectLeader', 'if (stalled) suspectLeader']],
    test: 'test/consensus/tangaroa/slow-leader.test.ts',
    title: 'a leader whose pongs stay late',
  },
  {
    name: 'log-never-truncated',
    rule: 'K4',
    why: 'snapshots bound the log',
    edits: [['if (this.#isHeld) return;', 'if (committed.length >= 0) return;']],
    test: 'test/replica/snapshots/snapshots.test.ts',
    title: 'entries are deleted once the next snapshot',
  },
  {
    name: 'state-damage-unnoticed',
    rule: 'D6',
    why: 'a node rebuilds a damaged state from its log',
    edits: [
      [
        'damage: { log: log.damage, state: state.damage },',
        'damage: { log: log.damage, state: null },',
      ],
    ],
    test: 'test/storage/data-directory.test.ts',
    title: 'a damaged state is rebuilt',
  },
  {
    name: 'queues-unbounded',
    rule: 'L2',
    why: 'a peer that does not read cannot fill the memory of a node',
    edits: [
      [
        'const fits = this.queuedBytes + frame.length <= queueBytesMax;',
        'const fits = queueBytesMax > 0;',
      ],
    ],
    test: 'test/network/node-links.test.ts',
    title: 'a peer that does not read fills only its own queue',
  },
];
