/** Makes key-value calls to an etcd server and checks their responses. All simulated etcd clients use this. */
import type { Random } from '../../../base/random.ts';
import { EtcdError } from '../../../etcd/api/errors.ts';
import { Violation } from '../checkers/checker.ts';
import type { Call, EtcdAnswers } from '../checkers/etcd-answers.ts';
import type { Shown } from '../checkers/etcd-model.ts';
import { Gone, type Endpoint } from './endpoint.ts';
import { operationOf, shownIn } from './messages.ts';

export interface ProgramDeps {
  readonly random: Random;
  readonly answers: EtcdAnswers;
  /** The servers that are running now. */
  readonly servers: () => readonly Endpoint[];
  readonly sleep: (ms: number) => Promise<void>;
}

interface Ask extends Call {
  readonly at: Endpoint;
  /** Resolves when the program stops waiting for the answer. */
  readonly patience?: Promise<void>;
}

interface Answer {
  /** The revision in the response's header. */
  readonly header: number;
  readonly shown: Shown;
}

/**
 * Makes a call, and passes its response or error to the checker.
 * @throws EtcdError, ServerGoneError
 */
export async function ask(call: Ask, answers: EtcdAnswers): Promise<Answer> {
  const judge = answers.begin(call);
  try {
    const { header, ...response } = await send(call);
    const answer = { header, shown: shownIn(response) };
    judge.answered(answer.header, answer.shown);
    return answer;
  } catch (error) {
    if (error instanceof EtcdError) judge.failed(error);
    throw error;
  }
}

type Response = { readonly header: number } & Parameters<typeof shownIn>[0];

async function send({
  at,
  step,
  isSerializable = false,
  revision = 0,
  patience,
}: Ask): Promise<Response> {
  const { request_range, request_put, request_delete_range, request_txn } = operationOf(
    step,
    isSerializable,
  );
  if (request_range) {
    const range = await at.call('KV.range', { ...request_range, revision }, patience);
    return { header: revisionOf(range), response_range: range };
  }
  if (request_put) {
    const put = await at.call('KV.put', request_put, patience);
    return { header: revisionOf(put), response_put: put };
  }
  if (request_delete_range) {
    const deletion = await at.call('KV.deleteRange', request_delete_range, patience);
    return { header: revisionOf(deletion), response_delete_range: deletion };
  }
  const txn = await at.call('KV.txn', request_txn ?? {}, patience);
  return { header: revisionOf(txn), response_txn: txn };
}

export function revisionOf({
  header,
}: {
  readonly header: { readonly revision: { toNumber(): number } } | null;
}): number {
  return header?.revision.toNumber() ?? 0;
}

/**
 * Returns whether the call succeeded. Expected server errors return false, so that the client can retry at any server.
 */
export async function succeeds(work: Promise<unknown>): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (error instanceof Gone) return false;
    if (!(error instanceof EtcdError)) throw error;
    if (error.status !== 'INTERNAL') return false;
    throw new Violation('etcd answers', `a program is told of an internal error: ${error.message}`);
  }
}
