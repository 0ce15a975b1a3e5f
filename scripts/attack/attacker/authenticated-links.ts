/** Links that the attacker authenticates with a stolen key: one to each running node, and more on demand. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { OutsiderContext } from '../attack.ts';
import {
  describeHandshakeOutcome,
  handshakeAs,
  reportRefusedTransport,
  type ClaimedIdentity,
} from './handshake.ts';
import { RawLink } from './link.ts';
import { sleepUnlessStopped, runningTargetNodes, type TargetNode } from './pace.ts';

/** The delay before redialling, the same as that of honest nodes (`REDIAL_BACKOFF.minMs`). */
const REDIAL_MS = 50;

export class AuthenticatedLinks implements AsyncDisposable {
  readonly #outside: OutsiderContext;
  readonly #claim: ClaimedIdentity;
  readonly #heard: (frame: Uint8Array, from: NodeId) => void;
  readonly #links = new Map<NodeId, Promise<RawLink | null>>();
  readonly #open = new Set<RawLink>();

  /** `heard` is called with each frame that a node sends. Without it, frames are dropped. */
  constructor(
    outside: OutsiderContext,
    claim: ClaimedIdentity,
    heard: (frame: Uint8Array, from: NodeId) => void = () => undefined,
  ) {
    this.#outside = outside;
    this.#claim = claim;
    this.#heard = heard;
  }

  /** Opens a further link. If the node refuses it, reports this and returns null. */
  async open(target: TargetNode): Promise<RawLink | null> {
    const link = this.#outside.stop.aborted ? null : await RawLink.dial(target);
    if (link === null) return null;
    this.#open.add(link);
    void link.over.then(() => this.#open.delete(link));
    const outcome = await handshakeAs(link, this.#claim);
    if (outcome.type === 'welcomed') {
      link.listen((frame) => this.#heard(frame, target.node));
      return link;
    }
    reportRefusedTransport(this.#outside, outcome);
    if (outcome.type === 'rejected' && outcome.code === 'signature')
      this.#outside.missed('a node refused the handshake of a stolen key as wrongly signed');
    this.#outside.say(`a stolen key was refused: ${describeHandshakeOutcome(outcome)}`);
    await link.close();
    return null;
  }

  /** Tries to connect to every node, and returns the links that are open. */
  async all(): Promise<readonly RawLink[]> {
    const made = await Promise.all(
      runningTargetNodes(this.#outside).map((target) => this.to(target)),
    );
    return made.filter((link) => link !== null);
  }

  /** The link to a node. If the node has closed it, opens a new one after a pause, with one attempt at a time. */
  async to(target: TargetNode): Promise<RawLink | null> {
    const known = this.#links.get(target.node);
    const link = known === undefined ? null : await known;
    if (link !== null && link.ended === null) return link;
    // Another caller may have begun a new attempt while this one waited.
    if (this.#links.get(target.node) === known)
      this.#links.set(target.node, this.#again(target, link));
    return (await this.#links.get(target.node)) ?? null;
  }

  async #again(target: TargetNode, before: RawLink | null): Promise<RawLink | null> {
    const { say, stop } = this.#outside;
    if (before?.ended) say(`links closed by nodes: ${before.ended.code}`);
    await sleepUnlessStopped(stop, REDIAL_MS);
    return this.open(target);
  }

  /** Closes all links. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#links.values());
    await Promise.all([...this.#open].map((link) => link.close()));
  }
}
