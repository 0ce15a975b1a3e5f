/** Generates every query and command of the key-value service. */
import { isDeepStrictEqual } from 'node:util';
import { compareBytes } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import {
  encodeCommand,
  type KeyValueCommand,
  type KeyValueOperation,
  type TransactionCompare,
} from '../../../src/key-value/command.ts';
import {
  encodeRecentChangesQuery,
  type RecentChangesQuery,
} from '../../../src/key-value/recent-changes-query.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import { decodeResult } from '../../../src/key-value/result.ts';
import {
  EXPIRY_MS_MAX,
  type KeyValueFormatVersion,
  type Value,
} from '../../../src/key-value/value.ts';
import { NEWEST_FORMAT_VERSION } from '../../../src/wire/service.ts';
import { timeOf } from '../../lib/fixtures/machine.ts';
import { U32_MAX, type Draw, type Generators } from './draw.ts';
import type { DrawnMessage, FuzzedService } from './service.ts';

function bytesOrCounter(draw: Draw): Value {
  return draw.flag() ? draw.value() : draw.i64();
}

/** Mostly none. An entry takes one millisecond, so many of the other values expire during a case. */
function expiry(draw: Draw, fromMs: number): number | undefined {
  return draw.chance(1, 6)
    ? draw.orExtreme(fromMs + draw.below(40), [0, EXPIRY_MS_MAX])
    : undefined;
}

const COMPARES: Generators<TransactionCompare> = {
  value: (draw) => ({ key: draw.key(), relation: draw.relation(), value: bytesOrCounter(draw) }),
  revision: (draw) => ({
    key: draw.key(),
    relation: draw.relation(),
    revision: { index: draw.position(), order: draw.place() },
  }),
  exists: (draw) => ({ key: draw.key(), exists: draw.flag() }),
};

const OPERATIONS: Generators<KeyValueOperation> = {
  put: (draw) => ({
    key: draw.key(),
    value: bytesOrCounter(draw),
    ttlMs: expiry(draw, 0),
    expiresAtMs: expiry(draw, timeOf(draw.writes)),
  }),
  get: (draw) => ({ key: draw.key() }),
  delete: (draw) => ({ key: draw.key() }),
  increment: (draw) => ({ key: draw.key(), by: draw.orExtreme(draw.i64(), [0n]) }),
};

const COMMANDS: Generators<KeyValueCommand> = {
  ...OPERATIONS,
  scan: (draw) => ({ ...draw.interval(), limit: draw.pick([1, 2, limits.scanLimitMax]) }),
  transaction: (draw) => {
    const branch = (): KeyValueOperation[] =>
      draw.list(2, () => draw.oneOf<KeyValueOperation>('type', OPERATIONS));
    const compares = draw.list(2, () => draw.oneOf<TransactionCompare>('type', COMPARES));
    return { compares, then: branch(), else: branch() };
  },
};

function command(draw: Draw, kind?: KeyValueCommand['type']): DrawnMessage {
  const fields = draw.oneOf<KeyValueCommand>('type', COMMANDS, kind);
  return { fields, bytes: encodeCommand(fields) };
}

function queriedRange(draw: Draw): Omit<RecentChangesQuery, 'type'> {
  const [after, replacedOf] = [draw.orNull(draw.position()), draw.orNull(draw.position())];
  return { ...draw.interval(), after, replacedOf };
}

const RECENT_CHANGES_QUERIES: Generators<RecentChangesQuery> = {
  changes: (draw) => ({
    ...queriedRange(draw),
    skip: draw.pick([0, 0, 1, U32_MAX]),
    bytesMax: draw.pick([0, 100, U32_MAX]),
  }),
  peek: queriedRange,
};

function query(draw: Draw): DrawnMessage {
  if (draw.chance(3, 4)) return command(draw, draw.pick(['get', 'scan'] as const));
  const fields = draw.oneOf<RecentChangesQuery>('type', RECENT_CHANGES_QUERIES);
  return { fields, bytes: encodeRecentChangesQuery(fields) };
}

function isShorterPage(result: Uint8Array, whole: Uint8Array): boolean {
  const [page, all] = [decodeResult(result), decodeResult(whole)];
  if (!page.ok || !all.ok || page.value.type !== 'scan' || all.value.type !== 'scan') return false;
  const { items, next } = page.value;
  if (next === null) return false;
  return isDeepStrictEqual(
    items,
    all.value.items.filter(({ key }) => compareBytes(key, next) < 0),
  );
}

export const KEY_VALUE_SERVICE: FuzzedService = {
  name: 'key-value',
  machines: (draw) => {
    const version = draw.orExtreme<KeyValueFormatVersion>(NEWEST_FORMAT_VERSION['key-value'], [1]);
    return () => keyValueMachine(version);
  },
  query,
  command,
  write: (draw) => {
    const put = OPERATIONS.put(draw);
    const type = draw.chance(1, 8) ? 'delete' : 'put';
    return (written) => [encodeCommand({ type, ...put, ...written })];
  },
  recordKey: (key) => key,
  isShorterPage,
};
