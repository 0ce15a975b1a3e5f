/**
 * A leader's view of one follower: nextIndex and matchIndex of figure 2, and how far it sends ahead of the answers
 * (pipelining, dissertation 10.2.2; the states are those of etcd's raft).
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import { measureEntries, type Entry } from '../model/entry.ts';
import type { LogIndex } from '../model/ids.ts';
import { entryIdOf, type RaftEntryId } from './log.ts';

/** Unacknowledged bytes that a leader may send to a follower. The message that reaches this bound may exceed it. */
export const IN_FLIGHT_BYTES_MAX = 16_777_216;
assert(
  IN_FLIGHT_BYTES_MAX + limits.frameBytesMax < limits.peerQueueBytesMax,
  'the entries in flight to a follower fit its queue',
);

/** Counted for each entry besides its payload, so that the bound on bytes also bounds the number of small entries. */
const ENTRY_OVERHEAD_BYTES = 256;

/** Code outside this class must only read `state`, `match` and `next`. */
export class FollowerProgress {
  /**
   * In `probe`, the leader sends one message at a time, until an answer shows where the logs agree. In `replicate`, it
   * sends without waiting for answers.
   */
  state: 'probe' | 'replicate' = 'probe';
  /** The highest index that the follower is known to hold durably. */
  match = 0 as LogIndex;
  /** The first index to send. */
  next: LogIndex;
  /** The entry before `next`; null until its term has been loaded. */
  previous: RaftEntryId | null;
  /** In monotonic milliseconds. */
  sentAtMs: number = -Infinity;
  receivedAtMs: number;
  sentCommitIndex = 0 as LogIndex;
  /** ReadIndex: the latest round that the follower has confirmed. */
  readRound = 0;
  /** In `probe`: entries were sent, and their answer has not arrived. */
  #isProbeSent = false;
  /** In `replicate`: the messages without an answer, oldest first. */
  readonly #inFlight: { readonly last: LogIndex; readonly bytes: number }[] = [];
  #inFlightBytes = 0;

  /** "nextIndex: initialized to leader last log index + 1." */
  constructor(last: RaftEntryId, nowMs: number) {
    this.next = (last.index + 1) as LogIndex;
    this.previous = last;
    this.receivedAtMs = nowMs;
  }

  get sizes(): Readonly<Record<'inFlight' | 'inFlightBytes', number>> {
    return { inFlight: this.#inFlight.length, inFlightBytes: this.#inFlightBytes };
  }

  get hasCapacity(): boolean {
    return this.state === 'probe' ? !this.#isProbeSent : this.#inFlightBytes < IN_FLIGHT_BYTES_MAX;
  }

  /** Records that `entries`, which begin at `next`, were sent to the follower. */
  sent(entries: readonly Entry[]): void {
    if (this.state === 'probe') {
      this.#isProbeSent = true;
      return;
    }
    const last = entries.at(-1);
    if (last === undefined) return;
    const bytes = measureEntries(entries).bytes + entries.length * ENTRY_OVERHEAD_BYTES;
    this.previous = entryIdOf(last);
    this.next = (this.previous.index + 1) as LogIndex;
    this.#inFlight.push({ last: this.previous.index, bytes });
    this.#inFlightBytes += bytes;
  }

  /**
   * "If successful: update nextIndex and matchIndex for follower." `entryId` identifies the entry at `matched`; null if
   * its id is not in memory.
   */
  matched(matched: LogIndex, entryId: RaftEntryId | null): void {
    if (matched > this.match) this.match = matched;
    if (this.state === 'replicate') return this.#freeAcknowledged();
    // A response for a lower index than the probed one does not answer the probe.
    if (matched < this.next - 1) return;
    this.state = 'replicate';
    this.#isProbeSent = false;
    this.#moveTo(matched, entryId);
  }

  #freeAcknowledged(): void {
    let acknowledged = 0;
    for (const { last, bytes } of this.#inFlight) {
      if (last > this.match) break;
      this.#inFlightBytes -= bytes;
      acknowledged++;
    }
    this.#inFlight.splice(0, acknowledged);
  }

  /**
   * "If AppendEntries fails because of log inconsistency: decrement nextIndex and retry." Instead of decrementing by
   * one, `next` jumps to the entry after `agreeing`. Outdated answers change nothing.
   */
  rejected(agreeing: LogIndex, entryId: RaftEntryId | null): void {
    const highest = this.state === 'probe' ? this.next - 2 : this.next - 1;
    if (agreeing >= this.match && agreeing <= highest) this.#probeAt(agreeing, entryId);
  }

  /** The link was re-established, so messages in flight may be lost. */
  reconnected(entryId: RaftEntryId | null): void {
    if (this.match > 0) this.#probeAt(this.match, entryId);
    else this.#isProbeSent = false;
  }

  #probeAt(agreeing: LogIndex, entryId: RaftEntryId | null): void {
    this.state = 'probe';
    this.#isProbeSent = false;
    this.#inFlight.length = 0;
    this.#inFlightBytes = 0;
    this.#moveTo(agreeing, entryId);
  }

  #moveTo(previous: LogIndex, entryId: RaftEntryId | null): void {
    this.next = (previous + 1) as LogIndex;
    this.previous = entryId;
  }
}
