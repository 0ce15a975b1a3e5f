/**
 * L2: decides when a node reads the rest of a client's large frame, an _upload_. The other uploads wait in their
 * sockets. Otherwise one turn of the event loop would read a megabyte from each client, while the peers wait.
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
/** An upload occupies its slot for at most this many checks, so that trickling bytes blocks nobody permanently. */
export const SLOT_CHECKS = 30;
/**
 * Once an upload has waited for this many checks, its caller is about to give up. In order of arrival, all uploads would
 * then be too late. So the newest go first (adaptive LIFO), but one in `OLDEST_EVERY` is the oldest, and none starves.
 */
export const OVERLOAD_CHECKS = 15;
export const OLDEST_EVERY = 8;

type UploadConnection = Pick<Connection, 'partialBytes' | 'progressBytes' | 'suspend' | 'resume'>;

export interface UploadSchedulerDeps {
  /** Whether the replica has space for a large frame of this client. */
  readonly acceptsUpload: (client: ClientId) => boolean;
  /** Runs `callback` after `ms`, or after this turn of the event loop if that is 0. */
  readonly schedule?: (callback: () => void, ms: number) => void;
}

interface Upload {
  readonly client: ClientId;
  readonly connection: UploadConnection;
  /** An upload whose slot has expired continues without one, until the bound on buffers ends it. */
  slot: 'awaited' | 'taken' | 'expired';
  /** How many checks have found it waiting for its slot, and then how many have found it running. */
  checks: number;
}

interface UploadsOfClient {
  readonly uploads: Map<UploadConnection, Upload>;
  slots: number;
}

export class UploadScheduler {
  readonly #deps: Required<UploadSchedulerDeps>;
  /** In round-robin order: a client moves to the end when one of its uploads begins. */
  readonly #clients = new Map<ClientId, UploadsOfClient>();
  readonly #suspended = new Set<Upload>();
  #slots = 0;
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
    const own: UploadsOfClient = this.#clients.get(client) ?? { uploads: new Map(), slots: 0 };
    const upload = own.uploads.get(connection) ?? {
      client,
      connection,
      slot: 'awaited',
      checks: 0,
    };
    this.#clients.set(client, own);
    own.uploads.set(connection, upload);
    this.#turnBytes += bytes;
    this.#scheduleTurn(0);
    const mayContinue =
      (upload.slot !== 'awaited' || this.#suspended.size === 0) &&
      this.#turnBytes < limits.turnBytes &&
      this.#deps.acceptsUpload(client);
    if (mayContinue && this.#takeSlot(own, upload)) return;
    this.#suspended.add(upload);
    connection.suspend();
  }

  /** Called when a connection has completed a frame, or has ended. */
  onEnd(client: ClientId, connection: UploadConnection): void {
    const own = this.#clients.get(client);
    const upload = own?.uploads.get(connection);
    if (own === undefined || upload === undefined) return;
    this.#freeSlot(own, upload);
    if (this.#suspended.delete(upload)) connection.resume();
    own.uploads.delete(connection);
    if (own.uploads.size === 0) this.#clients.delete(client);
  }

  /** Called every second. Frees the slots of stalled and very slow uploads. */
  check(): void {
    this.#isOverloaded = false;
    for (const own of this.#clients.values())
      for (const upload of own.uploads.values()) {
        if (upload.slot === 'awaited' && ++upload.checks >= OVERLOAD_CHECKS)
          this.#isOverloaded = true;
        if (this.#suspended.has(upload)) continue;
        if (++upload.checks >= SLOT_CHECKS || upload.connection.progressBytes === 0)
          this.#freeSlot(own, upload);
      }
  }

  /** Returns whether the upload may run. A client always gets its equal share of the slots, whatever others have taken. */
  #takeSlot(own: UploadsOfClient, upload: Upload): boolean {
    if (upload.slot !== 'awaited') return true;
    const share = Math.floor(limits.uploadsMax / this.#clients.size);
    if (this.#slots >= limits.uploadsMax && own.slots >= share) return false;
    upload.slot = 'taken';
    upload.checks = 0;
    this.#started++;
    own.slots++;
    this.#slots++;
    this.#clients.delete(upload.client);
    this.#clients.set(upload.client, own);
    return true;
  }

  #freeSlot(own: UploadsOfClient, upload: Upload): void {
    if (upload.slot !== 'taken') return;
    upload.slot = 'expired';
    own.slots--;
    this.#slots--;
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
      ({ slot, client }) => slot !== 'awaited' && acceptsUpload(client),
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
        for (const upload of inOrder(own.uploads.values()))
          if (upload.slot === 'awaited' && this.#takeSlot(own, upload)) return [upload];
    return [];
  }
}

function scheduleOnEventLoop(callback: () => void, ms: number): void {
  if (ms === 0) setImmediate(callback);
  else setTimeout(callback, ms);
}
