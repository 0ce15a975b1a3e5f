/**
 * Judges what programs that speak etcd are told: each answer shows one state, which its header names, and which is not
 * older than promised (W11).
 */
import { Violation } from './checker.ts';
import type { EtcdHistory } from './etcd-history.ts';
import { asText, run, valuesIn, type Shown, type Step } from './etcd-model.ts';

/** A server as its programs know it. */
export interface Told {
  readonly name: string;
  /** W13: whether it reads the state of one node, which may turn out to be wrong. */
  readonly mayReplaceState: boolean;
  /** The newest revision in any of its answers. */
  told: number;
}

/** A call that shows a state. */
export interface Call {
  readonly who: string;
  readonly at: Told;
  readonly step: Step;
  /** Whether the program accepts an older state. Default: no. */
  readonly isSerializable?: boolean;
  /** The revision that the program wants to see. Default: the newest. */
  readonly revision?: number;
}

/** An error as a program gets it. */
export interface Failure {
  readonly message: string;
  /** W18: whether the server may have written something. */
  readonly mayHaveWritten: boolean;
}

/** Judges what comes of a call. */
export interface Judge {
  /** `header`: the revision that the answer's header names. */
  readonly answered: (header: number, shown: Shown) => void;
  readonly failed: (failure: Failure) => void;
}

export class EtcdAnswers {
  readonly history: EtcdHistory;
  /** The newest revision that any program was told of. */
  told = 1;
  /** The revisions of writes, with the calls that were told of them. */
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

  /** Called when a program makes a call. */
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
    // Either the call has made this revision, or it has written nothing.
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
