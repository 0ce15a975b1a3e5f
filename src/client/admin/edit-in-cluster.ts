/** G3: applies an edit with the defaults and the checks that depend on the cluster's past. */
import { isClientOlderThanNode, type Configuration } from '../../consensus/model/configuration.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { GenesisDocument } from '../../wire/genesis.ts';
import { hasVotedMaintenance } from '../../wire/service.ts';
import { clientError } from '../error-messages.ts';
import { editConfiguration, leavingNodeOf, type Edit, type EditOptions } from './edit.ts';
import { findErasedKeyOwner } from './erased-keys.ts';

export interface EditedCluster {
  readonly document: Pick<GenesisDocument, 'service' | 'edition'>;
  /** All known configurations, the newest last. */
  readonly history: readonly Configuration[];
  /** The presumed leader. */
  readonly leader: NodeId | null;
  /** G10: whether the genesis asks that standbys replace convicted voters. */
  readonly wantsExchanges: boolean;
  readonly hasCertificates: boolean | undefined;
}

/** @throws TangaroaError `invalid-argument` */
export function editInCluster(
  present: Configuration,
  asked: Edit,
  options: EditOptions,
  { document, history, leader, wantsExchanges, hasCertificates }: EditedCluster,
): Configuration {
  // A leader that answers late makes the client forget it (C4). Repeated transfers must still get past that node.
  const assumed = asked.type === 'lead' ? present.first : null;
  // G10: adding the first standby of a new cluster turns on the replacement of convicted voters. Adding a later
  // standby keeps the current setting.
  const isFirst = history.every(({ standbys }) => standbys.length === 0);
  const replacesConvicted = present.replacesConvicted || (isFirst && wantsExchanges);
  const edit =
    asked.type === 'add-standby'
      ? { ...asked, replacesConvicted: asked.replacesConvicted ?? replacesConvicted }
      : asked;
  const leaving = leavingNodeOf(edit);
  const defaults = {
    unencrypted: options.unencrypted === true || hasCertificates === true,
    hasVotedMaintenance: hasVotedMaintenance(document),
    removesClient:
      leaving !== null && document.service === 'etcd' && !isClientOlderThanNode(history, leaving),
  };
  const edited = editConfiguration(present, edit, { ...options, ...defaults }, leader ?? assumed);
  if (!edited.ok) throw clientError('invalid-argument', edited.reason);
  // For a key rotation, a running node has just reported the new key, so it cannot have been erased.
  const isOwn = edit.type === 'rotate-key';
  const reason = findErasedKeyOwner(edited.configuration, history, !isOwn);
  if (reason !== null) throw clientError('invalid-argument', reason);
  return edited.configuration;
}
