/**
 * X2: each entry deletes a limited number of expired records, and that limit must be the same in all releases. The
 * remaining records use space and the read budget of scans. So if they may have caused a failure, the client adds
 * entries that delete more, and retries.
 */
import { concatBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import { blockingSetValue } from '../consensus/model/quorum.ts';
import { decodeCommand, type KeyValueCommand, type ScanCommand } from '../key-value/command.ts';
import { valuesWrittenBy } from '../key-value/permission.ts';
import { parseStatusReport } from '../wire/report.ts';
import type { AnswerByCommand } from './answers.ts';
import type { ReadablePage, ReadOptions, ReceiptOptions } from './api.ts';
import type { ClientEngine } from './engine.ts';
import { TangaroaError } from './errors.ts';
import { clientError } from './explain.ts';
import type { CallOptions } from './ports.ts';
import { fetchAllStatuses, STATUS_TIMEOUT_MS } from './status.ts';

/** The most entries between two attempts. Together they delete twice as many records as a scan can read. */
const ENTRIES_MAX = 64;

export class ExpirySweeper {
  readonly #engine: ClientEngine;
  /** The last entry that left expired records, according to f+1 voters. */
  #leftAt = 0;
  /** The status query in flight, and the next one, which all later callers share. */
  #asking: Promise<boolean> = Promise.resolve(true);
  #next: Promise<boolean> | null = null;

  constructor(engine: ClientEngine) {
    this.#engine = engine;
  }

  /** Orders a command. It fails with `no-space` only if unexpired values use up the space. */
  order<C extends KeyValueCommand>(
    command: C,
    options?: ReceiptOptions,
  ): Promise<AnswerByCommand[C['type']]> {
    const { pipeline, deadlines } = this.#engine;
    const bytes = pipeline.encode(command);
    const remaining = deadlines.within(options);
    const attempt = (type: C['type'], round: number): Promise<AnswerByCommand[C['type']]> => {
      const before = this.#leftAt;
      return pipeline
        .send(type, bytes, round === 0 ? options : remaining())
        .catch(async (error: unknown) => {
          const isFull = error instanceof TangaroaError && error.code === 'no-space';
          const decoded = isFull ? decodeCommand(bytes) : null;
          const [written] = decoded?.ok === true ? valuesWrittenBy(decoded.value) : [];
          if (written === undefined || !(await this.#sweep(written.key, before, round, remaining)))
            throw error;
          return attempt(type, round + 1);
        });
    };
    return attempt(command.type, 0);
  }

  /**
   * Rereads a page while expired records may have shortened it. With `mayBeShort`, a timeout returns the short page and
   * does not throw.
   */
  async page(
    scan: ScanCommand,
    options: ReadOptions | undefined,
    mayBeShort: boolean,
    read: (options: ReadOptions | undefined) => Promise<ReadablePage>,
  ): Promise<ReadablePage> {
    const remaining = this.#engine.deadlines.within(options);
    let before = this.#leftAt;
    let page = await read(options);
    // A local read does not use the log, so it adds no entries.
    if (options?.consistency === 'local') return page;
    try {
      for (let round = 0; page.next !== null && page.items.length < scan.limit; round++) {
        if (!(await this.#sweep(scan.start, before, round, remaining))) break;
        before = this.#leftAt;
        page = await read(remaining());
      }
    } catch (error) {
      if (!mayBeShort || !(error instanceof TangaroaError && error.code === 'timeout')) throw error;
    }
    return page;
  }

  /**
   * If an entry after `before` has left expired records, adds entries, twice as many in each round. Returns whether it
   * did. `near`: a key that this client may read.
   *
   * @throws TangaroaError
   */
  async #sweep(
    near: Uint8Array,
    before: number,
    round: number,
    remaining: () => CallOptions,
  ): Promise<boolean> {
    if (this.#engine.identity.edition === 1) return false;
    let hasQuorum = await this.#ask();
    // Expired records keep the nodes busy, so their reports may be late.
    while (!hasQuorum && this.#leftAt <= before) {
      await this.#addEntry(near, remaining());
      hasQuorum = await this.#ask();
    }
    if (this.#leftAt <= before) return false;
    for (let left = Math.min(2 ** round, ENTRIES_MAX); left > 0; left--)
      await this.#addEntry(near, remaining());
    return true;
  }

  async #addEntry(near: Uint8Array, { timeoutMs, signal }: CallOptions): Promise<void> {
    const { pipeline } = this.#engine;
    if (timeoutMs === 1)
      throw clientError('timeout', 'the nodes are still deleting expired values', {
        retryable: true,
      });
    // This key has the same prefixes as `near`, so the client may read it. It probably has no value.
    const key = near.length < limits.keyBytesMax ? concatBytes(near, Uint8Array.of(0)) : near;
    await pipeline.send('get', pipeline.encode({ type: 'get', key }), { timeoutMs, signal });
  }

  #ask(): Promise<boolean> {
    this.#next ??= this.#asking.then(() => {
      this.#next = null;
      return (this.#asking = this.#askVoters());
    });
    return this.#next;
  }

  /** Returns whether a quorum has answered. */
  async #askVoters(): Promise<boolean> {
    const { identity, links, reads } = this.#engine;
    const { voters } = identity.configuration;
    const asked = links
      .serving()
      .map(({ id }) => id)
      .filter((id) => voters.includes(id));
    const answers = await fetchAllStatuses(
      reads,
      asked,
      { timeoutMs: STATUS_TIMEOUT_MS, waitForAll: false },
      true,
    );
    const reported = new Map(
      answers.map((each) => [
        each.node,
        each.ok ? parseStatusReport(each.status.report).expiredLeftAt : 0,
      ]),
    );
    const leftAt = blockingSetValue(voters, (id) => reported.get(id) ?? 0);
    this.#leftAt = Math.max(this.#leftAt, leftAt);
    return identity.isQuorum(answers.filter(({ ok }) => ok).map(({ node }) => node));
  }
}
