/** A token bucket for rate limits. It starts full, and refills with time or by `refund`. */
export interface TokenBucketOptions {
  readonly max: number;
  readonly perSecond: number;
}

export class TokenBucket {
  readonly #options: TokenBucketOptions;
  #left: number;
  #atMs: number | null = null;

  constructor(options: TokenBucketOptions) {
    this.#options = options;
    this.#left = options.max;
  }

  /** Whether any tokens are left at `nowMs`, a time of the monotonic clock. */
  has(nowMs: number): boolean {
    return this.left(nowMs) > 0;
  }

  /** The number of tokens left; negative while the bucket is overdrawn. */
  left(nowMs: number): number {
    const { max, perSecond } = this.#options;
    const passedMs = Math.max(0, nowMs - (this.#atMs ?? nowMs));
    this.#left = Math.min(max, this.#left + (passedMs / 1_000) * perSecond);
    this.#atMs = Math.max(nowMs, this.#atMs ?? nowMs);
    return this.#left;
  }

  refund(amount: number): void {
    this.#left = Math.min(this.#options.max, this.#left + amount);
  }

  /** May overdraw the bucket. Later refills pay the debt first. */
  take(cost: number, nowMs: number): void {
    this.has(nowMs);
    this.#left -= cost;
  }
}
