/**
 * Builds the client's errors. Each says what happened, what to do about it, and what is known about the operation's
 * effect.
 */
import { reportBug, type BugLogger } from '../base/bug.ts';
import { formatHint, hintOf, withHint, type Hint, type Invocation } from '../base/hint.ts';
import { limits } from '../base/limits.ts';
import {
  errorText,
  formatList,
  sanitizeRemoteText,
  sanitize,
  stateDivergenceCauses,
} from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import type { RefusalBody, RefusalCode } from '../consensus/model/message.ts';
import type { ErrorResult, ResultCode } from '../machine/error-result.ts';
import {
  asOverloadError,
  TangaroaError,
  type ErrorOutcome,
  type Rejection,
  type TangaroaErrorCode,
  type TangaroaErrorDetail,
} from './errors.ts';

const NOTHING_APPLIED = 'Nothing was applied';
const EFFECT: Readonly<Record<ErrorOutcome, string>> = {
  applied: 'It was applied.',
  'not-applied': `${NOTHING_APPLIED}.`,
  unknown: 'It was sent, so it may have been applied: read before you try again.',
};

/** The message of a failed step, without the claim that nothing was applied, which is false for the whole call. */
export function reasonOf(error: TangaroaError, run: Invocation): string {
  return formatHint(hintOf(error), run).split(` ${NOTHING_APPLIED}`)[0] ?? '';
}

export function clientError(
  code: TangaroaErrorCode,
  message: Hint,
  detail: Partial<TangaroaErrorDetail> = {},
): TangaroaError {
  const { outcome = 'not-applied', retryable = false } = detail;
  const isSafe = outcome === 'not-applied' && retryable;
  const effect = isSafe ? `${NOTHING_APPLIED}; it is safe to try again.` : EFFECT[outcome];
  const text: Hint = (run) => `${formatHint(message, run)}. ${effect}`;
  const error = new TangaroaError(code, formatHint(text), { ...detail, outcome, retryable });
  return typeof message === 'string' ? error : withHint(error, text);
}

/** The error for a command that `nodes` executed with different results. At least one of these nodes is honest. */
export function resultsDivergedError(
  nodes: readonly NodeId[],
  outcome: ErrorOutcome,
): TangaroaError {
  const message: Hint = (run) =>
    `${formatList(nodes)} executed it and answered differently: ${stateDivergenceCauses(run.program)}`;
  return clientError('diverged', message, { outcome });
}

/** Reports an unexpected exception, and returns the error for the call that it ends. */
export function containBug(
  log: BugLogger | undefined,
  cause: unknown,
  outcome: ErrorOutcome,
): TangaroaError {
  reportBug(log, 'a call', cause);
  const message = `this client cannot evaluate an answer because of a bug, which you should report: ${sanitize(errorText(cause))}`;
  return clientError('incompatible', message, { outcome, cause });
}

/** C2: the outcome is unknown, because the write may have been executed before the nodes evicted its session. */
export function sessionEvictedError(): TangaroaError {
  const message =
    'the nodes no longer know the session of this request, since many other ' +
    'processes use the same client key: give some of them their own key';
  return clientError('too-old', message, { outcome: 'unknown' });
}

/** C2: a timeout of a request that was voided `times` times. `within` names the timeout. */
export function supersededError(
  key: string,
  times: number,
  within: string,
  outcome: ErrorOutcome,
): TangaroaError {
  const message =
    `no result ${within}, because other programs that share the client key ${key} voided the request ` +
    `${times === 1 ? 'once' : `${times} times`}: each new process voids the requests that its key has in flight. ` +
    'Give this program its own key, or give a reader key to the programs that only read';
  return clientError('timeout', message, { outcome, retryable: true });
}

/**
 * G3: a query has failed with `error` after a change took effect in `epoch`. What `error` says about its effect is true
 * only of that query. The outcome is `unknown` if the voters have yet to change.
 */
export function unconfirmedChangeError(
  error: TangaroaError,
  epoch: number,
  outcome: 'applied' | 'unknown',
): TangaroaError {
  const { code, missing, cause } = error;
  const state = outcome === 'applied' ? 'took effect' : 'began, and may still complete,';
  const text: Hint = (run) =>
    `the change ${state} in epoch ${epoch}, but the nodes have not answered since: ${reasonOf(error, run)}`;
  const detail = { outcome, retryable: false, missing, cause };
  return withHint(new TangaroaError(code, formatHint(text), detail), text);
}

