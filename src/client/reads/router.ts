/** Routes a read by its consistency (C5): to a quorum, with the log as fallback, or to one node if it is `local`. */
import { quoteValue } from '../../base/text.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import {
  toAnswerOrReject,
  decodeAnyCommandResult,
  singleNodeProvenance,
  type AnswerByCommandType,
  type CommandType,
} from '../answers.ts';
import type { ReadOptions } from '../api.ts';
import type { ClientEngine } from '../engine.ts';
import { notSentError } from '../errors.ts';
import { POLL_TIMEOUT_MS } from './poll-round.ts';

export class ReadRouter {
  readonly #engine: ClientEngine;

  constructor(engine: ClientEngine) {
    this.#engine = engine;
  }

  /** `query` has the same bytes as the equivalent command that goes through the log. */
  ask<K extends CommandType>(
    type: K,
    query: Uint8Array,
    options: ReadOptions | undefined,
  ): Promise<AnswerByCommandType[K]> {
    if (options?.consistency === 'local') return this.#atOneNode(type, query, options);
    if (options?.receipt === true) return this.#engine.pipeline.send(type, query, options);
    return this.#byQuorum(type, query, options);
  }

  async #atOneNode<K extends CommandType>(
    type: K,
    query: Uint8Array,
    options: ReadOptions,
  ): Promise<AnswerByCommandType[K]> {
    if (options.receipt === true) {
      const problem = "a receipt needs a quorum, but consistency 'local' asks one node";
      throw notSentError('invalid-argument', problem);
    }
    const asked = options.node ?? null;
    const { node, index, result } = await this.#engine.reads.ask(
      asked === null ? null : this.nodeOf(asked),
      query,
      options,
    );
    const reply = {
      result: decodeAnyCommandResult(result),
      provenance: singleNodeProvenance(node, index),
    };
    return toAnswerOrReject(type, reply, { bytes: query, client: this.#engine.identity.client });
  }

  async #byQuorum<K extends CommandType>(
    type: K,
    query: Uint8Array,
    options: ReadOptions | undefined,
  ): Promise<AnswerByCommandType[K]> {
    const { pipeline, quorumReads, clock } = this.#engine;
    const beganMs = clock.monotonicMs();
    const isWorthIt = pipeline.isSettled && (options?.timeoutMs ?? Infinity) > POLL_TIMEOUT_MS;
    const agreed = isWorthIt ? await quorumReads.ask(type, query, options) : null;
    const result = agreed === null ? null : decodeAnyCommandResult(agreed.result);
    // After an error the read is retried through the log, because other reads in the same round may have caused the
    // error.
    if (agreed === null || result === null || result.type === 'error')
      return pipeline.send(type, query, options, beganMs);
    const { client, trust } = this.#engine.identity;
    const provenance = trust.verifies
      ? { index: BigInt(agreed.index), verified: true, node: null }
      : singleNodeProvenance(agreed.voter, agreed.index);
    return toAnswerOrReject(type, { result, provenance }, { bytes: query, client });
  }

  /** An unknown name is an error, because the client would otherwise wait for a node that does not exist. */
  nodeOf(name: string): NodeId {
    const nodes = this.#engine.links.all.map(({ id }) => id);
    const node = nodes.find((id) => id === name);
    if (node !== undefined) return node;
    const problem = `${quoteValue(name)} is not one of the nodes ${nodes.join(', ')}`;
    throw notSentError('invalid-argument', problem);
  }
}
