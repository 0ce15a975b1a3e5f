/**
 * The sessions of one client key (C2): one for each process that uses the key, and one of the key itself, which clients
 * without a session of their own share.
 *
 * The session of a process begins with its first request. Sequence numbers are timestamps. The first request's
 * acknowledgement applies to the whole key: it voids the unexecuted requests that other processes signed earlier. So no
 * request of a crashed process is executed late. A process that still runs signs its commands again.
 *
 * Nodes remember a bounded number of requests per key. Beyond that, they evict the least recently used session.
 * From then on, a request of an unknown session is void unless its numbers are above those of the evicted one.
 */
import { assert } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { MachineDatabase } from './database.ts';
import type { EntryExecutionState } from './execution.ts';
import {
  PROCESS_SESSIONS_LAYOUT,
  processSessionsDbPrefix,
  processSessionDbKey,
  sessionRequestDbKey,
  SESSION_REQUEST_LAYOUT,
  sessionSlotDbKey,
  type ExecutedRequest,
  type ProcessSessionsHeader,
  type SessionRequestRecord,
} from './layout.ts';
import type { RequestToExecute, RequestId } from './machine.ts';
import type { WriteOverlay } from './overlay.ts';
import { ClientSession, type RequestDedupResult } from './session.ts';

const NUMBER_MAX = (1n << 64n) - 1n;

type Numbered = Pick<RequestToExecute, 'session' | 'first' | 'acknowledged' | 'commands'>;

/**
 * Whether the request's sequence numbers are valid. In a per-process session they must be above the acknowledged
 * number. In the shared session of the client key they must be at most `limits.sessionWindow` above it.
 */
export function hasValidSequenceNumbers({
  session,
  first,
  acknowledged,
  commands,
}: Numbered): boolean {
  if (commands.length < 1 || commands.length > limits.commandsPerRequestMax) return false;
  const last = first + BigInt(commands.length) - 1n;
  const isNear = last <= acknowledged + BigInt(limits.sessionWindow);
  return last <= NUMBER_MAX && (session === undefined ? isNear : first > acknowledged);
}

export class ClientSessions {
  readonly #client: string;
  readonly #own: ClientSession;
  readonly #processes: Map<string, ClientSession>;
  #head: ProcessSessionsHeader;
  #processRequestCount: number;

