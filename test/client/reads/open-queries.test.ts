/** C12: a client accepts only the answers to its own queries. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { answeredQueryDigest, nonceNamingAsker } from '../../../src/wire/read-nonce.ts';
import { clusterWithSession } from '../fake-cluster.ts';

test('C12: the digest in an answer covers the asker only if the nonce asks for that', () => {
  const queryDigest = nativeDigest(utf8('query'));
  const digestFor = (client: string, nonce: string): string =>
    answeredQueryDigest(
      { client: client.repeat(32) as ClientId, nonce, queryDigest },
      nativeDigest,
    );
  const nonce = nonceNamingAsker('01'.repeat(8));
  expect(Buffer.from(nonce.slice(16), 'hex').toString()).toBe('to asker');
  const covered = [utf8('tangaroa asker'), Buffer.from('aa'.repeat(32) + queryDigest, 'hex')];
  expect(digestFor('aa', nonce)).toBe(nativeDigest(Buffer.concat(covered)));
  expect(digestFor('bb', nonce)).not.toBe(digestFor('aa', nonce));
  expect(digestFor('aa', '01'.repeat(16))).toBe(queryDigest);
});

test('C12: answers to another query count as lost', async () => {
  const { cluster, client } = await clusterWithSession();
  for (const node of cluster.nodes) node.misquotes = true;
  expect(await cluster.failureOf(client.status('n1'))).toMatchObject({ code: 'unreachable' });
  await cluster.until(client.get('a'));
  expect(cluster.leader.requests, 'the get went through the log').toHaveLength(1);
});

test('C12: an answer that does not name the asker does not count', async () => {
  const { cluster, client } = await clusterWithSession();
  for (const node of cluster.nodes) node.namesAsker = false;
  const local = client.get('a', { consistency: 'local', timeoutMs: 1_000 });
  expect(await cluster.failureOf(local)).toMatchObject({ code: 'timeout' });
});
