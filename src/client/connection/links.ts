/** The links to all members of the configuration, and the errors that explain why some are unavailable. */
import { dialDelayMs } from '../../base/redial.ts';
import type { Member } from '../../consensus/model/configuration.ts';
import type { HandshakeRejectCode } from '../../consensus/model/handshake.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import {
  describeMissing,
  type ErrorOutcome,
  type MissingNode,
  type TangaroaError,
} from '../errors.ts';
import type { CancelReason } from '../deadlines.ts';
import {
  resultsDivergedError,
  clientError,
  neverSentError,
  supersededError,
} from '../error-messages.ts';
import { ClientLink, FINAL_REJECT_CODES, type ClientLinkDeps } from './link.ts';

/** The state of an operation when its caller gave up. */
interface OperationState {
  /** `unknown` for a write that was sent. A read is always `not-applied`. */
  readonly outcome?: 'not-applied' | 'unknown';
  readonly isOverloaded?: boolean;
  /** C4: whether a large request may still be on its way to the nodes. */
  readonly isInTransit?: boolean;
  /** Nodes that executed the request and answered differently. */
  readonly disagreeing?: readonly NodeId[];
  /** C2: how often new processes with the same key have voided the request. */
  readonly superseded?: number;
  /** C14: whether the operation waited in this client, while others were answered. */
  readonly wasQueued?: boolean;
}

/**
 * L1: Rejects end the calls of a client whose links have worked only after this time without a link, so that a passing
 * fault of the network does not.
 */
const REJECTED_MS = 8_000;
/** How long the calls of a removed client wait for the dial that they have caused. */
const CALL_DIAL_WAIT_MS = 2_000;

/** L6: a dial that a removed client has made for a call. */
interface CallDial {
  readonly link: ClientLink;
  readonly atMs: number;
  /** How many such dials preceded it since the removal. */
  readonly earlier: number;
}

const UNREACHABLE_ADVICE = 'Start them, or wait for them with a longer timeout';
const IN_TRANSIT_ADVICE =
  'A large request may still be on its way to them: on a slow network, allow a longer timeout';
const REJECTED_ADVICE = 'They are running but refuse this client: fix the reasons above';

export class ClientLinkSet {
  readonly #deps: ClientLinkDeps;
  #all: readonly ClientLink[] = [];
  /** Until this time, no Reject is final. */
  #patientUntilMs = -Infinity;
  /** The error that the calls of an overload share. */
  #neverSent: { readonly within: string; readonly error: TangaroaError } | null = null;
  #callDial: CallDial | null = null;

  constructor(deps: ClientLinkDeps) {
    this.#deps = deps;
    this.onNewEpoch();
  }

  get all(): readonly ClientLink[] {
    return this.#all;
  }

