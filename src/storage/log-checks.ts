/** Checks of a log on a real disk. They use native hashing, which the simulator cannot import in a browser. */
import { ZERO_HASH, type LogIndex } from '../consensus/model/ids.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { createWireContext } from '../wire/context.ts';
import type { LogPromiseChecks } from './databases.ts';
import { openNodeLog } from './level-log.ts';
import type { RecordDigests } from './leveldb/journal.ts';
import { decodeWriteCount, isLogRecord, positionOfKey } from './log-records.ts';
import type { NodeStorage } from './node-storage.ts';

/** D6: tells the log's records from damaged ones, and from pieces of values. */
export function logRecordDigests(genesis: NodeStorage['genesis']): RecordDigests {
  const context = createWireContext(genesis, nativeDigest);
  // Plain Raft does not hash its entries.
  const needsDigest = (key: Uint8Array): boolean =>
    genesis.document.protocol !== 'raft' || positionOfKey(key) === null;
  return {
    hasOwnDigest: (key, value) => needsDigest(key) && isLogRecord(key, value, context),
    isCorrupt: (key, value) => !isLogRecord(key, value, context),
  };
}

/** D1: the checks for the log of a node that has synced `writes` writes. */
export function logPromiseChecks(
  node: Pick<NodeStorage, 'self' | 'genesis' | 'keys'>,
  writes: number,
): LogPromiseChecks {
  const context = createWireContext(node.genesis, nativeDigest);
  const isRaft = node.genesis.document.protocol === 'raft';
  return {
    ...logRecordDigests(node.genesis),
    lacksWrites: (count) => {
      const decoded = count && decodeWriteCount(count, context);
      return (decoded?.ok === true ? decoded.value : 0) < writes;
    },
    verify: async (log, damage) => {
      const applied = { index: 0 as LogIndex, hash: ZERO_HASH };
      const mark = { writes, advance: () => undefined };
      const files = { ...node, log, mark, damage: { log: damage, state: null } };
      const loaded = await openNodeLog(files, { machine: { applied }, context });
      // In plain Raft a lost entry prevents the start too, because no peer can be asked for it.
      if (isRaft) await loaded.recover(applied, damage);
    },
  };
}
