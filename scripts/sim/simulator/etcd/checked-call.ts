/** Makes key-value calls to an etcd server and checks their responses. All simulated etcd clients use this. */
import type { Random } from '../../../../src/base/random.ts';
import { EtcdError } from '../../../../src/etcd/api/errors.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { ObservedEtcdCall, EtcdResponseChecker } from '../checkers/etcd-answers.ts';
import type { EtcdModelResponse } from '../checkers/etcd-model.ts';
import { ServerGoneError, type SimEtcdServer } from './server.ts';
import { toEtcdRequestOp, toEtcdModelResponse } from './messages.ts';

export interface SimEtcdClientDeps {
  readonly random: Random;
  readonly answers: EtcdResponseChecker;
  /** The servers that are running now. */
  readonly servers: () => readonly SimEtcdServer[];
  readonly sleep: (ms: number) => Promise<void>;
}

interface CheckedCall extends ObservedEtcdCall {
  readonly at: SimEtcdServer;
  /** Resolves when the client stops waiting for the answer. */
  readonly deadline?: Promise<void>;
}

interface Answer {
  /** The revision in the response's header. */
  readonly header: number;
  readonly shown: EtcdModelResponse;
}

/**
 * Makes a call, and passes its response or error to the checker.
 * @throws EtcdError, ServerGoneError
 */
export async function callEtcdAndCheck(
  call: CheckedCall,
  answers: EtcdResponseChecker,
): Promise<Answer> {
  const checker = answers.begin(call);
  try {
    const { header, ...response } = await send(call);
    const answer = { header, shown: toEtcdModelResponse(response) };
    checker.answered(answer.header, answer.shown);
    return answer;
  } catch (error) {
    if (error instanceof EtcdError) checker.failed(error);
    throw error;
  }
}

type Response = { readonly header: number } & Parameters<typeof toEtcdModelResponse>[0];

async function send({
  at,
  step,
  isSerializable = false,
  revision = 0,
  deadline,
}: CheckedCall): Promise<Response> {
  const { request_range, request_put, request_delete_range, request_txn } = toEtcdRequestOp(
    step,
    isSerializable,
  );
  if (request_range) {
    const range = await at.call('KV.range', { ...request_range, revision }, deadline);
    return { header: headerRevision(range), response_range: range };
  }
  if (request_put) {
    const put = await at.call('KV.put', request_put, deadline);
    return { header: headerRevision(put), response_put: put };
  }
  if (request_delete_range) {
    const deletion = await at.call('KV.deleteRange', request_delete_range, deadline);
    return { header: headerRevision(deletion), response_delete_range: deletion };
  }
  const txn = await at.call('KV.txn', request_txn ?? {}, deadline);
  return { header: headerRevision(txn), response_txn: txn };
}

export function headerRevision({
  header,
}: {
  readonly header: { readonly revision: { toNumber(): number } } | null;
}): number {
  return header?.revision.toNumber() ?? 0;
}

/**
 * Returns whether the call succeeded. Expected server errors return false, so that the client can retry at any server.
 */
export async function tryEtcdCall(work: Promise<unknown>): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (error instanceof ServerGoneError) return false;
    if (!(error instanceof EtcdError)) throw error;
    if (error.status !== 'INTERNAL') return false;
    throw new InvariantViolation(
      'etcd answers',
      `an etcd client gets an internal error: ${error.message}`,
    );
  }
}
