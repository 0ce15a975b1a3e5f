/**
 * A4, for tests: makes a state machine's command throw if it reads a clock or random numbers, because each node would
 * get different values. A separate check runs each command twice, and finds most other nondeterminism.
 * Calls that depend on the time zone or the locale only cause a warning, because stored logs contain their results.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import process from 'node:process';
import {
  Rejected,
  type Context,
  type Machine,
  type Reader,
  type Row,
  type Store,
} from '../../machine/api.ts';

/** A running command, and its first forbidden call. */
interface CheckedCommand {
  fault: Rejected | null;
}

const currentCommand = new AsyncLocalStorage<CheckedCommand>();
const traps = new WeakSet<object>();
const warnedCalls = new Set<string>();

function reject(call: string, instead: string): void {
  const command = currentCommand.getStore();
  if (command === undefined) return;
  const text = `the state machine called ${call}, which differs from node to node: ${instead}`;
  command.fault ??= new Rejected('not-deterministic', text);
  throw command.fault;
}

function warnOnce(call: string, instead: string): void {
  if (warnedCalls.has(call)) return;
  warnedCalls.add(call);
  const text = `the state machine called ${call}, whose result depends on each node's time zone or locale: ${instead}`;
  unchecked(() => process.emitWarning(text, { code: 'TANGAROA_NOT_DETERMINISTIC' }));
}

const TIME = 'use context.now';
const RANDOMNESS = 'generate it in the client, and put it into the command';
const DATE_FIELDS = ['FullYear', 'Month', 'Date', 'Day', 'Hours', 'Minutes'];
/** Dates that ECMAScript reads as UTC, and times with a zone. */
const ZONED_DATE = /^\d{4}(?:-\d\d){0,2}$|\dZ|UTC|GMT|\b[ECMP][SD]T\b|:[\d.]+ ?[+-]\d\d/iu;

/** Patches a function, if it exists, for the lifetime of the process. It behaves as before outside of commands. */
function trap(owner: object, name: string, check: (args: unknown[], isNew: boolean) => void): void {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== 'function' || traps.has(original)) return;
  const value = new Proxy(original, {
    apply: (target, self, args: unknown[]): unknown => {
      if (currentCommand.getStore() !== undefined) check(args, false);
      return Reflect.apply(target, self, args);
    },
    construct: (target, args: unknown[], newTarget) => {
      if (currentCommand.getStore() !== undefined) check(args, true);
      return Reflect.construct(target, args, newTarget) as object;
    },
  });
  traps.add(value);
  Object.defineProperty(owner, name, { value, configurable: true, writable: true });
}

/** Runs at each start of a node, because fake timers replace some of these functions. */
function setTraps(): void {
  trap(Date, 'now', () => reject('Date.now()', TIME));
  trap(performance, 'now', () => reject('performance.now()', TIME));
  trap(Math, 'random', () => reject('Math.random()', RANDOMNESS));
  for (const name of ['randomUUID', 'getRandomValues'])
    trap(crypto, name, () => reject(`crypto.${name}()`, RANDOMNESS));
  const checkZone = (call: string, text: unknown): void => {
    if (typeof text === 'string' && !ZONED_DATE.test(text))
      warnOnce(`${call} on a text without a time zone`, 'end the text with Z');
  };
  trap(Date, 'parse', ([text]) => checkZone('Date.parse()', text));
  trap(globalThis, 'Date', (args, isNew) => {
    if (!isNew || args.length === 0) reject(isNew ? 'new Date()' : 'Date()', TIME);
    if (args.length > 1) warnOnce('new Date(year, month)', 'use Date.UTC()');
    else checkZone('new Date()', args[0]);
  });
  const local = (name: string, instead: string): void =>
    trap(Date.prototype, name, () => warnOnce(`${name}()`, `use ${instead}`));
  for (const verb of ['get', 'set']) {
    for (const field of DATE_FIELDS) local(verb + field, `${verb}UTC${field}()`);
    local(`${verb}Year`, `${verb}UTCFullYear()`);
  }
  for (const name of ['toString', 'toDateString', 'toTimeString']) local(name, 'toISOString()');
  local('getTimezoneOffset', 'an offset that the client puts into the command');
  for (const kind of ['', 'Date', 'Time']) trapLocale(Date.prototype, `toLocale${kind}String`);
  for (const { prototype } of [Number, BigInt]) trapLocale(prototype, 'toLocaleString');
  for (const name of ['localeCompare', 'toLocaleLowerCase', 'toLocaleUpperCase'])
    trapLocale(String.prototype, name);
  // Node.js can be built without Intl.
  for (const name of Object.getOwnPropertyNames(globalThis.Intl ?? {}))
    if (/^[A-Z]/u.test(name)) trapLocale(Intl, name);
}

/** Warns unless the call names its locale, and for dates also its time zone. */
function trapLocale(owner: object, name: string): void {
  const isDate = owner === Date.prototype || name === 'DateTimeFormat';
  trap(owner, name, (args) => {
    const [locale, options] = args.slice(name === 'localeCompare' ? 1 : 0);
    const hasZone = (options as Intl.DateTimeFormatOptions | null)?.timeZone !== undefined;
    if ([locale ?? []].flat().length > 0 && (hasZone || !isDate)) return;
    const call = `${owner === globalThis.Intl ? 'Intl.' : ''}${name}()`;
    warnOnce(call, `pass a locale, such as 'en'${isDate ? ", and { timeZone: 'UTC' }" : ''}`);
  });
}

/** Runs Tangaroa's own code, which may read clocks, without the check. */
function unchecked<T>(work: () => T): T {
  return currentCommand.run(undefined as never, work);
}

function uncheckedStore(state: Reader & Partial<Store>): Store {
  return {
    get: (key) => unchecked(() => state.get(key)),
    put: (key, value) => unchecked(() => state.put?.(key, value)),
    delete: (key) => unchecked(() => state.delete?.(key)),
    scan: (start, end) => uncheckedRows(unchecked(() => state.scan(start, end))),
    list: (prefix) => uncheckedRows(unchecked(() => state.list(prefix))),
  };
}

function uncheckedRows(all: AsyncIterable<Row>): AsyncIterable<Row> {
  const rows = all[Symbol.asyncIterator]();
  const iterator: AsyncIterator<Row> = {
    next: () => unchecked(() => rows.next()),
    return: async () => {
      await unchecked(() => rows.return?.());
      return { done: true, value: undefined };
    },
  };
  return { [Symbol.asyncIterator]: () => iterator };
}

/** Wraps the context instead of copying it, because some of its fields change while the command runs. */
function uncheckedContext(context: Context): Context {
  return Object.create(context, { state: { value: uncheckedStore(context.state) } }) as Context;
}

async function watch<T>(work: () => T | Promise<T>): Promise<T> {
  const command: CheckedCommand = { fault: null };
  const answer = Promise.resolve(currentCommand.run(command, async () => work()));
  const [settled] = await Promise.allSettled([answer]);
  // The command fails even if the state machine has caught the error of its forbidden call.
  if (command.fault !== null) throw command.fault;
  if (settled.status === 'rejected') throw settled.reason;
  return settled.value;
}

export function trapNondeterminism(machine: Machine): Machine {
  setTraps();
  return {
    name: machine.name,
    apply: (command, context) => watch(() => machine.apply(command, uncheckedContext(context))),
    ...(machine.query && {
      query: (query, state, context) =>
        watch(() => machine.query?.(query, uncheckedStore(state), context)),
    }),
  };
}
