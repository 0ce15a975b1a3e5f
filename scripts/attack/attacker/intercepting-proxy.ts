/**
 * An attacker on the plain links of a node. All frames between the node and its callers pass through here, and can be
 * changed.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { decodeHandshake } from '../../../src/wire/handshake.ts';
import { ImpostorListener } from './impostor-listener.ts';
import { isHandshake } from './handshake.ts';
import { RawLink } from './link.ts';

export interface InterceptedLink {
  /** The node that the dialling end claims to be; null before its Hello, and for a client. */
  peer: NodeId | null;
  /** Sends a frame to the node, or back to its caller. */
  readonly say: (direction: ProxyDirection, frame: Uint8Array) => void;
  readonly isOpen: () => boolean;
}

export type ProxyDirection = 'to' | 'back';

export interface InterceptingProxyDeps {
  /** The real address of the node, read again for each link. */
  readonly node: () => string;
  /** Returns the frames to forward instead of this one. */
  readonly pass: (
    passage: InterceptedLink,
    direction: ProxyDirection,
    frame: Uint8Array,
  ) => readonly Uint8Array[];
}

/** Listens at the node's address until it is disposed of. */
export class InterceptingProxy implements AsyncDisposable {
  readonly #deps: InterceptingProxyDeps;
  readonly #open = new Set<InterceptedLink>();
  readonly #links = new Set<RawLink>();
  #listener: ImpostorListener | null = null;

  private constructor(deps: InterceptingProxyDeps) {
    this.#deps = deps;
  }

  static async open(address: string, deps: InterceptingProxyDeps): Promise<InterceptingProxy> {
    const tap = new InterceptingProxy(deps);
    tap.#listener = await ImpostorListener.open({ address }, (near) => void tap.#join(near));
    return tap;
  }

  /** The open links between members. */
  get passages(): readonly InterceptedLink[] {
    return [...this.#open].filter(({ peer }) => peer !== null);
  }

  async #join(near: RawLink): Promise<void> {
    const far = await RawLink.dial(this.#deps.node());
    if (far === null) return near.close();
    this.#links.add(far);
    const passage: InterceptedLink = {
      peer: null,
      say: (direction, frame) => (direction === 'to' ? far : near).send(frame),
      isOpen: () => near.ended === null && far.ended === null,
    };
    this.#open.add(passage);
    const carry = (direction: ProxyDirection) => (frame: Uint8Array) => {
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
    await this.#listener?.[Symbol.asyncDispose]();
    await Promise.all([...this.#links].map((link) => link.close()));
  }
}

function claimedIn(frame: Uint8Array): NodeId | null {
  if (!isHandshake(frame)) return null;
  const decoded = decodeHandshake(frame);
  if (!decoded.ok || decoded.value.kind !== 'hello') return null;
  return decoded.value.role === 'peer' ? (decoded.value.id as NodeId) : null;
}
