/** Names the unsafe settings that a cluster keeps from an earlier release or from a flag, because an upgrade changes none. */
import type { Hint } from '../../base/hint.ts';
import { mayWriteAllKeys } from '../../base/role.ts';
import { formatList } from '../../base/text.ts';
import { ownClientsOf, type Configuration } from '../../consensus/model/configuration.ts';
import { DEFAULT_CLIENT_NAME } from '../../storage/key-files.ts';
import { hasRemoteNode } from '../../wire/address.ts';
import type { GenesisDocument } from '../../wire/genesis.ts';
import { hasVotedMaintenance } from '../../wire/service.ts';
import { describePrefix, readSealingStatus, sealingChangeCommand } from '../output/sealing.ts';
import { okFinding, warningFinding, type DoctorFinding } from './finding.ts';

export interface ExaminedSettings {
  readonly directory: string;
  readonly document: Pick<GenesisDocument, 'protocol' | 'service' | 'edition'>;
  /** The newest one that the node or its peers know. */
  readonly configuration: Configuration;
  /** Whether the node has certificates, and accepts no plain link. */
  readonly demandsTls: boolean;
}

export function checkUnsafeSettings(settings: ExaminedSettings): readonly DoctorFinding[] {
  const links = checkLinks(settings);
  // Plain Raft trusts every node, and has no changes.
  if (settings.document.protocol === 'raft') return links;
  return [
    ...links,
    ...checkNodeRoles(settings),
    ...checkClientRoles(settings),
    ...checkSealed(settings),
  ];
}

/** L1. */
function checkLinks({
  document,
  configuration,
  demandsTls,
}: ExaminedSettings): readonly DoctorFinding[] {
  if (configuration.encrypted || demandsTls || !hasRemoteNode(configuration.members)) return [];
  const advice: Hint = (run) =>
    document.protocol === 'raft'
      ? `plain Raft cannot change that: move the data to a new cluster from ${run.program} init`
      : `unless browsers or HTTP proxies need that (docs/tls.md), run: ${run.asAdmin('change set')} --encrypted yes`;
  return [
    warningFinding('links', 'they are plain, so the network can read keys and values', advice),
  ];
}

/** W1: one finding for each node that may write all keys, and one for a format that needs such rights. */
function checkNodeRoles({ document, configuration }: ExaminedSettings): readonly DoctorFinding[] {
  if (document.service !== 'etcd' || !hasRemoteNode(configuration.members)) return [];
  const writers = ownClientsOf(configuration)
    .filter(({ role }) => mayWriteAllKeys(role))
    .map(({ name, role }) =>
      warningFinding(
        'node roles',
        `the client ${name} has the role ${role}, so that machine alone can delete all keys`,
        (run) =>
          `unless its programs need all keys, run: ${run.asAdmin('client role')} ${name} reader, or reader,writer:PREFIX if they write. With writer:PREFIX alone, their reads of other keys end, too`,
      ),
    );
  if (hasVotedMaintenance(document)) return writers;
  const format = warningFinding(
    'etcd format',
    `in format version ${document.edition ?? 1}, single nodes end leases and compact the history, so two must keep the role compactor, and the right to write each prefix that has leases`,
    (run) =>
      `to let the voters do that together, upgrade all nodes and gateways, and run ${run.program} backup and ${run.program} restore (docs/backups.md)`,
  );
  return [...writers, format];
}

/** P1: `writer` used to be the default. It may also be intended, so this is no warning. */
function checkClientRoles({ document, configuration }: ExaminedSettings): readonly DoctorFinding[] {
  const ofNodes = document.service === 'etcd' ? ownClientsOf(configuration) : [];
  const names = configuration.clients
    .filter((client) => client.role === 'writer' && !ofNodes.includes(client))
    .flatMap(({ name }) => (name === DEFAULT_CLIENT_NAME ? [] : name));
  if (names.length === 0) return [];
  const text: Hint = (run) =>
    `${formatList(names)} may delete all keys; if that is not intended, run: ${run.asAdmin('client role')} ${names[0]} writer:PREFIX. Its reads of other keys then end, too, unless you give it reader,writer:PREFIX`;
  return [okFinding('client roles', text)];
}

/** Q4. */
function checkSealed({ directory, configuration }: ExaminedSettings): readonly DoctorFinding[] {
  return readSealingStatus({ directory }, configuration)
    .prefixes.filter(({ isRequired }) => !isRequired)
    .map(({ prefix }) =>
      warningFinding(
        'sealed prefix',
        `machines without the sealing key can still store plain values ${describePrefix(prefix)}`,
        (run) => `run: ${sealingChangeCommand(run, prefix)}, and then seal values`,
      ),
    );
}
