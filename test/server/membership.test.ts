/** G8: tests when a node counts as removed from the cluster, and who removed it. */
import { expect, test } from 'vitest';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import {
  describeConfigChangeSigners,
  completeKeyRotation,
  whyNodeRemoved,
} from '../../src/server/membership.ts';
import {
  signedChange,
  epochProofOf,
  nextConfiguration,
  signedContent,
} from '../support/changes.ts';
import { entryOn, makeTestCluster, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { SimNodeKeys } from '../../scripts/sim/simulator/node/keys.ts';

const cluster = makeTestCluster(4, { administrators: 2 });
const [self] = cluster.nodes;
const own = { self: self!, keys: new SimNodeKeys(0, testSecretKey(0)) };

/** Successive epochs, each with one of these changes. */
function follow(...changes: readonly Partial<Configuration>[]): EpochHistory {
  const epochs = new EpochHistory(cluster.genesis);
  for (const change of changes) {
    const next = {
      ...nextConfiguration(cluster, change),
      epoch: (epochs.configuration.epoch + 1) as Epoch,
    };
    const entry = entryOn(epochs.current, signedContent(signedChange(cluster, next, ['carol'])));
    epochs.add(epochProofOf(cluster, entry));
  }
  return epochs;
}

const without: Partial<Configuration> = {
  voters: cluster.configuration.voters.slice(1),
  members: cluster.configuration.members.slice(1),
};

const why = (epochs: EpochHistory, settled: number | null): string | null =>
  whyNodeRemoved({ ...own, epochs, settled: () => settled as Epoch | null });

test('a removed node names the administrator who removed it, and the epoch', () => {
  expect(why(follow({}, without, {}, without), 4)).toBe(`${self} was removed in epoch 4 by carol`);
  expect(why(follow({}, {}), 2)).toBeNull();
});

test('G9: the authors of a replacement by a standby are the voters that reported the dead node as silent', () => {
  const reason = { type: 'dead', silent: [{ statement: { node: 'n2' } }] };
  const entry = { content: { kind: 'configuration', reason } } as unknown as Entry;
  expect(describeConfigChangeSigners(entry, follow())).toBe(
    'the voters, who received nothing from n2',
  );
});

test('a node counts as a member until an entry is committed in the epoch that does not list it', () => {
  const epochs = follow({}, without);
  expect(why(epochs, null)).toBeNull();
  expect(why(epochs, 1)).toBeNull();
  expect(why(epochs, 2)).toMatch(/removed in epoch 2/u);
});

test('a further epoch proves the same, even if the node itself is far behind', () => {
  expect(why(follow({}, without, without), null)).toMatch(/removed in epoch 2/u);
});

test('a node with the same name and another key is not a member', () => {
  const keys = new SimNodeKeys(9, null);
  const epochs = follow({});
  expect(whyNodeRemoved({ self: self!, keys, epochs, settled: () => 1 as Epoch })).toMatch(
    /removed/u,
  );
});

test("a node's next key replaces the present one in the epoch that lists it", async () => {
  const keys = new SimNodeKeys(0, testSecretKey(0));
  const [present, next] = [keys.present, keys.next];
  await completeKeyRotation({ self: self!, keys }, cluster.genesis);
  expect(keys.present).toBe(present);
  const members = cluster.configuration.members.map((member) =>
    member.id === self ? { ...member, publicKey: next.publicKey } : member,
  );
  await completeKeyRotation({ self: self!, keys }, follow({ members }).current);
  expect(keys.present).toBe(next);
  expect(keys.pairOf(present.publicKey)).toBeNull();
});
