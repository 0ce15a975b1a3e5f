/** Converts the arguments of a call, whose types were checked before, to a command. */
import { compareBytes, prefixRange, utf8 } from '../base/bytes.ts';
import type { KeyInterval } from '../base/role.ts';
import type * as Machine from '../key-value/command.ts';
import { COMMAND_BYTES_MAX, commandProblem } from '../key-value/command-problem.ts';
import type { KeyValueFormatVersion, Revision, Value } from '../key-value/value.ts';
import {
  encodeCustomMachineCommand,
  type CustomMachineCommand,
} from '../machine/custom-encoding.ts';
import { revisionIndex, revisionOrder } from './answers.ts';
import type * as Api from './api.ts';
import { notSentError } from './errors.ts';

/** Copies an array, because the caller may reuse or transfer it while its call still runs. */
export function toBytes(bytes: Api.Bytes): Uint8Array {
  return typeof bytes === 'string' ? utf8(bytes) : new Uint8Array(bytes);
}

/** Does not copy, because the sealer knows the arrays that it has opened (Q4). So encode or copy the result at once. */
export function toStoredValue(value: Api.Bytes | bigint): Value {
  return typeof value === 'string' ? utf8(value) : value;
}

export function toTransactionCommand(transaction: Api.Transaction): Machine.TransactionCommand {
  return {
    type: 'transaction',
    compares: (transaction.if ?? transaction.compares ?? []).map(toCompare),
    then: (transaction.then ?? []).map(toOperation),
    else: (transaction.else ?? []).map(toOperation),
  };
}

function toOperation(operation: Api.Operation | Api.JsonOperation): Machine.KeyValueOperation {
  const key = toBytes(operation.key);
  switch (operation.type) {
    case 'put': {
      const value =
        'counter' in operation ? BigInt(operation.counter) : toStoredValue(operation.value);
      const { ttlMs, expiresAtMs } = operation;
      return { type: 'put', key, value, ttlMs, expiresAtMs };
    }
    case 'increment':
      return { type: 'increment', key, by: BigInt(operation.by ?? 1) };
    case 'get':
    case 'delete':
      return { type: operation.type, key };
  }
}

function toCompare(compare: Api.Compare | Api.JsonCompare): Machine.TransactionCompare {
  const key = toBytes(compare.key);
  if ('exists' in compare) return { type: 'exists', key, exists: compare.exists };
  const { relation = 'equal' } = compare;
  if ('revision' in compare)
    return { type: 'revision', key, relation, revision: toRevision(compare.revision) };
  const value = 'counter' in compare ? BigInt(compare.counter) : toStoredValue(compare.value);
  return { type: 'value', key, relation, value };
}

/** Passes an out-of-range revision through, so that `commandProblem` reports it. */
function toRevision(revision: Api.Revision | string): Revision {
  if (typeof revision === 'bigint')
    return { index: Number(revisionIndex(revision)), order: revisionOrder(revision) };
  const [index, order] = revision.split('.');
  return { index: Number(index), order: Number(order) };
}

/** @throws TangaroaError `invalid-argument` for a prefix together with an end */
export function toScanCommand(
  { prefix, start, end = null }: Api.ScanRange,
  limit: number,
): Machine.ScanCommand {
  if (prefix !== undefined && end !== null)
    throw notSentError('invalid-argument', 'a scan takes a prefix or an end key, but not both');
  const range = prefixRange(toBytes(prefix ?? ''));
  const from = toBytes(start ?? '');
  return {
    type: 'scan',
    // `start` continues a scan after an earlier page, but never leaves the prefix.
    start: compareBytes(from, range.start) < 0 ? range.start : from,
    end: end === null ? range.end : toBytes(end),
    limit,
  };
}

/** @throws TangaroaError for a range that no scan would accept */
export function toCheckedRange(range: Api.ScanRange): KeyInterval {
  const scan = toScanCommand(range, 1);
  checkCommand(scan);
  return { start: scan.start, end: scan.end };
}

/** @throws TangaroaError `value-too-large` */
export function toCustomMachineCommand(
  type: CustomMachineCommand['type'],
  body: Api.Bytes,
): Uint8Array {
  const encoded = encodeCustomMachineCommand(type, toBytes(body));
  if (encoded.length <= COMMAND_BYTES_MAX) return encoded;
  throw notSentError(
    'value-too-large',
    `a ${type} has ${encoded.length} bytes where at most ${COMMAND_BYTES_MAX} are allowed`,
  );
}

/** @throws TangaroaError for a command that no node would accept */
export function checkCommand(
  command: Machine.KeyValueCommand,
  version?: KeyValueFormatVersion,
): void {
  const problem = commandProblem(command, version);
  if (problem !== null) throw notSentError(problem.code, problem.reason);
}
