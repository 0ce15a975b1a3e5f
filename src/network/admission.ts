/**
 * Limits the rate of unauthenticated connections (L2). Each new connection is charged to its remote address.
 * Authentication refunds the charge, and other charges decay with time. So unauthenticated connections have a bounded
 * cost, while any number of honest nodes and clients can connect.
 *
 * Addresses that have authenticated before have a separate quota, which a flood from other addresses cannot use up. The
 * address of a disconnected peer gets a few extra attempts, because other programs at that address may have used up the
 * quota.
 */
import { limits } from '../base/limits.ts';
import { TokenBucket } from '../base/token-bucket.ts';
import { subnetOf } from './address.ts';

const DECAY_PER_SECOND = 1 / 8;
const NEGLIGIBLE_CHARGE = 0.01;
/** Reading and hashing this many bytes takes up to 4 % of a CPU core. */
const PROOF_BYTES_PER_SECOND = 2_097_152;

export class ConnectionAdmission {
  readonly #unknownQuota = new SharedQuota();
  readonly #knownQuota = new SharedQuota();
  /** Addresses that have authenticated before, the most recent last. */
  readonly #known = new Set<string>();
  /** The extra attempts that the addresses of disconnected peers have used in this second. */
  #peerAttempts = 0;
  readonly #proofBytes = new TokenBucket({
    max: limits.epochProofBytesMax,
    perSecond: PROOF_BYTES_PER_SECOND,
  });

  /** Returns null if the connection is refused, otherwise a function to call once it has authenticated. */
  admit(address: string, isPeerMissing: () => boolean): (() => void) | null {
    const quota = this.#known.has(address) ? this.#knownQuota : this.#unknownQuota;
    if (quota.take(address))
      return () => {
        quota.refund(address);
        this.#remember(address);
      };
    if (this.#peerAttempts >= limits.unauthenticatedMax || !isPeerMissing()) return null;
    this.#peerAttempts++;
    return () => this.#remember(address);
  }

  /**
   * Charges a read of a large proof (G5) to a budget that all unauthenticated connections share. Returns how many
   * milliseconds the connection must wait for its next read. The waits differ, so the proofs arrive one at a time.
   */
  paceProof(bytes: number, nowMs: number): number {
    this.#proofBytes.take(bytes, nowMs);
    return Math.max(0, (-1_000 * this.#proofBytes.left(nowMs)) / PROOF_BYTES_PER_SECOND);
  }

  /** Called once a second. */
  expire(): void {
    this.#peerAttempts = 0;
    this.#unknownQuota.expire();
    this.#knownQuota.expire();
  }

  #remember(address: string): void {
    this.#known.delete(address);
    this.#known.add(address);
    const [oldest] = this.#known;
    if (this.#known.size > limits.knownAddressesMax) this.#known.delete(oldest as string);
  }
}

interface Charge {
  readonly network: string;
  amount: number;
}

/**
 * A shared quota with dynamic thresholds (Choudhury and Hahne, 1998). An address may connect only while its own charges
 * plus its subnet's charges are below the unused quota. So one flooding address gets a third of the quota, one flooding
 * subnet half, and two subnets two thirds. Some quota always remains for a new address.
 */
class SharedQuota {
  readonly #charges = new Map<string, Charge>();

  /** Charges the address for one connection. Returns false if the address has used up its share. */
  take(address: string): boolean {
    const charge = this.#charges.get(address) ?? { network: subnetOf(address), amount: 0 };
    let unused: number = limits.unauthenticatedMax;
    let subnetCharges = 0;
    for (const { network, amount } of this.#charges.values()) {
      unused -= amount;
      if (network === charge.network) subnetCharges += amount;
    }
    if (charge.amount + subnetCharges >= unused) return false;
    charge.amount++;
    this.#charges.set(address, charge);
    return true;
  }

  refund(address: string): void {
    const charge = this.#charges.get(address);
    if (charge !== undefined) charge.amount = Math.max(0, charge.amount - 1);
  }

  expire(): void {
    for (const [address, charge] of this.#charges) {
      charge.amount *= 1 - DECAY_PER_SECOND;
      if (charge.amount < NEGLIGIBLE_CHARGE) this.#charges.delete(address);
    }
  }
}
