/** Reads the file of `--data`, which has the format of `tangaroa export`. */
import { createReadStream, statSync } from 'node:fs';
import { readLines } from '../../src/cli/input/lines.ts';
import { parseRecordLine, RECORD_LINE_BYTES_MAX } from '../../src/cli/input/record.ts';
import { messageOf } from '../../scripts/lib/flags.ts';
import { failure, success, type Result } from '../../src/base/result.ts';

export interface DataRecord {
  key: Uint8Array;
  value: Uint8Array;
}

/** The load generator holds all records in memory, so that reading them is not measured. */
const FILE_BYTES_MAX = 2 ** 29;

function parseDataLine(text: string | null): Result<DataRecord> {
  if (text === null) return failure('the line is not UTF-8');
  const record = parseRecordLine(text);
  if (!record.ok) return record;
  const { key, value, ...expiry } = record.value;
  if (typeof value === 'bigint' || Object.values(expiry).some((time) => time !== undefined))
    return failure(
      'the benchmark writes neither counters nor values that expire: remove this record, or its expiry',
    );
  return success({ key, value });
}

/** Throws a `RangeError` that names the file, and the line if one is invalid. */
export async function readDataFile(file: string): Promise<DataRecord[]> {
  const found = statSync(file, { throwIfNoEntry: false });
  if (found?.isFile() !== true) throw new RangeError(`--data: ${file} is not a file`);
  if (found.size > FILE_BYTES_MAX)
    throw new RangeError(`--data: ${file} is larger than 512 MiB: use a part of it`);
  const records: DataRecord[] = [];
  const options = { name: file, bytesMax: RECORD_LINE_BYTES_MAX };
  try {
    for await (const { number, text } of readLines(createReadStream(file), options)) {
      if (text === '') continue;
      const record = parseDataLine(text);
      if (!record.ok) throw new Error(`${file}:${number}: ${record.reason}`);
      records.push(record.value);
    }
  } catch (error) {
    throw new RangeError(`--data: ${messageOf(error)}`, { cause: error });
  }
  if (records.length === 0) throw new RangeError(`--data: ${file} has no records`);
  return records;
}
