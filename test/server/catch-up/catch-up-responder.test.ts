/** G4: tests the key with which a node answers clients while it catches up. */
import { expect, test } from 'vitest';
import type { Signed } from '../../../src/consensus/model/statement.ts';
import { signingBytes } from '../../../src/consensus/model/signing.ts';
import { EpochHistory } from '../../../src/crypto/epochs.ts';
import { createCatchUpResponder } from '../../../src/server/catch-up/catch-up-responder.ts';
import { decodeNodeToClientMessage, encodeClientMessage } from '../../../src/wire/client.ts';
import { entryOn, makeTestCluster, testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { SimNodeKeys } from '../../../scripts/sim/simulator/node/keys.ts';
import { readOf } from '../../replica/clients/client-frames.ts';
import {
  epochProofOf,
  nextConfiguration,
  signedChange,
  signedContent,
} from '../../support/changes.ts';

test('G4: after a rotation, a node that catches up signs with its new key', () => {
  const cluster = makeTestCluster(4, { administrators: 1 });
  const { context, ed25519 } = cluster;
  const self = cluster.nodes[0]!;
  const keys = new SimNodeKeys(0, testSecretKey(0));
  const knownEpochs = new EpochHistory(cluster.genesis);
  const sent: Signed[] = [];
  const sendToClient = (_: unknown, frame: Uint8Array): number => {
    const decoded = decodeNodeToClientMessage(frame, context);
    return decoded.ok ? sent.push(decoded.value.signed) : 0;
  };
  const deps = { context, ed25519, knownEpochs, links: { sendToClient } };
  const respond = createCatchUpResponder({ self, keys }, deps as never);

  const { publicKey } = keys.next;
  const members = cluster.configuration.members.map((member) =>
    member.id === self ? { ...member, publicKey } : member,
  );
  const change = signedChange(cluster, nextConfiguration(cluster, { members }), ['carol']);
  knownEpochs.add(epochProofOf(cluster, entryOn(cluster.genesis, signedContent(change))));
  const read = readOf(Uint8Array.of(1));
  respond({ client: read.statement.client, connection: 1 as never }, encodeClientMessage(read));

  const holds = ({ statement, signature }: Signed): boolean =>
    ed25519.verify(signature, signingBytes(context.clusterId, self, statement), publicKey);
  expect(sent.map(holds)).toEqual([true]);
});