  /** C4: connects to the members of the newest configuration. */
  onNewEpoch(): void {
    const { members } = this.#deps.identity.configuration;
    const kept = (member: Member): ClientLink | undefined =>
      this.#all.find(({ member: of }) => of.id === member.id && of.address === member.address);
    const all = members.map((member) => kept(member) ?? new ClientLink(member, this.#deps));
    for (const link of this.#all)
      if (all.includes(link)) link.onNewEpoch();
      else link.close();
    this.#all = all;
    if (!this.#deps.identity.isRemoved) this.#callDial = null;
  }

  get(node: NodeId | null): ClientLink | null {
    return this.all.find(({ id }) => id === node) ?? null;
  }

  sendToAll(frame: Uint8Array): void {
    for (const link of this.all) link.send(frame);
  }

  linkDown(): void {
    this.#patientUntilMs = this.#deps.clock.monotonicMs() + REJECTED_MS;
  }

  /** L6: called while a removed client has a call. One node can prove that the client is listed again. */
  dialForCall(nowMs: number): void {
    const last = this.#callDial;
    if (last !== null && nowMs < last.atMs + dialDelayMs(last.earlier, 1, Infinity)) return;
    const pausing = this.all.filter(({ isPausing }) => isPausing);
    if (pausing.length === 0) return;
    const link = this.#deps.random.pick(pausing);
    link.endPause();
    this.#callDial = { link, atMs: nowMs, earlier: last === null ? 0 : last.earlier + 1 };
  }

  tick(nowMs: number): void {
    for (const link of this.all) link.tick(nowMs);
  }

  close(): void {
    for (const link of this.all) link.close();
  }

  missing(): readonly MissingNode[] {
    return this.all.flatMap(({ id, member, whyMissing }) =>
      whyMissing === null ? [] : [{ node: id, address: member.address, ...whyMissing }],
    );
  }

  /** Whether all missing nodes are running, and refuse this client for reasons that an operator must remove. */
  #isRejected(): boolean {
    return this.missing().every(
      ({ code }) => code === 'version' || code === 'certificate' || code === 'too-many-connections',
    );
  }

  #adviceWithoutQuorum({ isInTransit = false }: OperationState): string {
    const connected = this.all.filter(({ isUp }) => isUp).map(({ id }) => id);
    if (isInTransit && this.#deps.identity.isQuorum(connected)) return IN_TRANSIT_ADVICE;
    return this.#isRejected() ? REJECTED_ADVICE : UNREACHABLE_ADVICE;
  }

  serving(): readonly ClientLink[] {
    return this.all.filter(({ whyMissing }) => whyMissing === null);
  }

  hasQuorum(): boolean {
    return this.#deps.identity.isQuorum(this.serving().map(({ id }) => id));
  }

  /** Returns an error if waiting cannot help, because the nodes reject this client. */
  permanentFault(outcome: ErrorOutcome): TangaroaError | null {
    return this.#mayBeServed() ? null : this.#rejectionError(outcome);
  }

  /**
   * L1: Rejects are unsigned, and the network can forge them. So they are final only if the configuration proves this
   * client's removal, or if no node accepts it.
   */
  #mayBeServed(): boolean {
    const { identity, clock } = this.#deps;
    const dial = this.#callDial;
    if (identity.isRemoved)
      return dial?.link.isPausing === false && clock.monotonicMs() < dial.atMs + CALL_DIAL_WAIT_MS;
    return (
      clock.monotonicMs() < this.#patientUntilMs ||
      this.all.some((link) => link.isUp || link.isConnecting || link.isRejectInDoubt)
    );
  }

  /** Returns an error if the nodes that reject this client for one reason leave no quorum. */
  #rejectionError(outcome: ErrorOutcome): TangaroaError | null {
    const isRejected = (code: HandshakeRejectCode): boolean =>
      !this.#deps.identity.isQuorum(
        this.all.filter(({ whyMissing }) => whyMissing?.code !== code).map(({ id }) => id),
      );
    const code = FINAL_REJECT_CODES.find(isRejected);
    if (code === undefined) return null;
    const missing = this.missing();
    const detail = { outcome, missing, retryable: this.#mayBeServed() };
    if (code === 'unknown-id') {
      const { name } = this.#deps.identity.client;
      const message = `the nodes do not list the client ${name}: ${describeMissing(missing)}`;
      return clientError('unknown-client', message, detail);
    }
    return clientError(
      'wrong-cluster',
      'the nodes at these addresses belong to another cluster than the genesis document given here, as after a restore: ' +
        `use the genesis document of their data directories. ${describeMissing(missing)}`,
      detail,
    );
  }

  explainNoAnswer(why: CancelReason, state: OperationState = {}): TangaroaError {
    const { outcome = 'not-applied', isOverloaded = false, wasQueued = false } = state;
    const { disagreeing = [], superseded = 0 } = state;
    if (why.type === 'aborted')
      return clientError('aborted', 'aborted', { outcome, retryable: true, cause: why.reason });
    const fault = this.#rejectionError(outcome);
    if (fault !== null) return fault;
    const missing = this.missing();
    const within = `within ${why.afterMs} ms`;
    if (!this.hasQuorum())
      return clientError(
        'no-quorum',
        `no quorum ${within}: ${missing.length} of ${this.all.length} nodes are unavailable: ${describeMissing(missing)}. ` +
          this.#adviceWithoutQuorum(state),
        { outcome, retryable: true, missing },
      );
    if (isOverloaded)
      return clientError(
        'overloaded',
        `the nodes were overloaded, and did not accept the request ${within}: send less at once, or wait longer`,
        { outcome, retryable: true },
      );
    if (disagreeing.length > 0)
      return resultsDivergedError(disagreeing, outcome === 'unknown' ? 'applied' : outcome);
    if (superseded > 0)
      return supersededError(this.#deps.identity.client.name, superseded, within, outcome);
    if (wasQueued) {
      if (this.#neverSent?.within !== within)
        this.#neverSent = { within, error: neverSentError(within) };
      return this.#neverSent.error;
    }
    return clientError(
      'timeout',
      (run) =>
        `too few nodes answered ${within}, though a quorum is connected: \`${run.asClient('status')}\` shows whether they agree on a leader`,
      { outcome, retryable: true, missing },
    );
  }
}