const REFUSAL_ERRORS = {
  forbidden: ['forbidden', "this client's role does not allow it"],
  'not-sealed': [
    'not-sealed',
    'the cluster accepts only sealed values for this key, and this process has no sealing key',
  ],
  'unknown-client': ['unknown-client', 'the nodes do not list this client'],
  'too-large': ['value-too-large', 'the request is too large'],
  'not-a-counter': [
    'wrong-type',
    'the value is bytes, not a counter: put a counter there first (a bigint; on the command line put --counter)',
  ],
  'counter-overflow': ['wrong-type', 'the counter would overflow a signed 64-bit integer'],
  'result-too-large': [
    'value-too-large',
    `the answer exceeds the limit of ${limits.resultBytesMax} bytes for a request, so nothing was done: ask for less at once`,
  ],
  'too-many-operations': [
    'command-failed',
    `the limit of a command (${limits.commandStepsMax} steps, ${limits.commandReadBytesMax / 1_048_576} MiB read) or of a request (${limits.operationsPerRequestMax} operations) was exceeded: split it into smaller commands`,
  ],
  busy: ['overloaded', 'the nodes are busy'],
  'command-failed': ['command-failed', 'the state machine threw an error: see the log of any node'],
  'query-timeout': [
    'command-failed',
    `the query did not end within ${limits.queryMsMax / 1_000} s, and was canceled: make sure that it awaits only reads of the state, and ask for less at once`,
  ],
  'invalid-command': ['incompatible', "the nodes' state machine does not support this command"],
  'invalid-query': ['incompatible', "the nodes' state machine does not support this query"],
} as const satisfies Partial<
  Record<RefusalCode | ResultCode, readonly [TangaroaErrorCode, string]>
>;

/** C3: a refusal that may concern the message as this client has sent it. */
export interface PlausibleRefusal extends RefusalBody {
  readonly code: Exclude<RefusalCode, 'invalid-request'>;
}

/** The error for a message that f+1 nodes refuse. At least one of them is honest, so retrying cannot help. */
export function permanentRefusalError(
  refusal: Exclude<PlausibleRefusal['code'], 'overloaded' | 'stopping'>,
  detail: string,
  outcome: ErrorOutcome,
): TangaroaError {
  const [code, reason] = REFUSAL_ERRORS[refusal];
  return clientError(code, `${reason}; the nodes say: "${sanitizeRemoteText(detail)}"`, {
    outcome,
  });
}

export function commandNotExecutedError({ code, operation }: ErrorResult): TangaroaError {
  if (!(code in REFUSAL_ERRORS)) return incompatibleVersionError('not-applied');
  const [ours, reason] = REFUSAL_ERRORS[code as keyof typeof REFUSAL_ERRORS];
  const where = operation === null ? '' : `operation ${operation} of the transaction: `;
  return clientError(ours, `${where}${reason}`, { retryable: code === 'busy' });
}

/** C2: this error is not retryable, because the state machine gives the same answer if the command is sent again. */
export function commandRejectedError({ code, text }: Rejection): TangaroaError {
  const why = text === '' ? '' : `: ${sanitize(text)}`;
  return clientError('rejected', `the state machine rejected it: ${sanitize(code)}${why}`, {
    rejection: { code, text },
  });
}

export function incompatibleVersionError(outcome: ErrorOutcome): TangaroaError {
  return clientError(
    'incompatible',
    'the nodes agree on an answer that this client cannot read: use one version of tangaroa everywhere',
    { outcome },
  );
}

/** R2: what is known about an executed operation whose receipt is missing. */
export type MissingReceiptDetail = Pick<
  TangaroaErrorDetail,
  'outcome' | 'retryable' | 'answer' | 'missing'
>;

export function noReceiptError(reason: string, detail: MissingReceiptDetail): TangaroaError {
  const advice =
    ': this receipt cannot be obtained later, but a receipt of a `get` proves the value at that time';
  return clientError('no-receipt', reason + (detail.outcome === 'applied' ? advice : ''), detail);
}

export function queueFullError(waiting: number): TangaroaError {
  const message = `${waiting} operations are already pending in this client, whose calls came faster than they were answered: await some before starting more`;
  return asOverloadError(clientError('overloaded', message, { retryable: true }));
}

export const TOO_MANY_CALLS = "this client's calls came faster than they were answered";

/** C14: the timeout of a call that was never sent, although other calls were answered. `within` names the timeout. */
export function neverSentError(within: string): TangaroaError {
  const message = `not sent ${within}, because ${TOO_MANY_CALLS}: make fewer calls at once, or allow a longer timeout`;
  return asOverloadError(clientError('timeout', message, { retryable: true }));
}

export function clientClosedError(outcome: ErrorOutcome): TangaroaError {
  return clientError('closed', 'the client was closed', { outcome });
}
