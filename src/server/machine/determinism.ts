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
import { ScopedGlobals, type GlobalPatch } from './scoped-globals.ts';

/** A running command, and its first forbidden call. */
interface CheckedCommand {
  fault: Rejected | null;
}

const currentCommand = new AsyncLocalStorage<CheckedCommand>();
/** The trap of each original function, so that all commands see the same one. */
const traps = new WeakMap<object, object>();
const globals = new ScopedGlobals(listTraps, () => currentCommand.getStore() !== undefined);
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

type CallCheck = (args: unknown[], isNew: boolean) => void;

/** The patches that check each call of a function, if it exists. */
function trap(owner: object, name: string, check: CallCheck): readonly GlobalPatch[] {
  const original: unknown = Reflect.get(owner, name);
  if (typeof original !== 'function') return [];
  if (!Object.hasOwn(owner, name)) return trap(Object.getPrototypeOf(owner) as object, name, check);
  const replacement = traps.get(original) ?? new Proxy(original, checkingHandler(check));
  traps.set(original, replacement);
  const patch = { owner, name, original, replacement };
  const prototype = original.prototype as object | undefined;
  // Packages recognize a date by `value.constructor === Date`.
  return prototype === undefined
    ? [patch]
    : [patch, { ...patch, owner: prototype, name: 'constructor' }];
}

function checkingHandler(check: CallCheck): ProxyHandler<Function> {
  return {
    apply: (target, self, args: unknown[]): unknown => {
      if (currentCommand.getStore() !== undefined) check(args, false);
      return Reflect.apply(target, self, args);
    },
    construct: (target, args: unknown[], newTarget) => {
      if (currentCommand.getStore() !== undefined) check(args, true);
      return Reflect.construct(target, args, newTarget) as object;
    },
  };
}

function listTraps(): readonly GlobalPatch[] {
  return [
    trap(Date, 'now', () => reject('Date.now()', TIME)),
    trap(performance, 'now', () => reject('performance.now()', TIME)),
    trap(Math, 'random', () => reject('Math.random()', RANDOMNESS)),
    ...['randomUUID', 'getRandomValues'].map((name) =>
      trap(crypto, name, () => reject(`crypto.${name}()`, RANDOMNESS)),
    ),
    trap(Date, 'parse', ([text]) => checkZone('Date.parse()', text)),
    trap(globalThis, 'Date', (args, isNew) => {
      if (!isNew || args.length === 0) reject(isNew ? 'new Date()' : 'Date()', TIME);
      if (args.length > 1) warnOnce('new Date(year, month)', 'use Date.UTC()');
      else checkZone('new Date()', args[0]);
    }),
    localTimeTraps(),
    localeTraps(),
  ].flat();
}

function checkZone(call: string, text: unknown): void {
  if (typeof text === 'string' && !ZONED_DATE.test(text))
    warnOnce(`${call} on a text without a time zone`, 'end the text with Z');
}

function localTimeTraps(): readonly GlobalPatch[] {
  const local = (name: string, instead: string): readonly GlobalPatch[] =>
    trap(Date.prototype, name, () => warnOnce(`${name}()`, `use ${instead}`));
  return [
    ...['get', 'set'].flatMap((verb) => [
      ...DATE_FIELDS.map((field) => local(verb + field, `${verb}UTC${field}()`)),
      local(`${verb}Year`, `${verb}UTCFullYear()`),
    ]),
    ...['toString', 'toDateString', 'toTimeString'].map((name) => local(name, 'toISOString()')),
    local('getTimezoneOffset', 'an offset that the client puts into the command'),
  ].flat();
}

function localeTraps(): readonly GlobalPatch[] {
  // Node.js can be built without Intl.
  const classes = Object.getOwnPropertyNames(globalThis.Intl ?? {}).filter((name) =>
    /^[A-Z]/u.test(name),
  );
  return [
    ...['', 'Date', 'Time'].map((kind) => trapLocale(Date.prototype, `toLocale${kind}String`)),
    ...[Number, BigInt].map(({ prototype }) => trapLocale(prototype, 'toLocaleString')),
    ...['localeCompare', 'toLocaleLowerCase', 'toLocaleUpperCase'].map((name) =>
      trapLocale(String.prototype, name),
    ),
    ...classes.map((name) => trapLocale(Intl, name)),
  ].flat();
}

/** Warns unless the call names its locale, and for dates also its time zone. */
function trapLocale(owner: object, name: string): readonly GlobalPatch[] {
  const isDate = owner === Date.prototype || name === 'DateTimeFormat';
  return trap(owner, name, (args) => {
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
  const answer = globals.run(() => currentCommand.run(command, async () => work()));
  const [settled] = await Promise.allSettled([answer]);
  // The command fails even if the state machine has caught the error of its forbidden call.
  if (command.fault !== null) throw command.fault;
  if (settled.status === 'rejected') throw settled.reason;
  return settled.value;
}

export function trapNondeterminism(machine: Machine): Machine {
  return {
    name: machine.name,
    apply: (command, context) => watch(() => machine.apply(command, uncheckedContext(context))),
    ...(machine.query && {
      query: (query, state, context) =>
        watch(() => machine.query?.(query, uncheckedStore(state), context)),
    }),
  };
}
