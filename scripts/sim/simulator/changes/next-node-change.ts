/**
 * The membership changes that an administrator may make (G3, G7, G9, G10). They keep to the fault model: at most f of
 * the voters and standbys are traitors or have lost their disks.
 */
import type { Random } from '../../../../src/base/random.ts';
import type { Configuration, Member } from '../../../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../../../src/consensus/model/quorum.ts';
import type { SimNodeKeys } from '../node/keys.ts';

export interface PotentialMember {
  readonly id: NodeId;
  readonly isHonest: boolean;
  /**
   * Whether a configuration has listed the key in the node's data directory. If so, the node is a member, or has not
   * yet learned of its removal.
   */
  readonly isInstalled: boolean;
  readonly keys: SimNodeKeys;
}

export interface MembershipChangeDeps {
  readonly random: Random;
  /** G10: whether standbys shall also replace convicted voters. */
  readonly replacesConvicted: boolean;
  readonly candidates: readonly PotentialMember[];
}

export type MembershipChanger = (
  present: Configuration,
  deps: MembershipChangeDeps,
) => Partial<Configuration> | null;

type Lists = Pick<Configuration, 'voters' | 'target' | 'standbys' | 'suspended'>;

type MemberUpdates = ReadonlyMap<NodeId, Partial<Member>>;
const NOTHING: MemberUpdates = new Map();

/** Applies a change of the node lists, and rebuilds the member records to match. */
function withMembers(
  present: Configuration,
  change: Partial<Lists>,
  fresh: MemberUpdates = NOTHING,
): Partial<Configuration> {
  const { voters, target, standbys, suspended }: Lists = { ...present, ...change };
  const ids = [...new Set([...voters, ...(target ?? []), ...standbys, ...suspended])].sort();
  const members = ids.map((id): Member => {
    const known = present.members.find((member) => member.id === id);
    const isInTarget = target?.includes(id) === true;
    const kept = known && { ...known, nextKey: isInTarget ? known.nextKey : null };
    return { ...(kept as Member), ...fresh.get(id) };
  });
  return { ...change, members };
}

function candidateOf({ candidates }: MembershipChangeDeps, id: NodeId): PotentialMember {
  return candidates.find((candidate) => candidate.id === id) as PotentialMember;
}

/**
 * Whether a member has lost its disk, and with it the key that the configuration lists. The node may already be running
 * with a new key that is not listed yet.
 */
export function hasLostDisk({ members }: Configuration, { id, keys }: PotentialMember): boolean {
  const member = members.find((each) => each.id === id);
  return member !== undefined && keys.pairOf(member.publicKey) === null;
}

/** G9: whether at most f of these voters and standbys are faulty. */
function isWithinFaultModel(
  present: Configuration,
  { voters, standbys }: Pick<Configuration, 'voters' | 'standbys'>,
  { candidates }: MembershipChangeDeps,
): boolean {
  const listed = candidates.filter(({ id }) => voters.includes(id) || standbys.includes(id));
  const faulty = listed.filter((each) => !each.isHonest || hasLostDisk(present, each));
  return voters.length > 0 && faulty.length <= faultsTolerated(voters.length);
}

/**
 * Builds the member record of a joining node. A traitor that was removed earlier is still running, and rejoins with its
 * next key.
 */
function newMemberRecord(
  { id, keys, isInstalled }: PotentialMember,
  { epoch }: Configuration,
  { candidates }: MembershipChangeDeps,
): Member {
  const { publicKey } = isInstalled ? keys.next : keys.present;
  const number = candidates.findIndex((candidate) => candidate.id === id);
  const address = `10.1.${number}.${epoch % 250}:7100`;
  return { id, publicKey, address, nextKey: null };
}

function free(
  present: Configuration,
  { candidates }: MembershipChangeDeps,
): readonly PotentialMember[] {
  return candidates.filter(
    ({ id, isHonest, isInstalled }) =>
      present.members.every((member) => member.id !== id) && (!isHonest || !isInstalled),
  );
}

function some<T>(
  items: readonly T[],
  count: number,
  { random }: MembershipChangeDeps,
): readonly T[] {
  const left = [...items];
  const taken: T[] = [];
  while (taken.length < count && left.length > 0)
    taken.push(...left.splice(random.below(left.length), 1));
  return taken;
}

export function replaceRandomVoters(leaving: number, joining: number): MembershipChanger {
  return (present, deps) => {
    const gone = some(present.voters, leaving, deps);
    const fresh = some(free(present, deps), joining, deps);
    return replaceVoters(
      gone,
      fresh.map(({ id }) => id),
    )(present, deps);
  };
}

export function replaceVoters(
  gone: readonly NodeId[],
  coming: readonly NodeId[],
): MembershipChanger {
  return (present, deps) => {
    const fresh = coming.map((id) => candidateOf(deps, id));
    if (gone.length + fresh.length === 0) return null;
    const stay = present.voters.filter((id) => !gone.includes(id));
    const target = [...stay, ...fresh.map(({ id }) => id)].sort();
    const standbys = present.standbys.filter((id) => !target.includes(id));
    if (!isWithinFaultModel(present, { voters: target, standbys }, deps)) return null;
    const records = fresh.map((each) => [each.id, newMemberRecord(each, present, deps)] as const);
    return withMembers(present, { target }, new Map(records));
  };
}

/** Removes a node, whether it votes or not. */
export function removeNodeFromCluster(id: NodeId): MembershipChanger {
  const without = (ids: readonly NodeId[]): readonly NodeId[] => ids.filter((each) => each !== id);
  return (present, deps) => {
    const { voters, standbys, suspended } = present;
    return voters.includes(id)
      ? replaceVoters([id], [])(present, deps)
      : withMembers(present, { standbys: without(standbys), suspended: without(suspended) });
  };
}

