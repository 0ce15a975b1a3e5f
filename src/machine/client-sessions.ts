/**
 * The sessions of one client key (C2): one for each process that uses the key, and one of the key itself, which clients
 * of earlier releases share.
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
import type { Execution } from './execution.ts';
import { PROCESSES_HEAD, processesKey, processKey, requestKey, SLOT, slotKey } from './layout.ts';
import type { ExecutedRequest, ProcessesHead, Slot } from './layout.ts';
import type { MachineRequest, RequestId } from './machine.ts';
import type { Overlay } from './overlay.ts';
import { Session } from './session.ts';
import type { Judgement } from './session.ts';

const NUMBER_MAX = (1n << 64n) - 1n;

type Numbered = Pick<MachineRequest, 'session' | 'first' | 'acknowledged' | 'commands'>;

/**
 * Whether the request's numbers are valid. In the key's own session they must lie within the window above the
 * acknowledged number. In the session of a process they must only lie above it.
 */
export function isSound({ session, first, acknowledged, commands }: Numbered): boolean {
  if (commands.length < 1 || commands.length > limits.commandsPerRequestMax) return false;
  const last = first + BigInt(commands.length) - 1n;
  const isNear = last <= acknowledged + BigInt(limits.sessionWindow);
  return last <= NUMBER_MAX && (session === undefined ? isNear : first > acknowledged);
}

export class ClientSessions {
  readonly #client: string;
  readonly #own: Session;
  readonly #processes: Map<string, Session>;
  #head: ProcessesHead;
  /** How many requests the sessions of all processes remember. */
  #remembered: number;

  constructor(
    client: string,
    own: Session,
    processes: ReadonlyMap<string, Session> = new Map(),
    head: ProcessesHead = { newest: 0n, forgotten: 0n },
  ) {
    this.#client = client;
    this.#own = own;
    this.#processes = new Map(processes);
    this.#head = head;
    this.#remembered = [...processes.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** A copy for speculative execution, which may be discarded. */
  copy(): ClientSessions {
    const processes = [...this.#processes].map(([id, session]) => [id, session.copy()] as const);
    return new ClientSessions(this.#client, this.#own.copy(), new Map(processes), this.#head);
  }

  /**
   * `acknowledged`: the number up to which everything is acknowledged in the key's own session. `executed`: the highest
   * number of any request.
   */
  get numbers(): { readonly acknowledged: bigint; readonly executed: bigint } {
    const { floor, highest } = this.#own.head;
    const all = [...this.#processes.values()].map(({ head }) => head.highest);
    const { newest, forgotten } = this.#head;
    const executed = [highest, newest, forgotten, ...all].reduce((a, b) => (a > b ? a : b));
    return { acknowledged: floor, executed };
  }

  /** The session executes no more requests at or below this sequence number. */
  floorOf(session: string | undefined): bigint {
    return this.#sessionOf(session)?.head.floor ?? 0n;
  }

  #sessionOf(session: string | undefined): Session | undefined {
    return session === undefined ? this.#own : this.#processes.get(session);
  }

  judge({ session, first, count, digest }: Omit<RequestId, 'client'>): Judgement {
    const judgement = this.#sessionOf(session)?.judge(first, count, digest);
    if (session === undefined || (judgement && judgement.type !== 'new'))
      return judgement ?? { type: 'new' };
    if (judgement === undefined && first <= this.#head.forgotten)
      return { type: 'void', code: 'too-old' };
    return first <= this.#head.newest ? { type: 'void', code: 'superseded' } : { type: 'new' };
  }

  /** Records a new request and its results. */
  record({ session, acknowledged }: Numbered, slot: Slot, execution: Execution): void {
    const { state, sessions } = execution;
    const { request } = slot;
    const used = this.#sessionOf(session) ?? this.#begin(session as string, acknowledged, state);
    sessions.add(used);
    state.put(keyOf(used, session, request), SLOT.encode(state.arena, slot));
    const passed = used.record(request, acknowledged);
    // In the key's own session, later requests overwrite the slots, so nothing has to be deleted.
    if (session === undefined)
      return assert(used.size <= limits.sessionWindow, 'a session keeps one window');
    const oldest = used.size > limits.processRequestsMax ? used.forgetOldest() : [];
    this.#remembered++;
    this.#forget(used, [...passed, ...oldest], state);
    while (this.#remembered > limits.clientRequestsMax) this.#end(this.#leastUsed(), execution);
  }

  #begin(id: string, acknowledged: bigint, state: Overlay): Session {
    const { newest, forgotten } = this.#head;
    const session = new Session(processKey(this.#client, id), { floor: forgotten, highest: 0n });
    this.#processes.set(id, session);
    if (acknowledged > newest) this.#note({ newest: acknowledged, forgotten }, state);
    return session;
  }

  #note(head: ProcessesHead, state: Overlay): void {
    this.#head = head;
    state.put(processesKey(this.#client), PROCESSES_HEAD.encode(state.arena, head));
  }

  #forget({ key }: Session, requests: readonly ExecutedRequest[], state: Overlay): void {
    for (const { last } of requests) state.delete(requestKey(key, last));
    this.#remembered -= requests.length;
  }

  /**
   * The session whose newest request has the lowest number. Unlike the order of access in memory, this is the same on
   * all nodes.
   */
  #leastUsed(): readonly [string, Session] {
    return [...this.#processes].reduce((a, b) => {
      const order = a[1].head.highest - b[1].head.highest;
      return order < 0n || (order === 0n && a[0] < b[0]) ? a : b;
    });
  }

  #end([id, session]: readonly [string, Session], { state, sessions }: Execution): void {
    const { newest, forgotten } = this.#head;
    const { highest } = session.head;
    this.#forget(session, session.executed, state);
    state.delete(session.key);
    sessions.delete(session);
    this.#processes.delete(id);
    this.#note({ newest, forgotten: highest > forgotten ? highest : forgotten }, state);
  }

  /**
   * The results of a duplicate request. Null if the session has evicted the request since, or another request has taken
   * its slot.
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
    const slot = SLOT.decode(key, record);
    return slot.request.digest === request.digest ? slot.results : null;
  }
}

function keyOf(
  { key }: Session,
  session: string | undefined,
  { last }: ExecutedRequest,
): Uint8Array {
  return session === undefined ? slotKey(key, last) : requestKey(key, last);
}
