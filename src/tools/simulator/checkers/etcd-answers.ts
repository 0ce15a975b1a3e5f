/**
 * Checks the responses that etcd clients receive. Each must show the state at the revision in its header, and must not
 * be staler than W11 allows.
 */
import { Violation } from './checker.ts';
import type { EtcdHistory } from './etcd-history.ts';
import { asText, run, valuesIn, type Shown, type Step } from './etcd-model.ts';

export interface Told {
  readonly name: string;
  /** W13: whether the server reads a single node's state, which that node may later replace. */
  readonly mayReplaceState: boolean;
  /** The highest revision in any response of this server. */
  told: number;
}

export interface Call {
  readonly who: string;
  readonly at: Told;
  readonly step: Step;
  /** Whether the client accepts a stale state. Default: false. */
  readonly isSerializable?: boolean;
  /** The revision that the client asks for. Default: the newest. */
  readonly revision?: number;
}

export interface Failure {
  readonly message: string;
  /** W18: whether the server may have written something. */
  readonly mayHaveWritten: boolean;
}

export interface Judge {
  /** `header` is the revision in the response's header. */
  readonly answered: (header: number, shown: Shown) => void;
  readonly failed: (failure: Failure) => void;
}

export class EtcdAnswers {
  readonly history: EtcdHistory;
  /** The highest revision that any client has seen. */
  told = 1;
  /** The call that each revision was attributed to. No two calls may claim the same revision. */
  readonly #claimed = new Map<number, string>();

  readonly #trace: (who: string, what: string) => void;

  constructor(history: EtcdHistory, trace: (who: string, what: string) => void = () => undefined) {
    this.history = history;
    this.#trace = trace;
  }

  tell(at: Told, revision: number): void {
    this.told = Math.max(this.told, revision);
    at.told = Math.max(at.told, revision);
  }

  /** Called when a client starts a call. */
  begin(call: Call): Judge {
    const { who, at, step, isSerializable = false, revision } = call;
    const { name, nowMs } = this.history;
    const known = this.told;
    const floor = isSerializable ? at.told : known;
    const begunMs = nowMs();
    const what = (): string => {
      const named = revision === undefined ? '' : ` at revision ${revision}`;
      const kind = isSerializable ? ' (serializable)' : '';
      return `${who} at ${at.name}, since ${begunMs} ms, ${asText(step)}${named}${kind}`;
    };
    return {
      answered: (header, shown) => {
        this.history.tallies[name]++;
        this.tell(at, header);
        const is = `${what()}: the header names revision ${header}`;
        this.#trace(who, is);
        if (header < floor) throw new Violation(name, `${is}, and ${floor} was known before`);
        this.history.when(header, () => this.#judge(call, header, shown, is));
      },
      failed: ({ message, mayHaveWritten }) => {
        const is = `${what()}: ${message}`;
        this.#trace(who, is);
        if (mayHaveWritten) return;
        for (const value of valuesIn(step)) this.history.refused(value, is);
        if (message.includes('future revision') && (revision ?? 0) <= known)
          throw new Violation(name, `${is}, and ${known} was known before`);
        if (message.includes('has been compacted'))
          this.history.saidCompacted(revision ?? Infinity, is);
      },
    };
  }

  #judge({ step, revision }: Call, header: number, shown: Shown, is: string): void {
    const { name, model } = this.history;
    const { states, events } = model;
    const told = asText(shown);
    // Either the call created this revision, or it wrote nothing.
    const made = run(step, states[header - 1] ?? new Map(), header);
    const hasWritten = made.events.length > 0 && asText(made.events) === asText(events[header]);
    if (hasWritten && revision === undefined && asText(made.shown) === told) {
      const other = this.#claimed.get(header);
      if (other !== undefined) throw new Violation(name, `${is}, as was said before: ${other}`);
      this.#claimed.set(header, is);
      return;
    }
    const right = run(step, states[revision ?? header] ?? new Map(), header + 1);
    if (right.events.length > 0 || asText(right.shown) !== told)
      throw new Violation(name, `${is}, and the answer is ${told}, not ${asText(right.shown)}`);
  }
}
