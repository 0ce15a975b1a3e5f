/** The description of an attack. `attacks/` contains the attacks, one file for each group. */
import type { Role } from '../../src/base/role.ts';
import type { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { quorumSize } from '../../src/consensus/model/quorum.ts';
import type { TangaroaAttackDescriptor } from '../adversary/traitor.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import { faultModelOf, type ProtocolName } from '../../src/wire/protocol.ts';
import type { RaftAttackDescriptor } from '../adversary/raft/traitor.ts';
import type { AttackedNode } from './lab/attacked-node.ts';
import type { AttackReporter } from './reporter.ts';
import type { CompiledScript } from '../sim/attack-script-file.ts';

export const ATTACK_GROUPS = [
  'control',
  'leaky-follower',
  'disruptive-follower',
  'bad-boss',
  'impersonation',
  'corruption',
  'exhaustion',
] as const;
/** A group of the catalogue, or `script` for a user's own attack. */
export type AttackGroup = (typeof ATTACK_GROUPS)[number] | 'script';

/** `encrypted` is a cluster from `init --encrypted`. */
export type LinkKind = 'plain' | 'encrypted';

export interface AttackDescription {
  /** The attack's name on the command line and in reports. */
  readonly name: string;
  /** The attacker's actions and aim, in one sentence. */
  readonly tries: string;
  /** How the cluster defends itself, in one sentence that names limits or rules of docs/specification/rules.md. */
  readonly holds: string;
}

/** A behaviour of a faulty node: the name of a simulator attack, or a factory for an unnamed variant. */
export type FaultyBehaviour<K extends TangaroaAttackDescriptor | RaftAttackDescriptor> =
  string | K['make'];

/**
 * An attack by members that the attacker controls. They run the real host and core, wrapped in faulty behaviours that
 * the lab switches on.
 */
export interface MemberAttack extends AttackDescription {
  readonly by: 'leader' | 'follower';
  /** The behaviours against Tangaroa. The round only counts if the first of them took effect. */
  readonly tangaroa: readonly FaultyBehaviour<TangaroaAttackDescriptor>[];
  /** The behaviours against plain Raft; absent if the attack does not apply to it. */
  readonly raft?: readonly FaultyBehaviour<RaftAttackDescriptor>[];
  /** The script that the attack was made from. */
  readonly script?: CompiledScript;
  /** Whether this attack always leaves evidence against the attacker (V1). Without the flag, it may or may not. */
  readonly convicts?: true;
  /** Whether to repeat the attack against an etcd client behind a gateway. */
  readonly deceivesPrograms?: true;
  /** What the lab does to an honest follower during the attack. */
  readonly meanwhile?: (follower: AttackedNode) => Promise<void>;
}

/** An attacker with network access and perhaps a key, in a separate process. */
export interface OutsiderAttack extends AttackDescription {
  readonly by: 'outsider';
  /** Default: both protocols. */
  readonly protocols?: readonly ProtocolName[];
  /**
   * The only kind of links on which the attack reaches its defence. `--encrypted` leaves out an attack that needs plain
   * links. One that needs encrypted links gets them in every run.
   */
  readonly needsLinks?: LinkKind;
  /** The attacker has the keys of some members, which do not run (`OutsiderContext.memberKeys`). */
  readonly hasMembers?: true;
  /** Those members have the lowest ids, so they dial all others (L1). By default they have the highest. */
  readonly dials?: true;
  /**
   * The attacker already connects during the baseline measurement, so that its open links affect both phases equally.
   * The lab calls `act` at once, and `act` attacks when `outside.begun` resolves.
   */
  readonly lurks?: true;
  /** The role of the client whose key was stolen; `writer` by default. */
  readonly role?: Role;
  /** Whether the attack continues in an etcd cluster, with the clients of the attacker's nodes. */
  readonly usesEtcdClients?: true;
  /** Further flags for `init`, such as limits. */
  readonly flags?: readonly string[];
  /** Attacks until `outside.stop` aborts, and closes everything that it opened before it resolves. */
  readonly act: (outside: OutsiderContext) => Promise<void>;
}

/** An attacker with access to the disk or the process of one member, which does not lead. */
export interface DiskAttack extends AttackDescription {
  readonly by: 'disk';
  /** Default: both protocols. */
  readonly protocols?: readonly ProtocolName[];
  /** Whether the member must behave like any other afterwards, or counts as one of the f faulty ones. */
  readonly afterwards: 'honest' | 'traitor';
  /** The member's records may be damaged until its next snapshot (K7), so the lab does not compare them. */
  readonly damagesState?: true;
  readonly act: (node: AttackedNode) => Promise<void>;
}

/** An attack as it is defined, before the catalogue adds its group. */
export type AttackDefinition = MemberAttack | OutsiderAttack | DiskAttack;

export interface GroupMembership {
  readonly group: AttackGroup;
}
export type LabAttack = AttackDefinition & GroupMembership;

export interface OutsiderContext extends AttackReporter {
  readonly genesis: Genesis;
  readonly protocol: ProtocolName;
  /** `host:port` of every node. */
  readonly addresses: ReadonlyMap<NodeId, string>;
  /** The stolen secret key of the client `mallory`. Its writes count as forged, except below `STOLEN_PREFIX`. */
  readonly clientKey: Uint8Array;
  /** The stolen secret key of a reader, which no honest client uses. */
  readonly readerKey: Uint8Array;
  /** The secret keys of members that do not run, as if the attacker had stolen them. */
  readonly memberKeys: ReadonlyMap<NodeId, Uint8Array>;
  readonly random: Random;
  /** Resolves when the attack begins. */
  readonly begun: Promise<void>;
  /** Aborted when the attack is over. */
  readonly stop: AbortSignal;
}

export interface AttackerReport {
  /** Each action, and how often it happened. */
  readonly did: Readonly<Record<string, number>>;
  readonly broke: readonly string[];
  readonly late: readonly string[];
  /** Why the round ended too early. Absent if it did not. */
  readonly unfinished?: readonly string[];
  /** Why the attack never reached its defence. Absent if it did. */
  readonly missed?: readonly string[];
  /** Observations for a reader. Repeated lines are counted. */
  readonly said: readonly string[];
}

export function attackScriptOf(attack: LabAttack): CompiledScript | undefined {
  return 'script' in attack ? attack.script : undefined;
}

export function applicableProtocols(attack: LabAttack): readonly ProtocolName[] {
  if (attack.by === 'disk' || attack.by === 'outsider')
    return attack.protocols ?? ['tangaroa', 'raft'];
  return attack.raft === undefined ? ['tangaroa'] : ['tangaroa', 'raft'];
}

export function neededLinksOf(attack: LabAttack): LinkKind | undefined {
  return attack.by === 'outsider' ? attack.needsLinks : undefined;
}

/** The links of the attack's cluster, in a run that asks for `asked`. */
export function linksOf(attack: LabAttack, asked: LinkKind): LinkKind {
  return neededLinksOf(attack) ?? asked;
}

export function needsPlainLinks(attack: LabAttack): boolean {
  return neededLinksOf(attack) === 'plain';
}

export interface AttackerScope {
  readonly protocol: ProtocolName;
  readonly nodes: number;
  readonly rogues: number;
}

export function controlledMemberCount(
  attack: LabAttack,
  { protocol, nodes, rogues }: AttackerScope,
): number {
  switch (attack.by) {
    case 'leader':
    case 'follower':
      return rogues;
    case 'outsider':
      // These members do not run, so their number is limited to keep a quorum alive.
      return attack.hasMembers === true
        ? Math.min(rogues, nodes - quorumSize(nodes, faultModelOf(protocol)))
        : 0;
    case 'disk':
      return attack.afterwards === 'honest' ? 0 : 1;
  }
}
