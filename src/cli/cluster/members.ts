/** Derives from the configurations each node's role, the epoch in which it joined, and whether it can be removed. */
import { assert } from '../../base/assert.ts';
import { toHex } from '../../base/bytes.ts';
import type { Hint } from '../../base/hint.ts';
import { editConfiguration } from '../../client/admin/edit.ts';
import {
  memberOf,
  memberStatusOf,
  type Configuration,
  type MemberStatus,
} from '../../consensus/model/configuration.ts';
import type { EpochProof } from '../../consensus/model/certificate.ts';
import { configurationOfEntry } from '../../consensus/model/entry.ts';
import type { Epoch, NodeId } from '../../consensus/model/ids.ts';
import type { Genesis } from '../../wire/genesis.ts';
import type { ProtocolName } from '../../wire/protocol.ts';
import type { CliSession } from './session.ts';

export interface MemberDetails {
  readonly standing: MemberStatus;
  /** The epoch since which the node has been listed without interruption. */
  readonly joined: Epoch;
  /** 32 bytes, hexadecimal. */
  readonly publicKey: string;
  /** The key with which the node will vote next; null if it keeps its key. */
  readonly nextKey: string | null;
  readonly removable: boolean;
  /** Why the node cannot be removed, and what to do about it; null if it can. */
  readonly whyNotRemovable: Hint | null;
}

/** Every configuration, the newest last. */
export type ConfigurationList = readonly Configuration[];

export function listConfigurations(
  genesis: Genesis,
  epochs: readonly EpochProof[],
): ConfigurationList {
  return [genesis.configuration, ...epochs.map(({ entry }) => configurationOfEntry(entry))];
}

export function knownConfigurations({ client, cluster }: CliSession): ConfigurationList {
  return listConfigurations(cluster.genesis, client.epochs);
}

/** Derives the details of the node `id`, which must be a member of the newest configuration. */
export function memberDetailsOf(
  protocol: ProtocolName,
  history: ConfigurationList,
  id: NodeId,
): MemberDetails {
  const present = history.at(-1);
  const member = present === undefined ? null : memberOf(present, id);
  assert(present !== undefined && member !== null, `${id} is a member`);
  const without = history.findLast((configuration) => memberOf(configuration, id) === null);
  const removed =
    protocol === 'raft'
      ? ({ ok: false, reason: 'plain Raft cannot change its members' } as const)
      : editConfiguration(present, { type: 'remove-member', id });
  return {
    standing: memberStatusOf(present, id),
    joined: (without === undefined ? 0 : without.epoch + 1) as Epoch,
    publicKey: toHex(member.publicKey),
    nextKey: member.nextKey === null ? null : toHex(member.nextKey),
    removable: removed.ok,
    whyNotRemovable: removed.ok ? null : removed.reason,
  };
}
