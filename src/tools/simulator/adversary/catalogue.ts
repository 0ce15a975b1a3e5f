/** All attacks on Tangaroa, by name. */
import { assert } from '../../../base/assert.ts';
import type { AttackKind } from './attack.ts';
import { ANSWERS } from './attacks/answers.ts';
import { CERTIFICATES } from './attacks/certificates.ts';
import { CERTIFICATES_FALSE } from './attacks/certificates-false.ts';
import { ELECTION_BASES } from './attacks/election-bases.ts';
import { ELECTION_RUSH } from './attacks/election-rush.ts';
import { EPOCHS } from './attacks/epochs.ts';
import { FLOODS } from './attacks/floods.ts';
import { LEADER_CLAIMS } from './attacks/leader-claims.ts';
import { LEADER_EQUIVOCATION } from './attacks/leader-equivocation.ts';
import { LEADER_FLOOD } from './attacks/leader-flood.ts';
import { LEADER_MANGLE } from './attacks/leader-mangle.ts';
import { LEADER_NEGLECT } from './attacks/leader-neglect.ts';
import { LEADER_RESIGN } from './attacks/leader-resign.ts';
import { SILENCE } from './attacks/silence.ts';
import { SNAPSHOTS } from './attacks/snapshots.ts';
import { SUSPICION } from './attacks/suspicion.ts';
import { SUSPICION_EVIDENCE } from './attacks/suspicion-evidence.ts';
import { REPLAY } from './attacks/replay.ts';
import { REQUESTS } from './attacks/replay-requests.ts';
import { VOTER_LIES } from './attacks/voter-lies.ts';
import { WAKE_UPS } from './attacks/wake-ups.ts';
import { FETCH } from './attacks/fetch.ts';
import { CERTIFICATES_BUNDLES } from './attacks/certificates-bundles.ts';
import { VOTER } from './attacks/voter.ts';

export const ATTACKS: readonly AttackKind[] = [
  ...SILENCE,
  ...VOTER,
  ...CERTIFICATES_BUNDLES,
  ...FETCH,
  ...VOTER_LIES,
  ...REQUESTS,
  ...REPLAY,
  ...SUSPICION_EVIDENCE,
  ...SUSPICION,
  ...CERTIFICATES,
  ...CERTIFICATES_FALSE,
  ...LEADER_EQUIVOCATION,
  ...LEADER_CLAIMS,
  ...LEADER_FLOOD,
  ...LEADER_MANGLE,
  ...LEADER_NEGLECT,
  ...LEADER_RESIGN,
  ...ELECTION_BASES,
  ...ELECTION_RUSH,
  ...FLOODS,
];

/** Attacks on configuration changes. Only runs with changes draw them, so that other seeds stay the same. */
export const EPOCH_ATTACKS: readonly AttackKind[] = [...EPOCHS];

/** Attacks on snapshots, only for runs with snapshots. */
export const SNAPSHOT_ATTACKS: readonly AttackKind[] = [...SNAPSHOTS];

/** Attacks on the replies to etcd servers, only for runs with such servers. */
export const ANSWER_ATTACKS: readonly AttackKind[] = [...ANSWERS];

/** Attacks on programs that watch keys, only for runs with such programs. */
export const WATCH_ATTACKS: readonly AttackKind[] = [...WAKE_UPS];

const ALL = [
  ...[...ATTACKS, ...EPOCH_ATTACKS, ...SNAPSHOT_ATTACKS],
  ...[...ANSWER_ATTACKS, ...WATCH_ATTACKS],
];
const BY_NAME = new Map(ALL.map((kind) => [kind.name, kind]));
assert(BY_NAME.size === ALL.length, 'an attack has a name of its own, or it never runs');

/** Returns an attack by its name; throws if it does not exist. */
export function attackOf(name: string): AttackKind {
  const kind = BY_NAME.get(name);
  if (kind !== undefined) return kind;
  throw new Error(`no attack ${name}: there are ${ALL.map((one) => one.name).join(', ')}`);
}

/** Attacks that are stronger in combination. In half of all seeds, the traitors get one of these groups. */
export const TANGAROA_PLOTS: readonly (readonly string[])[] = [
  ['silent'],
  ['equivocate', 'echo'],
  ['stall', 'quit'],
  ['two-bases', 'echo'],
  ['inflate', 'starve'],
  ['off-base', 'want-terms'],
  ['equivocate', 'echo', 'false-evidence'],
  ['withheld', 'want-terms'],
  ['withheld', 'other-bundle'],
  ['below-base', 'want-terms'],
  ['dark', 'poison'],
];
