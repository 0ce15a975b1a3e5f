/**
 * C5, C8: checks each quorum read of the client library, and the honest voters' replies to it, against
 * `specification/read-rules.ts`. Also checks that a false reply cannot make a read wait, and that no read rests on a
 * reply to another client.
 */
import { toHex } from '../../../../src/base/bytes.ts';
import type { QuorumReadAnswers } from '../../../../src/client/ports.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { ReadRequest, ReadReply } from '../../../../src/consensus/model/message.ts';
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import { decodeMinIndexQuery } from '../../../../src/wire/min-index-query.ts';
import type { ConfigurationHistory } from '../changes/configuration-history.ts';
import {
  QUORUM_READ_RULES,
  READ_REPLY_RULE,
  type SpecReadReply,
} from '../specification/read-rules.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export interface QuorumReadCheckerDeps {
  readonly history: Pick<ConfigurationHistory, 'configurationOf' | 'proofsAfter'>;
  readonly isHonest: (node: NodeId) => boolean;
}

export class QuorumReadChecker implements InvariantChecker {
  readonly name = 'specification';
  #reads = 0;
  /** The highest index that any honest node has stored. The genesis has index 1. */
  #highest = 1;
  /** The signatures of the replies that `answeredThief` has recorded. */
  readonly #foreign = new Set<string>();

  get tallies(): Readonly<Record<string, number>> {
    return { 'reads without the log': this.#reads };
  }

  storing(_node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'entry')
        this.#highest = Math.max(this.#highest, record.entry.header.index);
  }

  /**
   * Checks that a read asks voters to wait only for an existing entry or the next one, because a later entry might
   * never be written.
   */
  asked({ query }: Pick<ReadRequest, 'query'>): void {
    const awaited = decodeMinIndexQuery(query);
    if (awaited.ok && awaited.value.since > this.#highest + 1)
      throw new InvariantViolation(
        this.name,
        `C5: A voter that claims too high an index cannot delay a read. But a client waits for entry ${awaited.value.since}, and no honest node has held one above ${this.#highest}`,
      );
  }

  /** Called with an honest node's reply to a client that has stolen another client's nonce. */
  answeredThief({ signed }: Pick<ReadReply, 'signed'>): void {
    this.#foreign.add(toHex(signed.signature));
  }

  served({ since, ...answers }: QuorumReadAnswers, cluster: QuorumReadCheckerDeps): void {
    this.#reads++;
    for (const { signed } of [...answers.lowest, ...answers.counted])
      if (this.#foreign.size > 0 && this.#foreign.has(toHex(signed.signature)))
        throw new InvariantViolation(
          this.name,
          `C12: A client counts only answers to its own read. But it counted what ${signed.signer} answered another client under the nonce ${signed.statement.nonce}`,
        );
    const [heard, counted] = [answers.lowest.map(answerOf), answers.counted.map(answerOf)];
    const epoch = Math.max(...counted.map((answer) => answer.epoch)) as Epoch;
    const { voters } = cluster.history.configurationOf(epoch);
    const read = { since, heard, counted, voters: voters.length };
    const describeRead = (): string => JSON.stringify(read);
    for (const { rule, says, allows } of QUORUM_READ_RULES)
      if (!allows(read))
        throw new InvariantViolation(
          this.name,
          `${rule}: ${says} But a client got ${describeRead()}`,
        );
    for (const answer of counted) {
      const [next] = cluster.history.proofsAfter(answer.epoch as Epoch);
      const end = next?.entry.header.index ?? Infinity;
      if (cluster.isHonest(answer.voter as NodeId) && !READ_REPLY_RULE.allows(answer, end))
        throw new InvariantViolation(
          this.name,
          `${READ_REPLY_RULE.rule}: ${READ_REPLY_RULE.says} But epoch ${answer.epoch} ended with ${end}, and a client got ${describeRead()}`,
        );
    }
  }
}

function answerOf({ signed: { signer, statement } }: Pick<ReadReply, 'signed'>): SpecReadReply {
  const { epoch, applied, prepared } = statement;
  return { voter: signer, epoch, applied, prepared };
}
