/** Describes the differences between two configurations, for the command line and the dashboard. */
import { equalBytes, shortHex, toHex } from '../base/bytes.ts';
import { formatAge, formatExactSize, formatList } from '../base/text.ts';
import { joiningMembers, nextVotingKey } from '../consensus/model/change.ts';
import {
  changedParameters,
  machineVersionOf,
  memberOf,
  findPromotedStandby,
  type Configuration,
} from '../consensus/model/configuration.ts';
import { faultsTolerated } from '../consensus/model/quorum.ts';

export function describeVoters({ voters }: Configuration): string {
  const verb = voters.length === 1 ? 'votes' : 'vote';
  return `${formatList(voters)} ${verb}; f is ${faultsTolerated(voters.length)}`;
}

/** Summarizes the changes from `before` to `after`. For a complete list, use `diffConfigurations`. */
export function describeConfigChanges(
  before: Configuration,
  after: Configuration,
): readonly string[] {
  const changes = listConfigChanges(before, after);
  if (changes.length > 0) return changes;
  return [after.first === null ? 'nothing changes' : `${after.first} leads`];
}

/** Like `describeConfigChanges`, but empty if at most the leader changes. */
export function listConfigChanges(before: Configuration, after: Configuration): readonly string[] {
  const changes = [
    ...voterDifferences(before, after),
    ...standbyDifferences(before, after),
    ...clientDifferences(before, after),
    ...limitDifferences(before, after),
    ...sealingDifferences(before, after),
  ];
  for (const { id, address, publicKey } of after.members) {
    const known = memberOf(before, id);
    if (known === null) continue;
    if (!after.voters.includes(id) && !equalBytes(known.publicKey, publicKey))
      changes.push(`${id} has the key ${shortHex(publicKey)}`);
    if (known.address !== address) changes.push(`${id} is at ${address}`);
  }
  if (before.encrypted !== after.encrypted)
    changes.push(after.encrypted ? 'all links are encrypted' : 'links need not be encrypted');
  if (before.machineVersion !== after.machineVersion)
    changes.push(`the state machine runs version ${machineVersionOf(after)}`);
  for (const name of changedParameters(before, after))
    changes.push(`${name} is ${after.parameters[name]}`);
  if (before.administrators !== after.administrators)
    changes.push(
      after.administrators === 1
        ? 'one administrator is enough for a change'
        : `${after.administrators} administrators must sign a change`,
    );
  return changes;
}

function voterDifferences(before: Configuration, after: Configuration): readonly string[] {
  const { target, voters, members } = after;
  if (String(before.voters) !== String(voters))
    return [...describeReplacement(before, after), describeVoters(after)];
  if (target === null) {
    if (before.target === null) return [];
    const renewed = members.filter(
      ({ id, publicKey }) =>
        shortHex(memberOf(before, id)?.publicKey ?? publicKey) !== shortHex(publicKey),
    );
    return renewed.length === 0
      ? [`the voters stay: ${formatList(voters)}`]
      : renewed.map(({ id, publicKey }) => `${id} has the key ${shortHex(publicKey)}`);
  }
  if (targetVoterKeys(before) === targetVoterKeys(after)) return [];
  const leaving = voters.filter((id) => !target.includes(id));
  const changes = [
    ...joiningMembers(after).map((id) => {
      const key = memberOf(after, id)?.nextKey ?? null;
      return key === null ? `${id} is to vote` : `${id} will have the key ${shortHex(key)}`;
    }),
    ...leaving.map((id) => `${id} is to leave`),
  ];
  const isPlain = before.target === null && changes.length > 0;
  return isPlain ? changes : [...changes, `the next voters are ${formatList(target)}`];
}

function targetVoterKeys({ target, members }: Configuration): string {
  const aimed = members.filter(({ id }) => target?.includes(id));
  return aimed.map((member) => `${member.id} ${toHex(nextVotingKey(member))}`).join();
}

/** G9, G10: describes which standby has replaced a voter. Other epochs may lie between the two configurations. */
function describeReplacement(before: Configuration, after: Configuration): readonly string[] {
  const [id, ...others] = before.voters.filter((each) => !after.voters.includes(each));
  if (id === undefined || others.length > 0 || memberOf(after, id) === null) return [];
  const by = findPromotedStandby([before, after], id);
  return by === null ? [] : [`${by} has replaced ${id} as a voter`];
}

function standbyDifferences(before: Configuration, after: Configuration): readonly string[] {
  const changes = after.standbys
    .filter((id) => !before.standbys.includes(id) && !before.voters.includes(id))
    .map((id) => `${id} stands by`);
  for (const id of after.suspended)
    if (!before.suspended.includes(id) && !before.voters.includes(id))
      changes.push(`${id} is suspended`);
  for (const id of [...before.standbys, ...before.suspended])
    if (memberOf(after, id) === null) changes.push(`${id} leaves`);
  const { deadAfterMs, replacesConvicted } = after;
  if (replacesConvicted !== before.replacesConvicted)
    changes.push(
      replacesConvicted
        ? 'a standby takes the place of a voter that is convicted'
        : 'a convicted voter keeps its vote',
    );
  if (deadAfterMs !== before.deadAfterMs)
    changes.push(
      deadAfterMs === null
        ? 'no standby takes the place of a voter'
        : `a standby takes the place of a voter that is silent for ${formatAge(deadAfterMs)}`,
    );
  return changes;
}

function clientDifferences(before: Configuration, after: Configuration): readonly string[] {
  const gone = before.clients.filter(({ name }) =>
    after.clients.every((each) => each.name !== name),
  );
  const changed = after.clients.flatMap(({ id, name, role, publicKey }) => {
    const known = before.clients.find((each) => each.name === name);
    if (known?.id === id && known.role === role) return [];
    const owner = before.clients.find((each) => equalBytes(each.publicKey, publicKey));
    if (owner !== undefined && owner.name !== name)
      return [`client ${name} has the key of ${owner.name}, and is ${role}`];
    const isRenewed = known !== undefined && owner === undefined;
    return [`client ${name} ${isRenewed ? 'has another key, and ' : ''}is ${role}`];
  });
  return [...gone.map(({ name }) => `client ${name} is removed`), ...changed];
}

function keysWith(prefix: string): string {
  return prefix === '' ? 'all keys' : `keys with ${prefix}`;
}

function limitDifferences(before: Configuration, after: Configuration): readonly string[] {
  const bytesIn = ({ limits }: Configuration, keyPrefix: string): number | undefined =>
    limits.find(({ prefix }) => prefix === keyPrefix)?.bytes;
  return [
    ...after.limits
      .filter(({ prefix, bytes }) => bytesIn(before, prefix) !== bytes)
      .map(({ prefix, bytes }) => `${keysWith(prefix)} may take ${formatExactSize(bytes)}`),
    ...before.limits
      .filter(({ prefix }) => bytesIn(after, prefix) === undefined)
      .map(({ prefix }) => `${keysWith(prefix)} have no space limit`),
  ];
}

function sealingDifferences(before: Configuration, after: Configuration): readonly string[] {
  return [
    ...after.sealed
      .filter((prefix) => !before.sealed.includes(prefix))
      .map((prefix) => `${keysWith(prefix)} accept only sealed values`),
    ...before.sealed
      .filter((prefix) => !after.sealed.includes(prefix))
      .map((prefix) => `${keysWith(prefix)} accept plain values`),
  ];
}
