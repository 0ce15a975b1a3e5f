/** Collects what an attacker did and saw, for its report. */
import type { AttackerReport } from '../attack.ts';
import type { AttackReporter } from '../reporter.ts';

/**
 * The most kinds of lines to keep, since a flood reports the same thing thousands of times. Lines of further kinds are
 * only counted.
 */
const KINDS_MAX = 40;
/** The parts that differ between lines of one kind: hashes, numbers, and ids of nodes. */
const VARYING = /\b[0-9a-f]{8,}\b|\d+/gu;
/** The node name at the start of a line. Lines of different nodes are counted separately. */
const SPEAKER = /^\w+: /u;

interface Kind {
  readonly first: string;
  times: number;
}

export class AttackRecorder implements AttackReporter {
  readonly #did = new Map<string, number>();
  readonly #broke = new Set<string>();
  readonly #late = new Set<string>();
  readonly #unfinished = new Set<string>();
  readonly #missed = new Set<string>();
  readonly #said = new Map<string, Kind>();
  /** The number of lines of further kinds. */
  #others = 0;

  did(what: string, times = 1): void {
    this.#did.set(what, (this.#did.get(what) ?? 0) + times);
  }

  broke(guarantee: string): void {
    this.#broke.add(guarantee);
  }

  late(guarantee: string): void {
    this.#late.add(guarantee);
  }

  unfinished(reason: string): void {
    this.#unfinished.add(reason);
  }

  missed(reason: string): void {
    this.#missed.add(reason);
  }

  say(line: string): void {
    const speaker = SPEAKER.exec(line)?.[0] ?? '';
    const kind = speaker + line.slice(speaker.length).replaceAll(VARYING, '#');
    const known = this.#said.get(kind);
    if (known !== undefined) known.times++;
    else if (this.#said.size < KINDS_MAX) this.#said.set(kind, { first: line, times: 1 });
    else this.#others++;
  }

  get report(): AttackerReport {
    return {
      did: Object.fromEntries(this.#did),
      broke: [...this.#broke],
      late: [...this.#late],
      ...(this.#unfinished.size > 0 && { unfinished: [...this.#unfinished] }),
      ...(this.#missed.size > 0 && { missed: [...this.#missed] }),
      said: [...[...this.#said.values()].map(kindText), ...this.#othersText()],
    };
  }

  #othersText(): readonly string[] {
    return this.#others === 0 ? [] : [`other lines, not shown × ${grouped(this.#others)}`];
  }
}

function kindText({ first, times }: Kind): string {
  return times === 1 ? first : `${first} (and similar: × ${grouped(times)})`;
}

function grouped(count: number): string {
  return count.toLocaleString('en');
}
