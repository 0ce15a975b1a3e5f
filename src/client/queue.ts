/** Commands that wait to be sent in a request. */
import { limits } from '../base/limits.ts';
import { decodeCommand } from '../key-value/command.ts';
import type { AdmissionWindow, WaitingCall } from './admission.ts';
import type { CommandType, DecodedReply } from './answers.ts';
import type { CallOptions, ClientOptions } from './ports.ts';
import { notSentError, type TangaroaError } from './errors.ts';
import { queueFullError } from './error-messages.ts';
import type { WaitingCaller } from './deadlines.ts';
import { requireSealedValues } from './refusals.ts';
import type { Sealer } from './sealing/sealer.ts';

const URGENT = Symbol('urgent');

/** C15: marks a call of a lock that must not wait behind this client's backlog. Programs cannot set this mark. */
export function urgent(options: CallOptions): CallOptions {
  return Object.assign({ [URGENT]: true }, options);
}

export function isUrgent(options: CallOptions | undefined): boolean {
  return options !== undefined && URGENT in options;
}

/** Whether a repeated command shares its request with others. */
type RetryMode = 'batched' | 'alone';

/**
 * How to repeat a command whose error other work of its request or entry may have caused. Such a command had no effect.
 * Null if the result is final.
 */
export function retryModeOf(
  type: CommandType,
  result: DecodedReply['result'],
  commandsInRequest: number,
): RetryMode | null {
  const code = result?.type === 'error' ? result.code : null;
  if (code === 'busy') return 'batched';
  // A7: a scan exceeds its bytes only over records that its own entry has deleted, such as expired ones (X2).
  if (code === 'too-many-operations' && type === 'scan') return 'alone';
  const isLimitOfRequest = code === 'result-too-large' || code === 'too-many-operations';
  return isLimitOfRequest && commandsInRequest > 1 ? 'alone' : null;
}

export interface QueuedCommand extends WaitingCall {
  readonly caller: WaitingCaller<DecodedReply>;
  /** R2: whether the command needs a request of its own, so that its receipt shows nothing else. */
  readonly wantsReceipt?: boolean;
  /** C2: how often new processes with the same key have voided a request with this command. */
  superseded?: number;
}

const COMMANDS_MAX = 65_536;
const BYTES_MAX = 67_108_864;

const COMMAND_OVERHEAD_BYTES = 8;
const REQUEST_OVERHEAD_BYTES = 1_024;
const BUNDLE_BYTES_MAX: number = limits.requestBytesMax - REQUEST_OVERHEAD_BYTES;

/** Command types whose results may be large. All commands of a request share one size limit for their results. */
const READING_TYPES: ReadonlySet<CommandType> = new Set<CommandType>([
  'get',
  'scan',
  'transaction',
  'query',
]);
/** The most commands of `READING_TYPES` in one request. This many values of 16 KiB fit into one answer. */
const READS_MAX = 64;

export class CommandQueue<
  C extends WaitingCall & Pick<QueuedCommand, 'wantsReceipt'> = QueuedCommand,
