/** Applies the rules of a schedule to the frames between nodes. */
import { certifiedPosition } from '../../../../src/consensus/model/certificate.ts';
import { compareEpochTerm, type NodeId } from '../../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../../src/consensus/model/message.ts';
import type { CertificateRank } from '../../../../src/consensus/model/position.ts';
import { termProofsIn } from '../../../../src/consensus/tangaroa/term.ts';
import { nodeIdOfAddress, type ProcessAddress } from '../network.ts';
import { STAGES, type Stage, type TermRule, type Timing } from './schedule.ts';

export type EpochAndTerm = Pick<CertificateRank, 'epoch' | 'term'>;
type Side = 'majority' | 'minority';

/** The messages that wait until the others have arrived. */
const DELAYED: Readonly<Record<Timing, readonly `${Side} ${PeerMessage['kind']}`[]>> = {
  early: ['majority suspect'],
  midway: ['minority suspect', 'majority vote'],
  late: ['minority suspect', 'minority vote-refusal'],
};
const DELAY_MS = 10;

export class TermRuleFilter {
  readonly #minority: readonly NodeId[];
  readonly #pendingIndex: number;
  readonly #rules: (TermRule & EpochAndTerm)[] = [];

  constructor(minority: readonly NodeId[], pendingIndex: number) {
    this.#minority = minority;
    this.#pendingIndex = pendingIndex;
  }

  /** Applies a rule to the messages of this term and later ones, and to those that name no term. */
  add(rule: TermRule, { epoch, term }: EpochAndTerm): void {
    this.#rules.push({ ...rule, epoch, term });
  }

  /** Infinity if the frame is lost. `message` is null for a frame about snapshots. */
  delayMs(from: ProcessAddress, to: ProcessAddress, message: PeerMessage | null): number {
    const named = message && termOf(message);
    const rule = this.#rules.findLast((each) => !named || compareEpochTerm(each, named) <= 0);
    if (rule === undefined || message?.kind === 'transfer-leadership') return 0;
    if (this.sideOf(from) === 'minority' && message !== null && canConvict(message))
      return Infinity;
    const allowed = rule[this.sideOf(to)];
    const needed = message === null ? 'commit' : this.#stageOf(message, rule);
    if (STAGES.indexOf(needed) > STAGES.indexOf(allowed)) return Infinity;
    return message && DELAYED[rule.timing].includes(`${this.sideOf(from)} ${message.kind}`)
      ? DELAY_MS
      : 0;
  }

  sideOf(address: ProcessAddress): Side {
    return this.#minority.includes(nodeIdOfAddress(address)) ? 'minority' : 'majority';
  }

  /** The stage to which a message can bring its receiver. */
  #stageOf(message: PeerMessage, current: EpochAndTerm): Stage {
    const provesCommit = termProofsIn(message).some(
      (proof) =>
        proof.type === 'commit' && certifiedPosition(proof.certificate).index >= this.#pendingIndex,
    );
    if (provesCommit) return 'commit';
    switch (message.kind) {
      case 'succession':
        return 'commit';
      case 'append-entries-response':
        return message.signed.statement.prepared.index >= this.#pendingIndex ? 'commit' : 'prepare';
      case 'append-entries':
        return 'accept';
      case 'entries': {
        // E3: a candidate may need the entries of earlier terms.
        const last = message.body.entries.at(-1);
        return last && compareEpochTerm(last.header, current) >= 0 ? 'accept' : 'vote';
      }
      default:
        return 'vote';
    }
  }
}

/** The term that a message asks for, or else the one that it names. */
function termOf({ signed: { statement } }: PeerMessage): EpochAndTerm | null {
  if ('wanted' in statement) return { epoch: statement.epoch, term: statement.wanted };
  return 'term' in statement ? statement : null;
}

/** V1: a conviction would end a twin's term before a certificate can move the minority to the other chain (N2). */
function canConvict(message: PeerMessage): boolean {
  return (
    message.kind === 'evidence' || (message.kind === 'entries' && message.body.leader !== null)
  );
}
