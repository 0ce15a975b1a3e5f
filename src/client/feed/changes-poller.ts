/** C18: reads the recent changes of the voters. */
import { backoffMs, type Backoff } from '../../base/backoff.ts';
import { maxOf, pushAll } from '../../base/collections.ts';
import type { KeyInterval } from '../../base/role.ts';
import { encodeCommand } from '../../key-value/command.ts';
import {
  CHANGES_BYTES_MAX,
  encodeRecentChangesQuery,
  type ChangesQuery,
  type StoredChange,
} from '../../key-value/recent-changes-query.ts';
import { itemRecordCodec } from '../../key-value/items.ts';
import { readErrorCode, type ResultCode } from '../../machine/error-result.ts';
import { DamagedState } from '../../machine/raw.ts';
import { singleNodeProvenance, toItem } from '../answers.ts';
import type { Provenance, ReadableItem } from '../api.ts';
import type { ClientEngine } from '../engine.ts';
import { clientError, incompatibleVersionError } from '../error-messages.ts';
import { TangaroaError } from '../errors.ts';
import type { CallOptions } from '../ports.ts';
import { AWAIT_OTHERS, type EncodedVoterResult } from '../reads/poll-round.ts';
import { forbiddenError } from '../refusals.ts';
import { appendDummyEntry } from '../sweeper.ts';
import { agreedChanges, type AgreedChanges } from './agreement.ts';

/** All changes of a range in the entries above a given one, up to `index`. */
export interface PolledChanges {
  readonly changes: readonly StoredChange[];
  readonly index: number;
  readonly provenance: Provenance;
  /** Whether `index` covers every entry that was committed when the read began. */
  readonly isComplete: boolean;
  /** X3: values that expire up to this time have expired, although they may not be deleted yet. */
  readonly expiredMs: number;
}

export interface ChangesRead {
  readonly range: KeyInterval;
  /** Null asks only for the newest index. */
  readonly after: number | null;
  /** Asks for the replaced records that were written up to this index, in place of the new ones. */
  readonly replacedOf?: number;
  /** If the changes have more bytes, the batch is incomplete and empty. Its `index` is then the newest one. */
  readonly bytesMax?: number | undefined;
}

/** Slow voters may have what f+1 others lack, so the client reports a loss only after this many polls without data. */
const LOST_POLLS_MAX = 2;

/** The pause after an entry that has not deleted the due records, because the leader's clock is behind. */
const EXPIRY_BACKOFF: Backoff = { minMs: 250, maxMs: 4_000 };

export class ChangesPoller {
  readonly #engine: ClientEngine;
  /** How many such entries this client has ordered in a row, and when it may order the next. */
  #futileEntries = 0;
  #nextEntryMs = -Infinity;

  constructor(engine: ClientEngine) {
    this.#engine = engine;
  }

  /**
   * Reads the changes of whole entries. `options` gives the options of each poll.
   *
   * @throws TangaroaError also `history-lost`, and `incompatible` if the cluster runs another service
   */
  async read(read: ChangesRead, options: () => CallOptions): Promise<PolledChanges> {
    const { range, after, replacedOf = null, bytesMax = CHANGES_BYTES_MAX } = read;
    const query = { start: range.start, end: range.end, after, replacedOf, bytesMax };
    const changes: StoredChange[] = [];
    let since: number | null = null;
    let futileBefore: number | null = null;
    for (;;) {
      const skip = changes.length;
      const answer = await this.#ask({ type: 'changes', ...query, skip }, since, options());
      const { more, index } = answer;
      if (more !== null && read.bytesMax !== undefined)
        return this.#batch(answer, [], index, false);
      // X3: only an entry deletes what has expired.
      const needsEntry = answer.isDue && bytesMax > 0 && answer.changes.length === 0;
      // An entry with a backlog has deleted as many records as it may, if only of other ranges.
      const wasFutile = needsEntry && !answer.backlogs.some((each) => each.index >= (since ?? 0));
      if (futileBefore !== null) this.#backOff(wasFutile ? futileBefore + 1 : 0);
      futileBefore = null;
      const overdueMs = this.#engine.clock.monotonicMs() - this.#nextEntryMs;
      if (needsEntry && since === null && overdueMs >= 0) {
        // After a long pause, other records are due.
        futileBefore = overdueMs > EXPIRY_BACKOFF.maxMs ? 0 : this.#futileEntries;
        since = await appendDummyEntry(this.#engine, range.start, options());
        continue;
      }
      pushAll(changes, answer.changes);
      // A poll that continues an entry does not show that nothing more is committed.
      if (more === null) return this.#batch(answer, changes, index, skip === 0);
      const whole = changes.filter((change) => change.index < more);
      if (whole.length > 0 || changes.length === 0)
        return this.#batch(answer, whole, more - 1, false);
      // The next cut must not fall before the entry that has begun.
      since = more;
    }
  }

  /** Each pause is four times the last, so a few entries outlast the allowed drift. */
  #backOff(futileEntries: number): void {
    const pauseMs = futileEntries === 0 ? 0 : backoffMs(EXPIRY_BACKOFF, 2 * (futileEntries - 1));
    this.#futileEntries = futileEntries;
    this.#nextEntryMs = this.#engine.clock.monotonicMs() + pauseMs;
  }