> {
  readonly #window: AdmissionWindow;
  readonly #commandsMax: number;
  readonly #bytesMax: number;
  #commands = new Set<C>();
  /** Commands that are sent first, each in its own request, because their answers did not fit into a shared one. */
  readonly #alone = new Set<C>();
  /**
   * Commands that were answered with `busy` (A7), were voided (C2), or are urgent (C15). They precede new ones, at most
   * `#busyPerRequestMax` in a request.
   */
  readonly #busy = new Set<C>();
  /** C14: commands that later ones have overtaken. Sending them would reverse the order, so they await their timeout. */
  readonly #overtaken = new Set<C>();
  #busyPerRequestMax: number = limits.commandsPerRequestMax;
  #bytes = 0;
  /** C14: whether the last request was full, and left commands behind. They must follow, or the window would not grow. */
  #hasRemainder = false;
  /** The error that the calls of an overload share. */
  #full: { readonly size: number; readonly error: TangaroaError } | null = null;

  constructor({ queueCommandsMax, queueBytesMax }: ClientOptions, window: AdmissionWindow) {
    this.#window = window;
    this.#commandsMax = queueCommandsMax ?? COMMANDS_MAX;
    this.#bytesMax = queueBytesMax ?? BYTES_MAX;
  }

  get size(): number {
    return this.#commands.size + this.#alone.size + this.#busy.size + this.#overtaken.size;
  }

  /** Whether the next request need not wait for more commands. */
  get fillsRequest(): boolean {
    return (
      this.#hasRemainder ||
      this.size >= limits.commandsPerRequestMax ||
      this.#bytes >= BUNDLE_BYTES_MAX ||
      this.#window.fillsBatch(this.size, this.#bytes)
    );
  }

  /** About as many bytes as the next request would have if the window did not limit it. */
  get bundleBytes(): number {
    return this.#bytes * Math.min(1, limits.commandsPerRequestMax / this.size);
  }

  /** The first command of the next request; undefined if the window admits none now (C14). */
  get next(): C | undefined {
    const [next] = this.#window.admit(this.inOrder(), { calls: this.size, bytes: this.#bytes });
    return next;
  }

  *inOrder(): Generator<C, void, undefined> {
    yield* this.#alone;
    yield* this.#busy;
    yield* this.#commands;
  }

  /** Where a request that begins with `first` gets its commands, and how many it may take. */
  #sourceOf(first: C): { readonly commands: ReadonlySet<C>; readonly countMax: number } {
    if (this.#alone.has(first)) return { commands: this.#alone, countMax: 1 };
    if (this.#busy.has(first)) return { commands: this.#busy, countMax: this.#busyPerRequestMax };
    return { commands: this.#commands, countMax: Infinity };
  }

  /**
   * Halves the batches of repeated commands after a request that did not fit into its entry, and doubles them after one
   * that did. Otherwise expensive commands would be sent, and stored in the log, again for each few that succeed.
   */
  onExecuted(commandsInRequest: number, wasBusy: boolean): void {
    this.#busyPerRequestMax = wasBusy
      ? Math.ceil(commandsInRequest / 2)
      : Math.min(2 * this.#busyPerRequestMax, limits.commandsPerRequestMax);
  }

  /** @throws TangaroaError if the queue has no capacity for a command of this size and timeout */
  checkCapacity(bytes: number, timeoutMs: number): void {
    if (bytes > this.#bytesMax)
      throw notSentError(
        'value-too-large',
        `a command has ${bytes} bytes, but the queue of this client holds at most ${this.#bytesMax} (queueBytesMax)`,
      );
    const { size } = this;
    const fits = size < this.#commandsMax && this.#bytes + bytes <= this.#bytesMax;
    if (fits && !this.#window.refuses(size, timeoutMs)) return;
    if (this.#full?.size !== size) this.#full = { size, error: queueFullError(size) };
    throw this.#full.error;
  }

  add(command: C, retry?: RetryMode): void {
    if (retry === undefined) this.#commands.add(command);
    else (retry === 'alone' ? this.#alone : this.#busy).add(command);
    this.#bytes += command.bytes.length;
  }

  /** Returns whether the command was waiting. */
  delete(command: C): boolean {
    const wasWaiting =
      this.#commands.delete(command) ||
      this.#alone.delete(command) ||
      this.#busy.delete(command) ||
      this.#overtaken.delete(command);
    if (wasWaiting) this.#bytes -= command.bytes.length;
    return wasWaiting;
  }

  /**
   * Takes the commands of the next request: at most `countMax`, of which at most `readsMax` may have large results.
   * There are none if the window admits none.
   */
  take(countMax: number, readsMax: number = READS_MAX): readonly C[] {
    const { next } = this;
    if (next === undefined) return [];
    const source = this.#sourceOf(next);
    const admitted = this.#window.admit(source.commands, { calls: this.size, bytes: this.#bytes });
    const bundle = this.#bundle(admitted, Math.min(countMax, source.countMax), readsMax);
    if (source.commands === this.#commands) this.#setAsideOvertaken(bundle);
    const bytesBefore = this.#bytes;
    for (const command of bundle) this.delete(command);
    const isFull =
      bundle.filter(({ type }) => READING_TYPES.has(type)).length === readsMax ||
      this.#window.fillsBatch(bundle.length, bytesBefore - this.#bytes);
    this.#hasRemainder = isFull && this.size > 0;
    // The set is copied, because V8's sets keep removed items until the next full garbage collection, which cost a
    // quarter of a write's time.
    if (this.#commands.size < 1_024) this.#commands = new Set(this.#commands);
    return bundle;
  }

  #setAsideOvertaken(bundle: readonly C[]): void {
    const timeouts = new Set(bundle.map(({ caller }) => caller.timeoutMs));
    let taken = 0;
    for (const command of this.#commands) {
      if (taken === bundle.length) return;
      if (command === bundle[taken]) taken++;
      else if (timeouts.has(command.caller.timeoutMs)) {
        this.#commands.delete(command);
        this.#overtaken.add(command);
      }
    }
  }

  get all(): readonly C[] {
    return [...this.#overtaken, ...this.inOrder()];
  }

  takeAll(): readonly C[] {
    const { all } = this;
    for (const command of all) this.delete(command);
    return all;
  }

  #bundle(commands: Iterable<C>, countMax: number, readsMax: number): C[] {
    const bundle: C[] = [];
    let bytes = 0;
    let reads = 0;
    for (const command of commands) {
      bytes += command.bytes.length + COMMAND_OVERHEAD_BYTES;
      if (READING_TYPES.has(command.type)) reads++;
      const isFull = bytes > BUNDLE_BYTES_MAX || reads > readsMax || bundle.length >= countMax;
      const isApart = command.wantsReceipt === true || bundle[0]?.wantsReceipt === true;
      if ((isFull || isApart) && bundle.length > 0) break;
      bundle.push(command);
    }
    return bundle;
  }
}

/**
 * Q4: rejects queued writes of plain values under sealed prefixes. Such writes can be in the queue if the client
 * started with an outdated configuration, and learned of the prefix only on connecting.
 */
export function rejectUnsealedWrites(
  waiting: CommandQueue,
  prefixes: readonly string[],
  sealer?: Sealer,
): void {
  if (prefixes.length === 0) return;
  for (const command of waiting.all) {
    const decoded = command.type === 'command' ? null : decodeCommand(command.bytes);
    try {
      if (decoded?.ok === true) requireSealedValues(decoded.value, prefixes, sealer);
    } catch (error) {
      waiting.delete(command);
      command.caller.reject(error as TangaroaError);
    }
  }
}
