/** Converts log entries for the machine, and the machine's outcomes for the core. */
import { assert } from '../base/assert.ts';
import type { FinishedRequest } from '../consensus/core.ts';
import type { RecoveredState } from '../consensus/model/record.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { Entry } from '../consensus/model/entry.ts';
import type { ClientId, LogIndex } from '../consensus/model/ids.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import { limits } from '../base/limits.ts';
import { hasDuty } from '../base/role.ts';
import { isSnapshotCommand } from '../machine/host-query.ts';
import type { ReplicatedMachine, MachineEntry, RequestOutcome } from '../machine/machine.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import { rethrowAsHostFailure } from './failure.ts';
import type { LogStore } from './ports.ts';

/** The role of a client (C1); null if the configuration does not list the client. */
export type RoleLookup = (client: ClientId) => string | null;

export function createRoleLookup(configuration: Configuration): RoleLookup {
  const roles = new Map(configuration.clients.map(({ id, role }) => [id, role]));
  return (client) => roles.get(client) ?? null;
}

/**
 * A role without rights. If a committed request belongs to a client that is not listed, it has no effect on any node.
 */
const NO_ROLE = 'none';

/**
 * The requests of a committed entry. A quorum could decode the entry. If this node cannot, it runs a release with other
 * limits. It must stop, because its state would diverge if it skipped an entry that the other nodes executed.
 */
export function requestsOf({ header, content }: Entry): readonly ClientRequest[] {
  if (content.kind === 'malformed')
    throw new Error(`entry ${header.index} is committed, but cannot be read: ${content.reason}`);
  return content.kind === 'batch' ? content.requests : [];
}

/** `configuration`: that of the entry's epoch. @throws Error if the entry cannot be read */
export function toMachineEntry(
  entry: Entry,
  configuration: Configuration,
  roleOf: RoleLookup = createRoleLookup(configuration),
): MachineEntry {
  const { header, hash } = entry;
  return {
    forgotten: removedBy(entry, configuration),
    index: header.index,
    hash,
    timestamp: header.timestamp,
    limits: configuration.limits,
    sealed: configuration.sealed,
    requests: requestsOf(entry).map(({ statement, digest, commands }) => ({
      client: statement.client,
      session: statement.session,
      role: roleOf(statement.client) ?? NO_ROLE,
      first: statement.first,
      acknowledged: statement.acknowledged,
      digest,
      commands,
    })),
  };
}

/**
 * B1: whether a client with the right to make backups requested a snapshot in this entry. Repeated requests do not
 * count, or a faulty leader could trigger any number of snapshots.
 */
export function requestsSnapshot(
  { index, requests }: MachineEntry,
  outcomes: readonly RequestOutcome[],
): boolean {
  return requests.some(
    ({ role, commands }, i) =>
      hasDuty(role, 'backup') && outcomes[i]?.index === index && commands.some(isSnapshotCommand),
  );
}

/** C1: the clients that an entry removes. The genesis removes nobody. */
function removedBy(
  { header, content }: Entry,
  { epoch, clients }: Configuration,
): readonly ClientId[] {
  if (content.kind !== 'configuration' || header.term === 0) return [];
  assert(content.configuration.epoch === epoch + 1, 'a configuration follows that of its epoch');
  const roleIn = createRoleLookup(content.configuration);
  return clients.flatMap(({ id }) => (roleIn(id) === null ? [id] : []));
}

/** One for each request of the entry, in order. */
export function toExecutedRequests(
  entry: Entry,
  outcomes: readonly RequestOutcome[],
): readonly FinishedRequest[] {
  const requests = requestsOf(entry);
  assert(outcomes.length === requests.length, 'an outcome for each request');
  return requests.map(({ statement, digest }, i) => {
    const outcome = outcomes[i] as RequestOutcome;
    assert(outcome.digest === digest, 'outcomes are in the order of the requests');
    const { client, session, first, count } = statement;
    const index = outcome.index as LogIndex;
    return { client, session, first, count, requestDigest: digest, index, floor: outcome.floor };
  });
}

export interface RequestLoad {
  readonly requests: number;
  readonly bytes: number;
}

/** The requests that an entry executed for the first time. A faulty leader may repeat a request, also within an entry. */
export function countNewRequests(entry: Entry, outcomes: readonly RequestOutcome[]): RequestLoad {
  const seen = new Set<string>();
  let bytes = 0;
  for (const [at, request] of requestsOf(entry).entries()) {
    if (outcomes[at]?.index !== entry.header.index || seen.has(request.digest)) continue;
    seen.add(request.digest);
    bytes += request.bytes.length;
  }
  return { requests: seen.size, bytes };
}

/**
 * Applies committed entries again that the machine has lost, because its disk is not synced. This must happen before
 * the core is made (`RecoveredState.applied`).
 *
 * @throws HostFailure
 */
export async function replayCommitted(
  options: { readonly recovered: RecoveredState; readonly epochs: EpochHistory },
  deps: { readonly machine: ReplicatedMachine; readonly store: LogStore },
): Promise<void> {
  const { committed } = options.recovered;
  const { machine, store } = deps;
  while (machine.applied.index < committed.index) {
    const from = (machine.applied.index + 1) as LogIndex;
    const { fetchEntriesMax, fetchBytesMax } = limits;
    const entries = await store
      .readCommitted(from, committed, fetchEntriesMax, fetchBytesMax)
      .catch(rethrowAsHostFailure('store-failed'));
    assert(entries.length > 0, 'what is committed is stored');
    for (const entry of entries) {
      const configuration = options.epochs.configurationOf(entry.header.epoch);
      await machine
        .apply(toMachineEntry(entry, configuration))
        .catch(rethrowAsHostFailure('machine-failed'));
    }
  }
}
