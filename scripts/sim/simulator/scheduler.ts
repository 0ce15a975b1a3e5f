/**
 * Virtual time. Events run in the order of their times. Events with the same time run in the order in which they were
 * scheduled.
 */
interface Event {
  readonly atMs: number;
  readonly order: number;
  /** Null for a cancelled event. */
  run: (() => void) | null;
}

export class VirtualTimeScheduler {
  #nowMs = 0;
  #order = 0;
  /** How many events have run. */
  steps = 0;
  /** A binary heap with the earliest event first. */
  readonly #heap: Event[] = [];

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Runs `run` once, `delayMs` from now, after everything that is already due at that time. */
  after(delayMs: number, run: () => void): void {
    this.#add(delayMs, run);
  }

  /** Like `after`, but returns a function that cancels the event. */
  timer(delayMs: number, run: () => void): () => void {
    const event = this.#add(delayMs, run);
    return () => (event.run = null);
  }

  #add(delayMs: number, run: () => void): Event {
    const event: Event = { atMs: this.#nowMs + Math.max(0, delayMs), order: this.#order++, run };
    const heap = this.#heap;
    heap.push(event);
    let i = heap.length - 1;
    while (i > 0) {
      const up = (i - 1) >> 1;
      if (!isBefore(event, heap[up] as Event)) break;
      heap[i] = heap[up] as Event;
      i = up;
    }
    heap[i] = event;
    return event;
  }

  /** The time of the next event, or null. */
  get nextMs(): number | null {
    while (this.#heap[0]?.run === null) this.#take();
    return this.#heap[0]?.atMs ?? null;
  }

  #take(): Event {
    const event = this.#heap[0] as Event;
    const last = this.#heap.pop() as Event;
    if (last !== event) this.#sink(last);
    return event;
  }

  /** Lets time pass without any event, as on suspended machines. The events that were due meanwhile run late. */
  skip(ms: number): void {
    this.#nowMs += ms;
  }

  step(): void {
    const event = this.#take();
    this.#nowMs = Math.max(this.#nowMs, event.atMs);
    this.steps++;
    event.run?.();
  }

  #sink(event: Event): void {
    const heap = this.#heap;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      const right = heap[child + 1];
      if (right !== undefined && isBefore(right, heap[child] as Event)) child++;
      if (!isBefore(heap[child] as Event, event)) break;
      heap[i] = heap[child] as Event;
      i = child;
    }
    heap[i] = event;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs !== b.atMs ? a.atMs < b.atMs : a.order < b.order;
}
