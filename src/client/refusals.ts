/**
 * Errors for commands that the state machine refuses on every node. Each names the keys, the missing permission or
 * space, and a remedy (P2, Q2, Q4).
 */
import { compareBytes, fromUtf8, prefixRange, toHex, utf8 } from '../base/bytes.ts';
import { wildcardWarning } from '../base/prefix.ts';
import {
  permittedPrefixes,
  singleKeyRange,
  type KeyInterval,
  type KeyRangeAccess,
} from '../base/role.ts';
import { findExposedPrefix, findUnsealedValue } from '../base/sealed-prefixes.ts';
import { shellQuote, sanitize } from '../base/text.ts';
import type { ClientRecord } from '../consensus/model/configuration.ts';
import {
  decodeCommand,
  type KeyValueCommand,
  type TransactionCommand,
} from '../key-value/command.ts';
import { findForbiddenRange, valuesWrittenBy } from '../key-value/permission.ts';
import type { TangaroaError } from './errors.ts';
import { clientError } from './error-messages.ts';
import { MISSING_SEALING_KEY_ADVICE, SealError } from './sealing/seal-error.ts';
import type { Sealer } from './sealing/sealer.ts';

/** Q2: the command would exceed the space limit of a key prefix. */
export function noSpaceError(command: Uint8Array): TangaroaError {
  const decoded = decodeCommand(command);
  const what = decoded.ok && 'key' in decoded.value ? describeKey(decoded.value.key) : 'this';
  return clientError(
    'no-space',
    (run) =>
      `no-space: not enough space for ${what}. Delete keys, or have the limit raised: \`${run.asClient('why')} refused\` shows which limit`,
  );
}

/** @throws TangaroaError `not-sealed` if `seal` refuses a value */
export function rethrowSealErrors<T>(seal: () => T): T {
  try {
    return seal();
  } catch (error) {
    if (!(error instanceof SealError)) throw error;
    throw clientError('not-sealed', `not-sealed: ${error.message}`, { cause: error });
  }
}

/**
 * Q4: throws if the command writes or compares a plain value under a sealed prefix. The client checks before sending,
 * because nodes would store the plain value in their logs even though they refuse the command.
 */
export function requireSealedValues(
  command: KeyValueCommand,
  prefixes: readonly string[],
  sealer?: Sealer,
): void {
  if (prefixes.length === 0) return;
  if (command.type === 'transaction') requireSealedCompares(command, prefixes);
  const written = valuesWrittenBy(command);
  for (const { key, value } of written)
    if (value !== null) rethrowSealErrors(() => sealer?.checkOwnKey(key, value, prefixes));
  const plain = findUnsealedValue(() => written, prefixes);
  if (plain === null) return;
  const { key, value, prefix } = plain;
  const which = prefix === '' ? 'all keys' : `keys with ${sanitize(prefix)}`;
  const why = `the cluster accepts only sealed values for ${which}`;
  throw clientError(
    'not-sealed',
    value === null
      ? `not-sealed: ${describeKey(key)} would be a counter, which cannot be sealed, and ${why}`
      : `not-sealed: ${describeKey(key)} would be unsealed, and ${why}. This process has no sealing key for it: ${MISSING_SEALING_KEY_ADVICE}`,
  );
}

function requireSealedCompares(
  { compares }: TransactionCommand,
  prefixes: readonly string[],
): void {
  for (const compare of compares) {
    if (compare.type !== 'value') continue;
    const { key, value } = compare;
    const bytes = typeof value === 'bigint' ? null : value;
    if (findExposedPrefix(singleKeyRange(key), bytes, prefixes) === undefined) continue;
    throw clientError(
      'not-sealed',
      `not-sealed: the values of ${describeKey(key)} are sealed, and the nodes would see the compared value. This process has no sealing key for it: ${MISSING_SEALING_KEY_ADVICE}`,
    );
  }
}

/** P2: the client's role does not allow the command. `command` may also be meant for a custom state machine. */
export function forbiddenError(
  command: Uint8Array,
  { name, role }: Pick<ClientRecord, 'name' | 'role'>,
): TangaroaError {
  const decoded = decodeCommand(command);
  if (role === 'reader' && decoded.ok && decoded.value.type === 'transaction')
    return readerTransactionError(decoded.value, name);
  const missing = decoded.ok ? findForbiddenRange(decoded.value, role) : null;
  if (missing === null) {
    // The nodes apply the newest role, which this client may not know yet.
    const changed = 'has another role now, which does not allow it';
    const isLimited = role !== 'writer' && role !== 'admin';
    const own = isLimited
      ? `has the role ${role}, which does not allow it`
      : `${changed}, or the state machine's query tried to write`;
    return clientError('forbidden', `forbidden: ${name} ${decoded.ok ? changed : own}`);
  }
  const text = `forbidden: ${name} may not ${missing.access} ${textOf(missing)}: its role is ${role}`;
  return clientError('forbidden', `${text}${advice(missing, role)}`);
}

/** P2: the role `reader` may run no transaction, whatever keys it names. */
function readerTransactionError(command: TransactionCommand, name: string): TangaroaError {
  const write = [...command.then, ...command.else].find(({ type }) => type !== 'get');
  const text =
    write === undefined
      ? 'may run no transaction, not even one that only reads: its role is reader. Use get or scan, or a role with a prefix, such as reader:acme/'
      : `may not write ${describeKey(write.key)}, and may run no transaction: its role is reader`;
  return clientError('forbidden', `forbidden: ${name} ${text}`);
}

function isSingleKey({ start, end }: KeyInterval): boolean {
  return end !== null && end.length === start.length + 1 && end.at(-1) === 0;
}

function textOf({ start, end }: KeyInterval): string {
  if (isSingleKey({ start, end })) return describeKey(start);
  if (start.length === 0 && end === null) return 'all keys';
  return `the keys from ${describeKey(start)}${end === null ? ' on' : ` to ${describeKey(end)}`}`;
}

function describeKey(key: Uint8Array): string {
  const text = fromUtf8(key);
  return text === null ? `0x${toHex(key)}` : sanitize(text);
}

/**
 * Returns advice for a forbidden range, such as a permitted prefix. Nodes never trim a range to the readable keys
 * themselves, because the omitted keys would look deleted.
 */
function advice(keys: KeyRangeAccess, role: string): string {
  const prefixes = permittedPrefixes(role, keys.access);
  const warning = prefixes.map(wildcardWarning).find((each) => each !== null);
  if (warning !== undefined) return `. In that role, ${warning}`;
  if (isSingleKey(keys)) return '';
  const within = prefixes.find((prefix) => {
    const { start, end } = prefixRange(utf8(prefix));
    const beginsBefore = keys.end === null || compareBytes(start, keys.end) < 0;
    return beginsBefore && end !== null && compareBytes(keys.start, end) < 0;
  });
  return within === undefined ? '' : `. Narrow the range: --prefix ${shellQuote(within)}`;
}
