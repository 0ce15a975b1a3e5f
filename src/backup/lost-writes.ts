/** B4: finds the reasons why a restore from logs may lack an acknowledged write. */
import { join } from 'node:path';
import { equalBytes } from '../base/bytes.ts';
import { errorText, formatAge, formatList } from '../base/text.ts';
import { memberOf, type Configuration } from '../consensus/model/configuration.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import { readLogValue } from '../storage/log-database.ts';
import { decodeWriteCount, WRITE_COUNT_RECORD } from '../storage/log-records.ts';
import { readWriteCounter, WRITE_COUNTER_FILE } from '../storage/write-counter.ts';
import type { WireContext } from '../wire/context.ts';
import type { StoppedNodeLog, StoppedNodeLogCopy } from './offline-log.ts';
import type { VerifiedLogPrefix } from './recovery-chain.ts';

/**
 * D1: damage near the end of a journal looks like a torn write. Only the write counter shows the loss. Returns null if
 * the log has all writes that were counted.
 */
export async function checkWriteCounter(
  { path, database }: StoppedNodeLogCopy,
  context: WireContext,
): Promise<string | null> {
  const record = await readLogValue(database, WRITE_COUNT_RECORD.key);
  const count = record && decodeWriteCount(record, context);
  const kept = count?.ok === true ? count.value : 0;
  let counted: number;
  try {
    counted = readWriteCounter(join(path, WRITE_COUNTER_FILE));
  } catch (error) {
    return `its log may be incomplete, because its write counter cannot be read: ${errorText(error)}`;
  }
  if (counted === 0)
    return `its log may be incomplete, because the file '${WRITE_COUNTER_FILE}', which counts its writes, is missing, damaged or at zero. If this is a copy, copy that file, too`;
  return kept >= counted
    ? null
    : 'its log has lost its newest writes, which may have been acknowledged: pass the directories of all remaining nodes';
}

/** Names the entries that a log holds above its chain. */
export function describeOmittedEntries({
  log,
  ahead,
  invalid,
  stale,
}: VerifiedLogPrefix): readonly string[] {
  const first = stale ?? ahead ?? invalid;
  if (first === undefined) return [];
  const { index, timestamp } = first.header;
  const reason =
    stale !== undefined
      ? 'their epoch had already ended, so the cluster has never committed them'
      : ahead === undefined
        ? 'no voter would accept that entry'
        : `no quorum has accepted them, and they are ${formatAge(timestamp - Date.now())} ahead of this clock`;
  return [`${log.node}: entries from ${index} on are left out: ${reason}`];
}

/**
 * A quorum holds each acknowledged write. So a write can be lost only if the voters without a complete log among the
 * `logs` are a quorum of one of the `possible` configurations. Returns null if they are not.
 */
export function describePossibleLoss(
  possible: readonly Configuration[],
  logs: readonly Pick<StoppedNodeLog, 'node' | 'owner' | 'isComplete'>[],
): string | null {
  for (const configuration of possible) {
    const { voters } = configuration;
    // The log of a replaced node has the name of its replacement, but none of its promises.
    const given = logs.filter(({ node, owner }) => {
      const listed = memberOf(configuration, node)?.publicKey;
      return listed !== undefined && equalBytes(listed, owner.publicKey);
    });
    const lacking = voters.filter(
      (id) => !given.some(({ node, isComplete }) => node === id && isComplete),
    );
    if (!isQuorum(voters, new Set(lacking))) continue;
    const doubtful = lacking.filter((id) => given.some(({ node }) => node === id));
    const missing = lacking.filter((id) => !doubtful.includes(id));
    const causes = [
      ...doubtful.map((id) => `the log of ${id} may be incomplete`),
      ...(missing.length === 0 ? [] : [`no current log of ${formatList(missing)} is given`]),
    ];
    return `the new cluster may lack acknowledged writes: ${causes.join('; ')}`;
  }
  return null;
}
