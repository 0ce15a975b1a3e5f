/**
 * L2: decides when a node reads the rest of a client's large frame, an _upload_. The other uploads wait in their
 * sockets. Otherwise one turn of the event loop would read a megabyte from each client, while the peers wait.
 *
 * Any number of uploads may be under way, so slow ones delay no other. `ClientLinks` bounds their bytes.
 */
import { limits } from '../base/limits.ts';
import type { ClientId } from '../consensus/model/ids.ts';
import { setImmediate, setTimeout } from '../platform/clock.ts';
import type { Connection } from './connection.ts';

/** A frame becomes an upload when more than this has arrived, and it is still incomplete. */
const UPLOAD_BYTES = 65_536;
/** Each resumed socket delivers some bytes, even if it is suspended again at once. */
const RESUMES_PER_TURN = 4;
/** How often to check whether the replica has space again. */
const POLL_MS = 5;
/**
 * Once an upload has waited for this many checks, its caller is about to give up. In order of arrival, all uploads would
 * then be too late. So the newest go first (adaptive LIFO), but one in `OLDEST_EVERY` is the oldest, and none starves.
 */
export const OVERLOAD_CHECKS = 15;
export const OLDEST_EVERY = 8;

type UploadConnection = Pick<Connection, 'partialBytes' | 'suspend' | 'resume'>;

export interface UploadSchedulerDeps {
  /** Whether the replica has space for a large frame of this client. */
  readonly acceptsUpload: (client: ClientId) => boolean;
  /** Runs `callback` after `ms`, or after this turn of the event loop if that is 0. */
  readonly schedule?: (callback: () => void, ms: number) => void;
}

interface Upload {
  readonly client: ClientId;
  readonly connection: UploadConnection;
  hasBegun: boolean;
  /** How many checks have found it waiting to begin. */
  checks: number;
}

type UploadsOfClient = Map<UploadConnection, Upload>;

export class UploadScheduler {
  readonly #deps: Required<UploadSchedulerDeps>;
  /** In round-robin order: a client moves to the end when one of its uploads begins. */
  readonly #clients = new Map<ClientId, UploadsOfClient>();
  readonly #suspended = new Set<Upload>();
  #started = 0;
  #isOverloaded = false;
  #turnBytes = 0;
  #isScheduled = false;

  constructor({ acceptsUpload, schedule = scheduleOnEventLoop }: UploadSchedulerDeps) {
    this.#deps = { acceptsUpload, schedule };
  }

  /** Called after `bytes` were read from a connection. */
  onRead(client: ClientId, connection: UploadConnection, bytes: number): void {
    if (bytes === 0 || connection.partialBytes <= UPLOAD_BYTES) return;
    const own = this.#clients.get(client) ?? new Map<UploadConnection, Upload>();
    const upload = own.get(connection) ?? { client, connection, hasBegun: false, checks: 0 };
    this.#clients.set(client, own);
    own.set(connection, upload);
    this.#turnBytes += bytes;
    this.#scheduleTurn(0);
    const mayContinue =
      (upload.hasBegun || this.#suspended.size === 0) &&
      this.#turnBytes < limits.turnBytes &&
      this.#deps.acceptsUpload(client);
    if (mayContinue) return this.#begin(own, upload);
    this.#suspended.add(upload);
    connection.suspend();
  }

  /** Called when a connection has completed a frame, or has ended. */
  onEnd(client: ClientId, connection: UploadConnection): void {
    const own = this.#clients.get(client);
    const upload = own?.get(connection);
    if (own === undefined || upload === undefined) return;
    if (this.#suspended.delete(upload)) connection.resume();
    own.delete(connection);
    if (own.size === 0) this.#clients.delete(client);
  }

  /** Called every second. */
  check(): void {
    this.#isOverloaded = false;
    for (const upload of this.#suspended)
      if (!upload.hasBegun && ++upload.checks >= OVERLOAD_CHECKS) this.#isOverloaded = true;
  }

  #begin(own: UploadsOfClient, upload: Upload): void {
    if (upload.hasBegun) return;
    upload.hasBegun = true;
    this.#started++;
    this.#clients.delete(upload.client);
    this.#clients.set(upload.client, own);
  }

  #scheduleTurn(ms: number): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#deps.schedule(() => {
      this.#isScheduled = false;
      this.#turnBytes = 0;
      const hasResumed = this.#resumeNext();
      if (this.#suspended.size > 0) this.#scheduleTurn(hasResumed ? 0 : POLL_MS);
    }, ms);
  }

  /** Resumes a few uploads that have begun, or else begins one. Returns whether it did either. */
  #resumeNext(): boolean {
    const { acceptsUpload } = this.#deps;
    const begun = [...this.#suspended].filter(
      ({ hasBegun, client }) => hasBegun && acceptsUpload(client),
    );
    const next = begun.length > 0 ? begun.slice(0, RESUMES_PER_TURN) : this.#beginNext();
    for (const upload of next) {
      this.#suspended.delete(upload);
      upload.connection.resume();
    }
    return next.length > 0;
  }

  #beginNext(): readonly Upload[] {
    const isNewestFirst = this.#isOverloaded && this.#started % OLDEST_EVERY !== 0;
    const inOrder = <T>(all: Iterable<T>): Iterable<T> =>
      isNewestFirst ? [...all].reverse() : all;
    for (const [client, own] of inOrder(this.#clients))
      if (this.#deps.acceptsUpload(client))
        for (const upload of inOrder(own.values())) {
          if (upload.hasBegun) continue;
          this.#begin(own, upload);
          return [upload];
        }
    return [];
  }
}

function scheduleOnEventLoop(callback: () => void, ms: number): void {
  if (ms === 0) setImmediate(callback);
  else setTimeout(callback, ms);
}
