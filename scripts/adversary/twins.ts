/**
 * Twins are two processes with the same node name and key, both running the honest code. Each peer talks to one of
 * them. The choice changes over time and by kind of message, so a vote may reach one twin and an entry the other.
 */
import type { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { nodeIdOfAddress, type AttackScheduler, type ProcessAddress } from './environment.ts';

export interface TwinNodeRouterDeps {
  readonly scheduler: AttackScheduler;
  readonly random: Random;
  /** Decodes a frame; null if it is invalid. */
  readonly read: (frame: Uint8Array) => { readonly kind: string } | null;
  readonly twinned: ReadonlySet<NodeId>;
}

type Side = 'first' | 'second' | 'both';

export class TwinNodeRouter {
  readonly #deps: TwinNodeRouterDeps;
  /** The twin that each peer talks to, keyed by peer and kind of message. */
  readonly #sides = new Map<string, Side>();
  #untilMs = 0;
  withheldFrames = 0;

  constructor(deps: TwinNodeRouterDeps) {
    this.#deps = deps;
  }

  /** Whether to drop a frame because the peer currently talks to the other twin. */
  splits(from: ProcessAddress, to: ProcessAddress, frame: Uint8Array): boolean {
    const { twinned, read } = this.#deps;
    const twin = twinned.has(nodeIdOfAddress(from))
      ? from
      : twinned.has(nodeIdOfAddress(to))
        ? to
        : null;
    if (twin === null) return false;
    const side = this.#sideOf(twin === from ? to : from, read(frame)?.kind ?? 'nonsense');
    const apart = side !== 'both' && (side === 'first') === twin.includes('~');
    if (apart) this.withheldFrames++;
    return apart;
  }

  /**
   * Returns the twin that a peer talks to for a kind of message. The choices are reset at random intervals. About half
   * of the kinds use one common choice for the peer, and the rest are chosen independently.
   */
  #sideOf(other: ProcessAddress, kind: string): Side {
    const { random, scheduler } = this.#deps;
    if (scheduler.nowMs >= this.#untilMs) {
      this.#sides.clear();
      this.#untilMs = scheduler.nowMs + random.between(300, 4_000);
    }
    return this.#draw(`${other} ${kind}`, () =>
      random.chance(1, 2) ? this.#draw(other, () => this.#anySide()) : this.#anySide(),
    );
  }

  #anySide(): Side {
    return this.#deps.random.pick<Side>(['first', 'first', 'second', 'second', 'both']);
  }

  #draw(key: string, choose: () => Side): Side {
    const known = this.#sides.get(key);
    if (known !== undefined) return known;
    const side = choose();
    this.#sides.set(key, side);
    return side;
  }
}