  #batch(
    { voter, backlogs }: AgreedChanges,
    changes: readonly StoredChange[],
    index: number,
    isComplete: boolean,
  ): PolledChanges {
    const provenance = this.#engine.identity.trust.verifies
      ? { index: BigInt(index), verified: true, node: null }
      : singleNodeProvenance(voter, index);
    const expiredMs = maxOf(
      backlogs.map(({ timestamp }) => timestamp),
      0,
    );
    return { changes, index, provenance, isComplete, expiredMs };
  }

  /** No entry may execute the query. So where a read would go through the log, this orders a get, and polls from there. */
  async #ask(
    query: ChangesQuery,
    least: number | null,
    options: CallOptions,
  ): Promise<AgreedChanges> {
    const { polls, identity, deadlines } = this.#engine;
    const remaining = deadlines.within(options);
    const bytes = encodeRecentChangesQuery(query);
    for (let index = least, lostPolls = 0; ;) {
      const seen: { loss: TangaroaError | null } = { loss: null };
      const judge = (
        results: readonly EncodedVoterResult[],
        faults: number,
      ): AgreedChanges | TangaroaError | typeof AWAIT_OTHERS | null => {
        // Data wins. Otherwise one liar and one restarted node would end every feed.
        const agreed = agreedChanges(results, faults, query.after);
        if (agreed !== null) return agreed;
        const count = (code: ResultCode): number =>
          results.filter((result) => readErrorCode(result.bytes) === code).length;
        if (count('forbidden') > faults)
          return forbiddenError(
            encodeCommand({ type: 'scan', start: query.start, end: query.end, limit: 1 }),
            identity.client,
          );
        if (count('invalid-query') > faults)
          return clientError('incompatible', 'only the key-value service has a change feed');
        const abstaining = count('history-lost');
        if (abstaining <= faults) return abstaining > 0 ? AWAIT_OTHERS : null;
        seen.loss = historyLostError();
        const asked = identity.trust.verifies ? identity.configuration.voters.length : 1;
        return abstaining >= asked - faults ? seen.loss : AWAIT_OTHERS;
      };
      // In plain Raft, ReadIndex covers every earlier entry.
      const since = index === null || identity.trust.verifies ? index : 0;
      const poll = { type: 'scan', bytes, since, settlesWrites: since === null, judge } as const;
      const found = await polls.inquire<AgreedChanges | TangaroaError>(poll, remaining());
      if (found instanceof TangaroaError) throw found;
      if (found !== null) return found;
      if (seen.loss !== null && ++lostPolls === LOST_POLLS_MAX) throw seen.loss;
      index = await appendDummyEntry(this.#engine, query.start, remaining());
    }
  }
}

export function historyLostError(
  why = 'the nodes no longer have all changes since the cursor, or have never reached it',
): TangaroaError {
  return clientError('history-lost', (run) => {
    const advice = run.hasFlags ? 'watch without --after' : 'take a new cursor, and scan the range';
    return `${why}: ${advice}`;
  });
}

/** The item that a change has written or replaced, in arrays of its own. */
export function itemOfChange({ key, record }: StoredChange): ReadableItem {
  try {
    return toItem({ key, ...itemRecordCodec.decode(key, record) });
  } catch (error) {
    throw error instanceof DamagedState ? incompatibleVersionError('not-applied') : error;
  }
}
