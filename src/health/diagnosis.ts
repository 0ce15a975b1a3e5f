/** The causes that `tangaroa why` reports, by code. `why refused` can also report the code of a refusal. */
export const DIAGNOSIS_CODES = {
  'no-answer': 'no node answers this command',
  'no-quorum': 'fewer voters are up and working than a quorum needs',
  'no-leader': 'enough voters are up, but have not elected a leader yet',
  'not-signed':
    'an entry or a request is stuck, although enough voters are up; the text names each missing signature and the reason',
  diverged:
    'nodes executed the same log and have different states, so that no f+1 of them give the same answer. If your own state machine runs, compare their time zones, locales and versions of Node.js',
  'log-ahead':
    "the clocks were ahead, and the log's time cannot go back: writes succeed, but no value expires until the clocks have caught up",
  'slow-clock':
    "the leader's clock is behind, and no quorum of other voters corrects it: writes succeed, but values may expire late",
  'change-waits':
    'writes succeed, but a change of voters waits for a node, and no other such change can begin',
  backlog:
    'committed entries wait for execution, and all requests wait behind them; the text names the clients whose commands take the time',
  elections: 'the leader changed while the command ran',
  'slow-leader':
    'the voters replaced a slow leader while the command ran; the text says what was slow',
  busy: 'the main thread of the leader, or of other nodes, is saturated',
  load: "other programs overload the processors of a node's machine",
  disk: 'writes to the log take most of the time',
  network: 'requests are slow, but neither disks nor processors explain it: check the network',
  forbidden: 'the client key has the role reader, which cannot write',
} as const;

/** An answer of `tangaroa why`. */
export interface ClusterDiagnosis {
  /** A stable code for programs: a key of `DIAGNOSIS_CODES`, or the code of a refusal. */
  readonly code: string;
  /** A sentence without the final full stop. */
  readonly text: string;
  readonly detail?: Readonly<Record<string, unknown>>;
}
