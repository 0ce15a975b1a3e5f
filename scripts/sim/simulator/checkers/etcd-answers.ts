/**
 * Checks the responses that etcd clients receive. Each must show the state at the revision in its header, and must not
 * be staler than W11 allows.
 */
import { InvariantViolation } from './checker.ts';
import type { EtcdHistoryChecker } from './etcd-history.ts';
import {
  toComparableJson,
  runEtcdModelOperation,
  valuesPutByOperation,
  type EtcdModelResponse,
  type EtcdModelOperation,
} from './etcd-model.ts';

export interface ObservedEtcdServer {
  readonly name: string;
  /** W13: whether the server reads from its own node's state, which the node may later replace with a snapshot. */
  readonly mayReplaceState: boolean;
  highestRevision: number;
}

export interface ObservedEtcdCall {
  readonly who: string;
  readonly at: ObservedEtcdServer;
  readonly step: EtcdModelOperation;
  /** Whether the client accepts a stale state. Default: false. */
  readonly isSerializable?: boolean;
  /** The revision that the client asks for. Default: the newest. */
  readonly revision?: number;
}

export interface EtcdCallFailure {
  readonly message: string;
  /** W18: whether the server may have written something. */
  readonly mayHaveWritten: boolean;
}

export interface EtcdCallChecker {
  /** `header` is the revision in the response's header. */
  readonly answered: (header: number, shown: EtcdModelResponse) => void;
  readonly failed: (failure: EtcdCallFailure) => void;
}

export class EtcdResponseChecker {
  readonly history: EtcdHistoryChecker;
  /** The highest revision that any client has seen. */
  highestRevision = 1;
  /** The call that each revision was attributed to. No two calls may claim the same revision. */
  readonly #claimed = new Map<number, string>();

  readonly #trace: (who: string, what: string) => void;

  constructor(
    history: EtcdHistoryChecker,
    trace: (who: string, what: string) => void = () => undefined,
  ) {
    this.history = history;
    this.#trace = trace;
  }

  recordRevision(at: ObservedEtcdServer, revision: number): void {
    this.highestRevision = Math.max(this.highestRevision, revision);
    at.highestRevision = Math.max(at.highestRevision, revision);
  }

  /** Called when a client starts a call. */
  begin(call: ObservedEtcdCall): EtcdCallChecker {
    const { who, at, step, isSerializable = false, revision } = call;
    const { name, nowMs } = this.history;
    const known = this.highestRevision;
    const floor = isSerializable ? at.highestRevision : known;
    const begunMs = nowMs();
    const what = (): string => {
      const named = revision === undefined ? '' : ` at revision ${revision}`;
      const kind = isSerializable ? ' (serializable)' : '';
      return `${who} at ${at.name}, called at ${begunMs} ms, ${toComparableJson(step)}${named}${kind}`;
    };
    return {
      answered: (header, shown) => {
        this.history.tallies[name]++;
        this.recordRevision(at, header);
        const is = `${what()}: the header names revision ${header}`;
        this.#trace(who, is);
        if (header < floor)
          throw new InvariantViolation(
            name,
            `${is}, but revision ${floor} was known before the call`,
          );
        this.history.when(header, () => this.#check(call, { header, known }, shown, is));
      },
      failed: ({ message, mayHaveWritten }) => {
        const is = `${what()}: ${message}`;
        this.#trace(who, is);
        if (mayHaveWritten) return;
        for (const value of valuesPutByOperation(step)) this.history.refused(value, is);
        if (message.includes('future revision') && (revision ?? 0) <= known)
          throw new InvariantViolation(
            name,
            `${is}, but revision ${known} was known before the call`,
          );
        if (message.includes('has been compacted'))
          this.history.reportedCompacted(revision ?? Infinity, is);
      },
    };
  }

  #check(
    { step, revision }: ObservedEtcdCall,
    { header, known }: Readonly<Record<'header' | 'known', number>>,
    shown: EtcdModelResponse,
    is: string,
  ): void {
    const { name, model } = this.history;
    const { states, events } = model;
    const actual = toComparableJson(shown);
    // A correct response either belongs to the write that created this revision, or to a call that wrote nothing. Try
    // the write first. A call cannot have created a revision that was known before it began.
    const made = runEtcdModelOperation(step, states[header - 1] ?? new Map(), header);
    const hasWritten =
      header > known &&
      made.events.length > 0 &&
      toComparableJson(made.events) === toComparableJson(events[header]);
    if (hasWritten && revision === undefined && toComparableJson(made.shown) === actual) {
      const other = this.#claimed.get(header);
      if (other !== undefined)
        throw new InvariantViolation(
          name,
          `${is}, but another call already claimed that write: ${other}`,
        );
      this.#claimed.set(header, is);
      return;
    }
    const right = runEtcdModelOperation(step, states[revision ?? header] ?? new Map(), header + 1);
    if (right.events.length > 0 || toComparableJson(right.shown) !== actual)
      throw new InvariantViolation(
        name,
        `${is}, and the answer is ${actual}, not ${toComparableJson(right.shown)}`,
      );
  }
}
