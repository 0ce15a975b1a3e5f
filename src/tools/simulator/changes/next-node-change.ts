/**
 * The changes of nodes that an administrator may make (G3, G7, G9, G10), within the fault model: at most f of the voters and
 * standbys are traitors, or have lost their disks.
 */
import type { Random } from '../../../base/random.ts';
import type { Configuration, Member } from '../../../consensus/model/configuration.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import { faultsTolerated } from '../../../consensus/model/quorum.ts';
import type { SimKeys } from '../node/keys.ts';

export interface Candidate {
  readonly id: NodeId;
  readonly isHonest: boolean;
  /**
   * Whether a configuration has listed the node's data directory. The node is then a member, or has not yet learned of
   * its removal.
   */
  readonly isInstalled: boolean;
  readonly keys: SimKeys;
}

export interface NodeMeans {
  readonly random: Random;
  /** G10: whether standbys shall also replace convicted voters. */
  readonly replacesConvicted: boolean;
  readonly candidates: readonly Candidate[];
}

export type NodeChange = (
  present: Configuration,
  means: NodeMeans,
) => Partial<Configuration> | null;

type Lists = Pick<Configuration, 'voters' | 'target' | 'standbys' | 'suspended'>;

/** The changed fields of some members' records. */
type Fresh = ReadonlyMap<NodeId, Partial<Member>>;
const NOTHING: Fresh = new Map();

/** Applies a change of the node lists, and rebuilds the member records to match. */
function listing(
  present: Configuration,
  change: Partial<Lists>,
  fresh: Fresh = NOTHING,
): Partial<Configuration> {
  const { voters, target, standbys, suspended }: Lists = { ...present, ...change };
  const ids = [...new Set([...voters, ...(target ?? []), ...standbys, ...suspended])].sort();
  const members = ids.map((id): Member => {
    const known = present.members.find((member) => member.id === id);
    const isAimed = target?.includes(id) === true;
    const kept = known && { ...known, nextKey: isAimed ? known.nextKey : null };
    return { ...(kept as Member), ...fresh.get(id) };
  });
  return { ...change, members };
}

function candidateOf({ candidates }: NodeMeans, id: NodeId): Candidate {
  return candidates.find((candidate) => candidate.id === id) as Candidate;
}

/**
 * Whether a voter or standby has lost its disk, and thus its listed key. It may already run with a new key, and wait
 * until that is listed.
 */
export function isLost({ members }: Configuration, { id, keys }: Candidate): boolean {
  const member = members.find((each) => each.id === id);
  return member !== undefined && keys.pairOf(member.publicKey) === null;
}

/** G9: whether the fault model holds for these nodes. Standbys count, too. */
function isBearable(
  present: Configuration,
  { voters, standbys }: Pick<Configuration, 'voters' | 'standbys'>,
  { candidates }: NodeMeans,
): boolean {
  const listed = candidates.filter(({ id }) => voters.includes(id) || standbys.includes(id));
  const faulty = listed.filter((each) => !each.isHonest || isLost(present, each));
  return voters.length > 0 && faulty.length <= faultsTolerated(voters.length);
}

/** The record of a new node. A removed traitor continues to run, and returns with its next key. */
function arriving(
  { id, keys, isInstalled }: Candidate,
  { epoch }: Configuration,
  { candidates }: NodeMeans,
): Member {
  const { publicKey } = isInstalled ? keys.next : keys.present;
  const number = candidates.findIndex((candidate) => candidate.id === id);
  const address = `10.1.${number}.${epoch % 250}:7100`;
  return { id, publicKey, address, nextKey: null };
}

function free(present: Configuration, { candidates }: NodeMeans): readonly Candidate[] {
  return candidates.filter(
    ({ id, isHonest, isInstalled }) =>
      present.members.every((member) => member.id !== id) && (!isHonest || !isInstalled),
  );
}

function some<T>(items: readonly T[], count: number, { random }: NodeMeans): readonly T[] {
  const left = [...items];
  const taken: T[] = [];
  while (taken.length < count && left.length > 0)
    taken.push(...left.splice(random.below(left.length), 1));
  return taken;
}

/** Replaces `leaving` random voters by `joining` random new nodes. */
export function aim(leaving: number, joining: number): NodeChange {
  return (present, means) => {
    const gone = some(present.voters, leaving, means);
    const fresh = some(free(present, means), joining, means);
    return replaceVoters(
      gone,
      fresh.map(({ id }) => id),
    )(present, means);
  };
}

/** Replaces the given voters by the given new nodes. */
export function replaceVoters(gone: readonly NodeId[], coming: readonly NodeId[]): NodeChange {
  return (present, means) => {
    const fresh = coming.map((id) => candidateOf(means, id));
    if (gone.length + fresh.length === 0) return null;
    const stay = present.voters.filter((id) => !gone.includes(id));
    const target = [...stay, ...fresh.map(({ id }) => id)].sort();
    const standbys = present.standbys.filter((id) => !target.includes(id));
    if (!isBearable(present, { voters: target, standbys }, means)) return null;
    const records = fresh.map((each) => [each.id, arriving(each, present, means)] as const);
    return listing(present, { target }, new Map(records));
  };
}