const moveAll: MembershipChanger = (present, deps) =>
  replaceRandomVoters(present.voters.length, 4)(present, deps);

/** G4: some voters get their next keys. */
export const rotateRandomVoterKeys: MembershipChanger = (present, deps) => {
  const { voters } = present;
  const rotated = some(voters, deps.random.between(1, voters.length), deps).filter(
    (id) => !hasLostDisk(present, candidateOf(deps, id)),
  );
  return rotated.length === 0 ? null : rotateVoterKeys(rotated)(present, deps);
};

export function rotateVoterKeys(rotated: readonly NodeId[]): MembershipChanger {
  return (present, deps) => {
    const fresh = rotated.map((id) => {
      const { keys } = candidateOf(deps, id);
      return [id, { nextKey: keys.next.publicKey }] as const;
    });
    return withMembers(present, { target: present.voters }, new Map(fresh));
  };
}

export const addRandomStandby: MembershipChanger = (present, deps) => {
  const [fresh] = some(free(present, deps), 1, deps);
  return fresh === undefined ? null : addNodeAsStandby(fresh.id)(present, deps);
};

/** Adds a node that is not a member yet as a standby. */
export function addNodeAsStandby(id: NodeId): MembershipChanger {
  return (present, deps) => {
    const standbys = [...present.standbys, id].sort();
    if (!isWithinFaultModel(present, { ...present, standbys }, deps)) return null;
    const deadAfterMs = deps.random.pick([1_000, 2_000, 4_000]);
    const records = new Map([[id, newMemberRecord(candidateOf(deps, id), present, deps)]]);
    const { replacesConvicted } = deps;
    return { ...withMembers(present, { standbys }, records), deadAfterMs, replacesConvicted };
  };
}

/** G10: removes a suspended node, or makes it a standby with a new key. */
const release: MembershipChanger = (present, deps) => {
  const id = deps.random.pick(present.suspended);
  const suspended = present.suspended.filter((each) => each !== id);
  const standbys = [...present.standbys, id].sort();
  const isRenewed =
    deps.random.chance(1, 2) && isWithinFaultModel(present, { ...present, standbys }, deps);
  if (!isRenewed) return withMembers(present, { suspended });
  const { publicKey } = candidateOf(deps, id).keys.next;
  return withMembers(present, { suspended, standbys }, new Map([[id, { publicKey }]]));
};

const dropStandbys: MembershipChanger = (present) =>
  present.standbys.length === 0 ? null : withMembers(present, { standbys: [] });

export const cancelVoterChange: MembershipChanger = (present) =>
  present.target === null ? null : withMembers(present, { target: null });

/** D1, G4: lists the new keys of nodes that have lost their disks. */
export const readmitNodesWithLostDisks: MembershipChanger = (present, deps) => {
  // Skip nodes that are still installed: a node whose addition was cancelled must first learn of the cancellation (G8).
  const lost = deps.candidates.filter((each) => !each.isInstalled && hasLostDisk(present, each));
  if (lost.length === 0) return null;
  const isVoting = lost.some(({ id }) => present.voters.includes(id));
  if (isVoting && present.target !== null) return null;
  const fresh = lost.map(({ id, keys: { present: key } }) => {
    const votes = present.voters.includes(id);
    return [id, votes ? { nextKey: key.publicKey } : { publicKey: key.publicKey }] as const;
  });
  return withMembers(present, isVoting ? { target: present.voters } : {}, new Map(fresh));
};

const WHILE_NOT_JOINT: readonly MembershipChanger[] = [
  replaceRandomVoters(0, 1),
  replaceRandomVoters(0, 3),
  replaceRandomVoters(1, 0),
  replaceRandomVoters(1, 1),
  replaceRandomVoters(2, 2),
  replaceRandomVoters(2, 0),
  moveAll,
  rotateRandomVoterKeys,
  rotateRandomVoterKeys,
  addRandomStandby,
  addRandomStandby,
  dropStandbys,
  readmitNodesWithLostDisks,
  readmitNodesWithLostDisks,
];

/** Picks a random membership change. Returns null if that change does not apply now. */
export const randomMembershipChange: MembershipChanger = (present, deps) => {
  // While a change of voters is in progress, either wait or occasionally cancel it.
  if (present.target !== null)
    return deps.random.chance(1, 6) ? cancelVoterChange(present, deps) : null;
  const { random, replacesConvicted } = deps;
  if (present.suspended.length > 0 && random.chance(1, 4)) return release(present, deps);
  if (replacesConvicted && present.standbys.length === 0 && random.chance(1, 2))
    return addRandomStandby(present, deps);
  return deps.random.pick(WHILE_NOT_JOINT)(present, deps);
};

/** The honest members that may lose their disks without exceeding the f tolerated faults. */
export function nodesSafeToWipe(
  present: Configuration,
  deps: MembershipChangeDeps,
): readonly PotentialMember[] {
  const { voters, standbys, target } = present;
  const faulty = deps.candidates.filter(
    (each) => voters.includes(each.id) && (!each.isHonest || hasLostDisk(present, each)),
  );
  const isSpare = faulty.length < faultsTolerated(voters.length);
  if (target !== null || !isSpare) return [];
  const asked = deps.candidates.filter(({ id }) => voters.includes(id) || standbys.includes(id));
  return asked.filter((each) => each.isHonest && each.isInstalled && !hasLostDisk(present, each));
}
