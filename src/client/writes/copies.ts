/**
 * C4: sends the copies of one request, and none behind another that is still in transit, unless it is small. No platform reports
 * how much of a frame has left, but a connection keeps its order. So the client sends a small query in place of a
 * repeat, and its answer shows that the last copy has arrived.
 */
import { PROBE_QUERY, type ClientLink } from '../connection/link.ts';
import type { OpenQuery } from '../reads/open-queries.ts';
import type { ClientComponentDeps } from '../shared-deps.ts';

/** A copy of a smaller request costs little more than the probe and its answer. */
const SMALL_BYTES = 512;
/** A larger copy follows the probe's answer only at the next timeout, because the reply may be near. */
const LARGE_BYTES = 8_192;
/** A node that answers no probe gets its next copy after this time. It never delays the copies of other nodes. */
const TRANSIT_MS_MAX = 30_000;

type RequestCopiesDeps = Pick<ClientComponentDeps, 'clock' | 'queries'>;

interface CopyInTransit {
  readonly sentMs: number;
  probe: OpenQuery | null;
}

export class RequestCopies {
  readonly #frame: Uint8Array;
  readonly #deps: RequestCopiesDeps;
  readonly #inTransit = new Map<ClientLink, CopyInTransit>();

  constructor(frame: Uint8Array, deps: RequestCopiesDeps) {
    this.#frame = frame;
    this.#deps = deps;
  }

  /** Whether a large copy may still be on its way to a node. */
  get isInTransit(): boolean {
    return this.#inTransit.size > 0 && this.#frame.length > LARGE_BYTES;
  }

  /** Sends a copy, or a probe if the last copy may be in transit. Returns whether the link has taken it. */
  sendTo(link: ClientLink): boolean {
    const nowMs = this.#deps.clock.monotonicMs();
    const last = this.#inTransit.get(link);
    if (last !== undefined && nowMs < last.sentMs + TRANSIT_MS_MAX) return this.#probe(link, last);
    this.release(link);
    if (!link.send(this.#frame)) return false;
    if (this.#frame.length > SMALL_BYTES) this.#inTransit.set(link, { sentMs: nowMs, probe: null });
    return true;
  }

  #probe(link: ClientLink, copy: CopyInTransit): boolean {
    const onArrival = (): void => {
      this.release(link);
      if (this.#frame.length <= LARGE_BYTES) this.sendTo(link);
    };
    copy.probe ??= this.#deps.queries.open(PROBE_QUERY, {
      signer: 'member',
      answered: onArrival,
      refused: onArrival,
    });
    return copy.probe.sendTo(link);
  }

  /** Permits the next copy on a link, because the last one has arrived or was lost. */
  release(link: ClientLink | null): void {
    if (link === null) return;
    this.#inTransit.get(link)?.probe?.close();
    this.#inTransit.delete(link);
  }

  releaseAll(): void {
    for (const link of this.#inTransit.keys()) this.release(link);
  }
}
