/** Cores with keys, and a verifier in front of each, as in hosts. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import type { MessageVerifier } from '../../../src/crypto/verify.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import type { TestCluster } from '../fixtures/crypto.ts';
import { TangaroaCoreHarness, type TestCoreDeps } from './cluster.ts';
import type { SentMessage } from './cores.ts';
import type { TestNode } from './node.ts';

export abstract class SigningCoreHarness extends TangaroaCoreHarness {
  readonly keys: TestCluster;
  readonly #verifiers = new Map<NodeId, MessageVerifier>();

  constructor(keys: TestCluster) {
    super(keys.configuration, keys.genesis);
    this.keys = keys;
  }

  /** Called when a verifier drops a message, or accuses a node. */
  abstract faulty(to: NodeId, sent: SentMessage, reason: string): void;

  depsOf(id: NodeId): TestCoreDeps {
    return { digest: nativeDigest, encodeContent: encodeEntryContent, ...this.keys.signer(id) };
  }

  /** The verifier of a node, with the keys of its epoch. */
  verifier(id: NodeId): MessageVerifier {
    const genesis = this.node(id).disk.proofs.at(-1)?.entry ?? this.genesis;
    const known = this.#verifiers.get(id);
    if (known?.signatures.keyring.epochStart.position.hash === genesis.hash) return known;
    const verifier = this.keys.makeVerifier(genesis);
    this.#verifiers.set(id, verifier);
    return verifier;
  }

  receive(node: TestNode, sent: SentMessage): void {
    const { now } = this;
    const { from, message } = sent;
    const verdict = this.verifier(node.id).peerMessage(message, node.core.proven());
    switch (verdict.type) {
      case 'verified':
        return node.step({ type: 'received', now, from, message: verdict.value });
      case 'accused': {
        const { culprit, epoch, term, reason } = verdict;
        node.step({ type: 'accused', now, culprit, epoch, term, reason });
        return;
      }
      case 'other-epoch':
        return node.step({ type: 'other-epoch', now, from, epoch: verdict.epoch });
      case 'invalid':
      case 'unknown':
        this.faulty(node.id, sent, verdict.reason);
    }
  }
}
