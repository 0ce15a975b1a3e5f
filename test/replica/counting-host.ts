/** A host that counts signature checks, and messages of peers for it. */
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { NodeId, AppendEntriesSequence } from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { MessageVerifier } from '../../src/crypto/verify.ts';
import { fakeEd25519, itemAt, requestOf, termEntryOn } from '../../scripts/lib/fixtures/crypto.ts';
import { cluster, HostFixture, test as withRig } from './harness.ts';

export class CountingEd25519 implements Ed25519 {
  checked = 0;
  readonly sign = fakeEd25519.sign.bind(fakeEd25519);
  readonly publicKey = fakeEd25519.publicKey.bind(fakeEd25519);

  verify: Ed25519['verify'] = (signature, message, key) => {
    this.checked++;
    return fakeEd25519.verify(signature, message, key);
  };
}

/** Gives each test that takes `counting` a fixture whose Ed25519 counts its checks. */
export const test = withRig.extend<{
  readonly counting: { readonly rig: HostFixture; readonly library: CountingEd25519 };
}>({
  // oxlint-disable-next-line no-empty-pattern
  counting: async ({}, use) => {
    const library = new CountingEd25519();
    const keys = { ...cluster, epochStart: cluster.genesis, digest: portableDigest };
    await use({ library, rig: new HostFixture(new MessageVerifier(keys, { ed25519: library })) });
  },
});

let numbers = 0n;
export const requests = (count: number): readonly ClientRequest[] =>
  Array.from({ length: count }, () => {
    const first = ++numbers;
    return requestOf(cluster, { first, acknowledged: first - 1n });
  });

export const TERM = termEntryOn(cluster, cluster.genesis, 1);

export function appendOf(leader: NodeId, entries: readonly Entry[]): PeerMessage {
  const first = itemAt(entries, 0).header;
  const signed = cluster.signer(leader).sign({
    kind: 'append-entries',
    epoch: first.epoch,
    term: first.term,
    previous: { index: (first.index - 1) as typeof first.index, hash: first.parent },
    head: positionOf(itemAt(entries, -1)),
    sequence: 1 as AppendEntriesSequence,
  });
  return { kind: 'append-entries', signed, entries, commit: null };
}

export const forwardOf = (from: NodeId, count: number): PeerMessage =>
  cluster.signer(from).signBody({ kind: 'forward', body: { requests: requests(count) } });
