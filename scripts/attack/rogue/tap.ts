/**
 * An attacker on the path to a node. All frames between the node and its callers pass through here, and can be changed.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { decodeHandshake } from '../../../src/wire/handshake.ts';
import { Door } from './door.ts';
import { isHandshake } from './handshake.ts';
import { RawLink } from './link.ts';

export interface Passage {
  /** The node that the dialling end claims to be; null before its Hello, and for a client. */
  peer: NodeId | null;
  /** Sends a frame to the node, or back to its caller. */
  readonly say: (direction: Direction, frame: Uint8Array) => void;
  readonly isOpen: () => boolean;
}

export type Direction = 'to' | 'back';

export interface TapDeps {
  /** The real address of the node, read again for each link. */
  readonly node: () => string;
  /** Returns the frames to forward instead of this one. */
  readonly pass: (
    passage: Passage,
    direction: Direction,
    frame: Uint8Array,
  ) => readonly Uint8Array[];
}

/** Listens at the node's address until it is disposed of. */
export class Tap implements AsyncDisposable {
  readonly #deps: TapDeps;
  readonly #open = new Set<Passage>();
  readonly #links = new Set<RawLink>();
  #door: Door | null = null;

  private constructor(deps: TapDeps) {
    this.#deps = deps;
  }

  static async open(address: string, deps: TapDeps): Promise<Tap> {
    const tap = new Tap(deps);
    tap.#door = await Door.open(address, (near) => void tap.#join(near));
    return tap;
  }

  /** The open links between members. */
  get passages(): readonly Passage[] {
    return [...this.#open].filter(({ peer }) => peer !== null);
  }

  async #join(near: RawLink): Promise<void> {
    const far = await RawLink.dial(this.#deps.node());
    if (far === null) return near.close();
    this.#links.add(far);
    const passage: Passage = {
      peer: null,
      say: (direction, frame) => (direction === 'to' ? far : near).send(frame),
      isOpen: () => near.ended === null && far.ended === null,
    };
    this.#open.add(passage);
    const carry = (direction: Direction) => (frame: Uint8Array) => {
      if (passage.peer === null) passage.peer = claimedIn(frame);
      for (const one of this.#deps.pass(passage, direction, frame)) passage.say(direction, one);
    };
    near.listen(carry('to'));
    far.listen(carry('back'));
    await Promise.race([near.over, far.over]);
    this.#open.delete(passage);
    await Promise.all([near.close(), far.close()]);
    this.#links.delete(far);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#door?.[Symbol.asyncDispose]();
    await Promise.all([...this.#links].map((link) => link.close()));
  }
}

function claimedIn(frame: Uint8Array): NodeId | null {
  if (!isHandshake(frame)) return null;
  const decoded = decodeHandshake(frame);
  if (!decoded.ok || decoded.value.kind !== 'hello') return null;
  return decoded.value.role === 'peer' ? (decoded.value.id as NodeId) : null;
}
