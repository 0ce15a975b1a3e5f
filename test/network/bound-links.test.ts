/** L7: real TLS links vouch for polls and their answers, and real plain links do not. */
import { expect, onTestFinished, test } from 'vitest';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import { nodeClientDeps, startNode, TangaroaClient } from '../../src/library/index.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { generateCluster } from '../../src/storage/cluster-files.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';

test.each([true, false])('L7: a get on links that are encrypted: %s', async (encrypted) => {
  const [port] = await findFreePorts('127.0.0.1', 1);
  const made = generateCluster(
    {
      protocol: 'tangaroa',
      name: 'bound',
      encrypted,
      parameters: DEFAULT_PARAMETERS,
      voters: [{ id: 'n1' as NodeId, address: `127.0.0.1:${port}` }],
      clients: [{ name: 'page', role: 'reader' }],
    },
    Date.now(),
  );
  if (!made.ok) throw new Error(made.reason);
  const { genesis, nodes, clients } = made.cluster;
  const store = { genesis: formatGenesis(genesis.document), secretKey: nodes[0]!.secretKey };
  await using _node = await startNode({ store }, { log: () => undefined });

  const deps = nodeClientDeps();
  let verified = 0;
  let isSpoiled = false;
  const ed25519: typeof deps.ed25519 = {
    ...deps.ed25519,
    verify: (...args) => (verified++, deps.ed25519.verify(...args)),
    sign: (...args) => deps.ed25519.sign(...args).map((byte) => (isSpoiled ? byte ^ 1 : byte)),
  };
  const client = new TangaroaClient(
    { genesis, secretKey: clients[0]!.secretKey },
    { ...deps, ed25519 },
  );
  onTestFinished(() => client.close());
  await client.status('n1', { timeoutMs: 60_000 });
  await client.get('a');

  verified = 0;
  await client.get('a');
  expect(verified, 'signatures that the client has verified').toBe(encrypted ? 0 : 1);

  isSpoiled = true;
  const get = client.get('a', { timeoutMs: encrypted ? 30_000 : 600 });
  const isServed = await get.then(() => true).catch(() => false);
  expect(isServed, 'whether the node serves a poll with an invalid signature').toBe(encrypted);
});