/** Removes a node, whether it votes or not. */
export function remove(id: NodeId): NodeChange {
  const without = (ids: readonly NodeId[]): readonly NodeId[] => ids.filter((each) => each !== id);
  return (present, means) => {
    const { voters, standbys, suspended } = present;
    return voters.includes(id)
      ? replaceVoters([id], [])(present, means)
      : listing(present, { standbys: without(standbys), suspended: without(suspended) });
  };
}

const moveAll: NodeChange = (present, means) => aim(present.voters.length, 4)(present, means);

/** G4: some voters get their next keys. */
export const rotateKeys: NodeChange = (present, means) => {
  const { voters } = present;
  const rotated = some(voters, means.random.between(1, voters.length), means).filter(
    (id) => !isLost(present, candidateOf(means, id)),
  );
  return rotated.length === 0 ? null : rotateKeysOf(rotated)(present, means);
};

export function rotateKeysOf(rotated: readonly NodeId[]): NodeChange {
  return (present, means) => {
    const fresh = rotated.map((id) => {
      const { keys } = candidateOf(means, id);
      return [id, { nextKey: keys.next.publicKey }] as const;
    });
    return listing(present, { target: present.voters }, new Map(fresh));
  };
}

export const addStandby: NodeChange = (present, means) => {
  const [fresh] = some(free(present, means), 1, means);
  return fresh === undefined ? null : standBy(fresh.id)(present, means);
};

/** Adds a node that is not a member yet as a standby. */
export function standBy(id: NodeId): NodeChange {
  return (present, means) => {
    const standbys = [...present.standbys, id].sort();
    if (!isBearable(present, { ...present, standbys }, means)) return null;
    const deadAfterMs = means.random.pick([1_000, 2_000, 4_000]);
    const records = new Map([[id, arriving(candidateOf(means, id), present, means)]]);
    const { replacesConvicted } = means;
    return { ...listing(present, { standbys }, records), deadAfterMs, replacesConvicted };
  };
}

/** G10: removes a suspended node, or makes it a standby with a new key. */
const release: NodeChange = (present, means) => {
  const id = means.random.pick(present.suspended);
  const suspended = present.suspended.filter((each) => each !== id);
  const standbys = [...present.standbys, id].sort();
  const isRenewed =
    means.random.chance(1, 2) && isBearable(present, { ...present, standbys }, means);
  if (!isRenewed) return listing(present, { suspended });
  const { publicKey } = candidateOf(means, id).keys.next;
  return listing(present, { suspended, standbys }, new Map([[id, { publicKey }]]));
};

const dropStandbys: NodeChange = (present) =>
  present.standbys.length === 0 ? null : listing(present, { standbys: [] });

export const cancel: NodeChange = (present) =>
  present.target === null ? null : listing(present, { target: null });

/** D1, G4: lists the new keys of nodes that have lost their disks. */
export const bringBack: NodeChange = (present, means) => {
  // A node whose addition was cancelled must first learn of that (G8).
  const lost = means.candidates.filter((each) => !each.isInstalled && isLost(present, each));
  if (lost.length === 0) return null;
  const isVoting = lost.some(({ id }) => present.voters.includes(id));
  if (isVoting && present.target !== null) return null;
  const fresh = lost.map(({ id, keys: { present: key } }) => {
    const votes = present.voters.includes(id);
    return [id, votes ? { nextKey: key.publicKey } : { publicKey: key.publicKey }] as const;
  });
  return listing(present, isVoting ? { target: present.voters } : {}, new Map(fresh));
};

const WHILE_NOT_JOINT: readonly NodeChange[] = [
  aim(0, 1),
  aim(0, 3),
  aim(1, 0),
  aim(1, 1),
  aim(2, 2),
  aim(2, 0),
  moveAll,
  rotateKeys,
  rotateKeys,
  addStandby,
  addStandby,
  dropStandbys,
  bringBack,
  bringBack,
];

/** Draws a membership change that is possible now; null if the drawn one does not apply. */
export const changeNodes: NodeChange = (present, means) => {
  // A change of voters takes time, and is sometimes cancelled.
  if (present.target !== null) return means.random.chance(1, 6) ? cancel(present, means) : null;
  const { random, replacesConvicted } = means;
  if (present.suspended.length > 0 && random.chance(1, 4)) return release(present, means);
  if (replacesConvicted && present.standbys.length === 0 && random.chance(1, 2))
    return addStandby(present, means);
  return means.random.pick(WHILE_NOT_JOINT)(present, means);
};

/** The honest members that may lose their disks without exceeding the f tolerated faults. */
export function expendable(present: Configuration, means: NodeMeans): readonly Candidate[] {
  const { voters, standbys, target } = present;
  const faulty = means.candidates.filter(
    (each) => voters.includes(each.id) && (!each.isHonest || isLost(present, each)),
  );
  const isSpare = faulty.length < faultsTolerated(voters.length);
  if (target !== null || !isSpare) return [];
  const asked = means.candidates.filter(({ id }) => voters.includes(id) || standbys.includes(id));
  return asked.filter((each) => each.isHonest && each.isInstalled && !isLost(present, each));
}
