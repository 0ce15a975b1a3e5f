/**
 * C5, C8: checks each quorum read of the client library, and the honest voters' replies to it, against
 * `specification/rules.ts`. Also checks that a false reply cannot make a read wait.
 */
import type { CountedAnswers } from '../../../client/ports.ts';
import type { Epoch, NodeId } from '../../../consensus/model/ids.ts';
import type { Read, ReadReply } from '../../../consensus/model/message.ts';
import type { StoreRecord } from '../../../consensus/model/record.ts';
import { decodeAwaitedQuery } from '../../../wire/awaited-query.ts';
import type { ConfigurationHistory } from '../changes/configuration-history.ts';
import type { Answer } from '../specification/rules.ts';
import { READ_RULES, SHOW_RULE } from '../specification/rules.ts';
import type { Checker } from './checker.ts';
import { Violation } from './checker.ts';

export interface Electorates {
  readonly history: Pick<ConfigurationHistory, 'configurationOf' | 'proofsAfter'>;
  readonly isHonest: (node: NodeId) => boolean;
}

export class CountedReads implements Checker {
  readonly name = 'specification';
  #reads = 0;
  /** The highest index that any honest node has stored. The genesis has index 1. */
  #highest = 1;

  get tallies(): Readonly<Record<string, number>> {
    return { 'reads without the log': this.#reads };
  }

  storing(_node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records)
      if (record.type === 'entry')
        this.#highest = Math.max(this.#highest, record.entry.header.index);
  }

  /**
   * A reader may ask voters to wait for an existing entry, or for the next one. A later entry might never be written.
   */
  asked({ query }: Pick<Read, 'query'>): void {
    const awaited = decodeAwaitedQuery(query);
    if (awaited.ok && awaited.value.since > this.#highest + 1)
      throw new Violation(
        this.name,
        `C5: Voters that claim too much delay no read. But a client waits for entry ${awaited.value.since}, and no honest node has held one above ${this.#highest}`,
      );
  }

  served({ since, ...answers }: CountedAnswers, cluster: Electorates): void {
    this.#reads++;
    const [heard, counted] = [answers.lowest.map(answerOf), answers.counted.map(answerOf)];
    const epoch = Math.max(...counted.map((answer) => answer.epoch)) as Epoch;
    const { voters } = cluster.history.configurationOf(epoch);
    const read = { since, heard, counted, voters: voters.length };
    const told = (): string => JSON.stringify(read);
    for (const { rule, says, allows } of READ_RULES)
      if (!allows(read))
        throw new Violation(this.name, `${rule}: ${says} But a client got ${told()}`);
    for (const answer of counted) {
      const [next] = cluster.history.proofsAfter(answer.epoch as Epoch);
      const end = next?.entry.header.index ?? Infinity;
      if (cluster.isHonest(answer.voter as NodeId) && !SHOW_RULE.allows(answer, end))
        throw new Violation(
          this.name,
          `${SHOW_RULE.rule}: ${SHOW_RULE.says} But epoch ${answer.epoch} ended with ${end}, and a client got ${told()}`,
        );
    }
  }
}

function answerOf({ signed: { signer, statement } }: Pick<ReadReply, 'signed'>): Answer {
  const { epoch, applied, prepared } = statement;
  return { voter: signer, epoch, applied, prepared };
}
