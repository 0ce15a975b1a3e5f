/**
 * G8: detects that this node was removed from the cluster while it waits for lost entries (D6) or a snapshot (K6).
 * Peers send neither to a removed node, so its own log would never show the removal. Instead, the node takes the proofs
 * of later epochs from its peers, and asks them whether the newest epoch has committed an entry.
 */
import type { Epoch, LogIndex, NodeId } from '../consensus/model/ids.ts';
import type { NodeSigner } from '../crypto/sign.ts';
import { MessageVerifier } from '../crypto/verify.ts';
import type { ReplicaHostDeps } from '../replica/host.ts';
import type { Links } from '../replica/ports.ts';
import type { SnapshotManager } from '../replica/snapshots/snapshots.ts';
import { decodePeerMessage, encodePeerMessage } from '../wire/peer.ts';
import type { ReplicaHostComponentDeps } from './host-deps.ts';
import { STATEMENT_CODE } from '../consensus/model/signing.ts';

export class RemovedError extends Error {
  override readonly name = 'RemovedError';
}

export interface RemovalDetectorDeps extends Pick<
  ReplicaHostComponentDeps,
  'knownEpochs' | 'clock' | 'context' | 'ed25519'
> {
  readonly links: Pick<Links, 'peers' | 'sendToPeer' | 'enter'>;
  readonly snapshots: Pick<SnapshotManager, 'settled'>;
  readonly signer: Pick<NodeSigner, 'sign'>;
  readonly whyRemoved: ReplicaHostDeps['whyRemoved'];
  /** Whether no replica runs in the newest known epoch. Such a replica would itself ask for the next proof (M5). */
  readonly isBehind: () => boolean;
}

const INTERVAL_MS = 1_000;
const PROOF_CODES: readonly (number | undefined)[] = [
  STATEMENT_CODE.proof,
  STATEMENT_CODE.succession,
];

export class RemovalDetector {
  readonly #deps: RemovalDetectorDeps;
  /** The peers of which no proof was verified in this interval. */
  readonly #awaited = new Set<NodeId>();
  /** The newest epoch for which a commit certificate has arrived. */
  #committed: Epoch | null = null;
  #stopClock: () => void = () => undefined;

  constructor(deps: RemovalDetectorDeps) {
    this.#deps = deps;
  }

  start(onRemoved: (reason: string) => void): void {
    this.#stopClock = this.#deps.clock.every(INTERVAL_MS, () => this.#check(onRemoved));
  }

  stop(): void {
    this.#stopClock();
  }

  #check(onRemoved: (reason: string) => void): void {
    const { whyRemoved, isBehind, snapshots, knownEpochs, links } = this.#deps;
    const { epoch } = knownEpochs.configuration;
    const reason = whyRemoved(() => (this.#committed === epoch ? epoch : snapshots.settled));
    if (reason !== null) return onRemoved(reason);
    for (const peer of links.peers().keys()) this.#awaited.add(peer);
    if (isBehind() || whyRemoved(() => epoch) !== null) this.#ask(epoch);
  }

  /**
   * M5: queries all peers by sending a Ready. Peers in a later epoch answer with the proof of the next one. Those in
   * this epoch send an unlisted node their newest commit certificate.
   */
  #ask(epoch: Epoch): void {
    const { clock, signer, links } = this.#deps;
    const timeMs = Math.round(clock.now().wallMs);
    const statement = { epoch, committed: 0 as LogIndex, linked: false, timeMs };
    const signed = signer.sign({ kind: 'ready', ...statement });
    const frame = encodePeerMessage({ kind: 'ready', signed });
    for (const [peer, { connected }] of links.peers()) if (connected) links.sendToPeer(peer, frame);
  }

  peerFrame(from: NodeId, frame: Uint8Array): void {
    if (!PROOF_CODES.includes(frame[1]) || !this.#awaited.has(from)) return;
    const { context, ed25519, knownEpochs, links } = this.#deps;
    const decoded = decodePeerMessage(frame, context);
    if (!decoded.ok) return;
    const message = decoded.value;
    if (message.kind !== 'proof' && message.kind !== 'succession') return;
    const { configuration, current } = knownEpochs;
    // Peers also answer the replica, which may be in an earlier epoch.
    if (message.kind === 'succession' && message.body.entry.header.epoch !== configuration.epoch)
      return;
    this.#awaited.delete(from);
    const verifier = new MessageVerifier({ epochStart: current, ...context }, { ed25519 });
    if (verifier.peerMessage(message).type !== 'verified') return;
    if (message.kind === 'succession') links.enter(message.body);
    else if (message.body.commit !== null) this.#committed = configuration.epoch;
  }
}
