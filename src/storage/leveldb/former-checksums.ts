/** D9: reads the checksum records that 0.18.0 stored: the CRC-32 of the value alone, as four bytes. */
import { crc32 } from 'node:zlib';
import { batchesOf, type DatabaseKeyRange } from '../../machine/database.ts';
import { CHECKSUM_RANGE } from '../../machine/layout.ts';
import { checksumError, checksumKeyOf, isChecksumKey } from './checksum-records.ts';
import type { SafeLevelDbReader } from './safe-reader.ts';

const CHECKSUM_BYTES = 4;
const BATCH = { rows: 1_024, bytes: 1_048_576 };

export class FormerChecksumError extends Error {}

/**
 * New checksums would vouch for a record that was damaged before. So this compares all records in `range` with their former
 * checksums, if `last` shows that the database has these. `database` must not compare its reads yet.
 *
 * @throws FormerChecksumError
 */
export async function verifyFormerChecksums(
  database: SafeLevelDbReader,
  last: Uint8Array,
  range: DatabaseKeyRange,
): Promise<void> {
  const fits = (key: Uint8Array, value: Uint8Array | undefined): boolean => {
    const checksum = database.getSync(checksumKeyOf(key));
    if (value === undefined || checksum?.length !== CHECKSUM_BYTES) return false;
    return Buffer.from(checksum).readUInt32LE() === crc32(value);
  };
  if (!fits(last, database.getSync(last))) return;
  const all = database.iterator({ ...range, highWaterMarkBytes: BATCH.bytes });
  for await (const rows of batchesOf(all, BATCH.rows))
    for (const [stored, value] of rows) {
      // A checksum without its record shows that damage has hidden the record.
      const isChecksum = isChecksumKey(stored);
      const key = isChecksum ? stored.subarray(CHECKSUM_RANGE.gte.length) : stored;
      if (isChecksum ? database.getSync(key) === undefined : !fits(key, value))
        throw new FormerChecksumError(checksumError(key).message);
    }
}
