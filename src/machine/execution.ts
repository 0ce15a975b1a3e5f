/**
 * The data that all commands of an entry share. A query runs like the only command of an entry that is never written.
 */
import { Writer } from '../base/writer.ts';
import { EntryBudget } from './budget.ts';
import type { DatabaseReader } from './database.ts';
import { Overlay } from './overlay.ts';
import type { RawQueryContext } from './raw.ts';
import { ScansAhead, type Announced } from './scans-ahead.ts';
import type { Session } from './session.ts';
import type { Usage } from './usage.ts';

export interface ExecutionOptions {
  readonly index: number;
  readonly timestamp: number;
  readonly arena: Writer;
  readonly scans: readonly Announced[];
  readonly sealed?: readonly string[] | undefined;
  /** By default, records expire by the timestamp. */
  readonly isPast?: RawQueryContext['isPast'];
}

export const QUERY: ExecutionOptions = { index: 0, timestamp: 0, arena: new Writer(0), scans: [] };

export class Execution {
  readonly timestamp: number;
  /** Q4: the prefixes of keys that accept only sealed values. */
  readonly sealed: readonly string[];
  readonly isPast: RawQueryContext['isPast'];
  readonly state: Overlay;
  readonly scans: ScansAhead;
  readonly budget: EntryBudget = new EntryBudget();
  /** Null if there are no limits (Q1). */
  usage: Usage | null = null;
  /** The sessions that this entry has changed. */
  readonly sessions: Set<Session> = new Set();
  /** The position of the running command among all commands of the entry. */
  place = 0;
  /** How many writes the machine has made so far. */
  written = 0;

  constructor(database: DatabaseReader, options: ExecutionOptions = QUERY) {
    this.timestamp = options.timestamp;
    this.sealed = options.sealed ?? [];
    this.isPast = options.isPast ?? ((expiresAtMs) => expiresAtMs <= options.timestamp);
    this.state = new Overlay(database, options.index, options.arena);
    this.scans = new ScansAhead(database, options.scans);
  }
}
