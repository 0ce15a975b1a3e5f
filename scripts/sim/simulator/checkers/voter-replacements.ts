/** Checks each replacement of a convicted voter against the rules of the specification (G10). */
import type { Configuration } from '../../../../src/consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../../../../src/consensus/model/entry.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import { VOTER_REPLACEMENT_RULES } from '../specification/replacement-rules.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

interface Options {
  readonly isHonest: (node: NodeId) => boolean;
  readonly configurationOf: (epoch: Epoch) => Configuration;
}

export class VoterReplacementChecker implements InvariantChecker {
  readonly name = 'exchanges';
  readonly #options: Options;
  /** The epochs that began with the replacement of a convicted voter. */
  readonly #begun = new Set<number>();

  constructor(options: Options) {
    this.#options = options;
  }

  get tallies(): Readonly<Record<string, number>> {
    return { 'convicted voters replaced': this.#begun.size };
  }

  storing(_node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) if (record.type === 'epoch') this.#begins(record.proof.entry);
  }

  #begins(entry: Entry): void {
    const { content, header } = entry;
    if (content.kind !== 'configuration' || content.reason.type !== 'convicted') return;
    const { isHonest, configurationOf } = this.#options;
    const after = configurationOfEntry(entry);
    const { culprit: convicted } = content.reason.evidence;
    this.#begun.add(after.epoch);
    const before = configurationOf(header.epoch);
    const exchange = { convicted, isTraitor: !isHonest(convicted), before, after };
    const violated = VOTER_REPLACEMENT_RULES.find(({ allows }) => !allows(exchange));
    if (violated === undefined) return;
    const text = `But epoch ${after.epoch} replaces ${convicted}, and its voters are ${after.voters.join(' ')}`;
    throw new InvariantViolation(this.name, `${violated.rule}: ${violated.says} ${text}`);
  }
}