  constructor(
    client: string,
    own: ClientSession,
    processes: ReadonlyMap<string, ClientSession> = new Map(),
    head: ProcessSessionsHeader = { newest: 0n, forgotten: 0n },
  ) {
    this.#client = client;
    this.#own = own;
    this.#processes = new Map(processes);
    this.#head = head;
    this.#processRequestCount = [...processes.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** A copy for speculative execution, which may be discarded. */
  copy(): ClientSessions {
    const processes = [...this.#processes].map(([id, session]) => [id, session.copy()] as const);
    return new ClientSessions(this.#client, this.#own.copy(), new Map(processes), this.#head);
  }

  /**
   * `acknowledged` is the highest acknowledged sequence number in the client key's shared session. `executed` is the
   * highest sequence number in any of the key's sessions.
   */
  get numbers(): { readonly acknowledged: bigint; readonly executed: bigint } {
    const { floor, highest } = this.#own.head;
    const all = [...this.#processes.values()].map(({ head }) => head.highest);
    const { newest, forgotten } = this.#head;
    const executed = [highest, newest, forgotten, ...all].reduce((a, b) => (a > b ? a : b));
    return { acknowledged: floor, executed };
  }

  /** The session's floor: it executes no more requests with a sequence number at or below this one. */
  floorOf(session: string | undefined): bigint {
    return this.#sessionOf(session)?.head.floor ?? 0n;
  }

  #sessionOf(session: string | undefined): ClientSession | undefined {
    return session === undefined ? this.#own : this.#processes.get(session);
  }

  classify({ session, first, count, digest }: Omit<RequestId, 'client'>): RequestDedupResult {
    const status = this.#sessionOf(session)?.classify(first, count, digest);
    if (session === undefined || (status && status.type !== 'new'))
      return status ?? { type: 'new' };
    if (status === undefined && first <= this.#head.forgotten)
      return { type: 'void', code: 'too-old' };
    return first <= this.#head.newest ? { type: 'void', code: 'superseded' } : { type: 'new' };
  }

  record(
    { session, acknowledged }: Numbered,
    slot: SessionRequestRecord,
    execution: EntryExecutionState,
  ): void {
    const { state, sessions } = execution;
    const { request } = slot;
    const used = this.#sessionOf(session) ?? this.#begin(session as string, acknowledged, state);
    sessions.add(used);
    state.put(keyOf(used, session, request), SESSION_REQUEST_LAYOUT.encode(state.arena, slot));
    const passed = used.record(request, acknowledged);
    // The client key's shared session needs no deletions, because later requests overwrite the records in its ring of
    // slots.
    if (session === undefined)
      return assert(used.size <= limits.sessionWindow, 'a session keeps one window');
    const oldest = used.size > limits.processRequestsMax ? used.forgetOldest() : [];
    this.#processRequestCount++;
    this.#forget(used, [...passed, ...oldest], state);
    while (this.#processRequestCount > limits.clientRequestsMax)
      this.#evict(this.#leastUsed(), execution);
  }

  #begin(id: string, acknowledged: bigint, state: WriteOverlay): ClientSession {
    const { newest, forgotten } = this.#head;
    const session = new ClientSession(processSessionDbKey(this.#client, id), {
      floor: forgotten,
      highest: 0n,
    });
    this.#processes.set(id, session);
    if (acknowledged > newest) this.#writeHead({ newest: acknowledged, forgotten }, state);
    return session;
  }

  #writeHead(head: ProcessSessionsHeader, state: WriteOverlay): void {
    this.#head = head;
    state.put(
      processSessionsDbPrefix(this.#client),
      PROCESS_SESSIONS_LAYOUT.encode(state.arena, head),
    );
  }

  #forget({ key }: ClientSession, requests: readonly ExecutedRequest[], state: WriteOverlay): void {
    for (const { last } of requests) state.delete(sessionRequestDbKey(key, last));
    this.#processRequestCount -= requests.length;
  }

  /**
   * The session whose newest request has the lowest sequence number. Eviction uses this order, because the order of
   * access in memory differs between nodes.
   */
  #leastUsed(): readonly [string, ClientSession] {
    return [...this.#processes].reduce((a, b) => {
      const order = a[1].head.highest - b[1].head.highest;
      return order < 0n || (order === 0n && a[0] < b[0]) ? a : b;
    });
  }

  #evict(
    [id, session]: readonly [string, ClientSession],
    { state, sessions }: EntryExecutionState,
  ): void {
    const { newest, forgotten } = this.#head;
    const { highest } = session.head;
    this.#forget(session, session.executed, state);
    state.delete(session.key);
    sessions.delete(session);
    this.#processes.delete(id);
    this.#writeHead({ newest, forgotten: highest > forgotten ? highest : forgotten }, state);
  }

  /**
   * The stored results of an executed request, for answering a duplicate. Null if they have since been evicted or
   * overwritten.
   */
  resultsOf(
    session: string | undefined,
    request: ExecutedRequest,
    state: Pick<MachineDatabase, 'getSync'>,
  ): readonly Uint8Array[] | null {
    const used = this.#sessionOf(session);
    if (used === undefined) return null;
    const key = keyOf(used, session, request);
    const record = state.getSync(key);
    if (record === undefined && session !== undefined) return null;
    const slot = SESSION_REQUEST_LAYOUT.decode(key, record);
    return slot.request.digest === request.digest ? slot.results : null;
  }
}

function keyOf(
  { key }: ClientSession,
  session: string | undefined,
  { last }: ExecutedRequest,
): Uint8Array {
  return session === undefined ? sessionSlotDbKey(key, last) : sessionRequestDbKey(key, last);
}
