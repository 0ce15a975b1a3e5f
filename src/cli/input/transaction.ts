/** Reads transactions in the format that the help of `tangaroa txn` shows. */
import type { Compare, Operation, Relation, Revision, Transaction } from '../../client/api.ts';
import { REVISION_TEXT_CHECK } from '../../client/argument-shapes.ts';
import { parseRevision } from '../../client/readable.ts';
import { limits } from '../../base/limits.ts';
import type { Result } from '../../base/result.ts';
import { JsonFieldError, parseJsonObject, readJsonFields, type JsonFieldReader } from './fields.ts';

const RELATIONS: readonly Relation[] = ['equal', 'not-equal', 'less', 'greater'];
const OPERATIONS: readonly Operation['type'][] = ['put', 'get', 'delete', 'increment'];

function revisionOf(text: string): Revision {
  if (REVISION_TEXT_CHECK(text) !== null)
    throw new JsonFieldError('field "revision" is not a revision such as "17.2"');
  return parseRevision(text);
}

function compareOf(fields: JsonFieldReader): Compare {
  const key = fields.key();
  const exists = fields.flag('exists');
  const revision = fields.text('revision');
  const value = fields.value();
  const given = [exists, revision, value].filter((part) => part !== null).length;
  if (given !== 1)
    throw new JsonFieldError('needs exactly one of "value", "counter", "revision", "exists"');
  if (exists !== null) return { type: 'exists', key, exists };
  const relation = fields.choice('relation', RELATIONS) ?? 'equal';
  if (value !== null) return { type: 'value', key, relation, value };
  return { type: 'revision', key, relation, revision: revisionOf(revision ?? '') };
}

function operationOf(fields: JsonFieldReader): Operation {
  const type = fields.choice('type', OPERATIONS);
  if (type === null) throw new JsonFieldError(`has no "type": one of ${OPERATIONS.join(', ')}`);
  const key = fields.key();
  switch (type) {
    case 'put':
      return { type, key, ...fields.expiry(), value: fields.valueOrFail() };
    case 'increment':
      return { type, key, by: fields.int64('by') ?? 1n };
    case 'get':
    case 'delete':
      return { type, key };
  }
}

function readList<T>(
  fields: JsonFieldReader,
  name: string,
  read: (item: JsonFieldReader) => T,
): readonly T[] {
  const list = fields.list(name);
  if (list.length > limits.operationsPerTransactionMax)
    throw new JsonFieldError(
      `"${name}" has ${list.length} items where at most ${limits.operationsPerTransactionMax} are allowed`,
    );
  return list.map((value, at) => {
    try {
      return readJsonFields(value, read);
    } catch (error) {
      if (!(error instanceof JsonFieldError)) throw error;
      throw new JsonFieldError(`"${name}"[${at}] ${error.message}`, { cause: error });
    }
  });
}

export function parseTransaction(text: string): Result<Transaction> {
  return parseJsonObject(text, (fields) => ({
    compares: readList(fields, 'if', compareOf),
    then: readList(fields, 'then', operationOf),
    else: readList(fields, 'else', operationOf),
  }));
}
