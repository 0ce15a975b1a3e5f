/** G4, G7: rotates the key of a running node, with a network that repeats queries, and with a key that the node lacks. */
import { expect, onTestFinished, test } from 'vitest';
import { toHex } from '../../src/base/bytes.ts';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import { TangaroaClient } from '../../src/client/client.ts';
import type { Transport } from '../../src/client/ports.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { STATEMENT_CODE } from '../../src/consensus/model/signing.ts';
import { nodeClientDeps } from '../../src/network/client-transport.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { startNode } from '../../src/server/node.ts';
import { generateCluster } from '../../src/storage/cluster-files.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';

const id = 'n0' as NodeId;
const deps = nodeClientDeps();
const POLL = { timeout: 30_000 };

/** Starts a cluster of one node. `copies` says how often the network delivers a frame of its administrator. */
async function start(copies: (frame: Uint8Array) => number = () => 1) {
  const [port] = await findFreePorts('127.0.0.1', 1);
  const planned = generateCluster(
    {
      protocol: 'tangaroa',
      name: 'test',
      parameters: DEFAULT_PARAMETERS,
      voters: [{ id, address: `127.0.0.1:${port}` }],
      clients: [{ name: 'admin', role: 'admin' }],
    },
    Date.now(),
  );
  if (!planned.ok) throw new Error(planned.reason);
  const { genesis, nodes, clients } = planned.cluster;
  const reported: string[] = [];
  const node = await startNode(
    { store: { genesis: formatGenesis(genesis.document), secretKey: nodes[0]!.secretKey } },
    { log: (_, code, text) => void (code === 'next-key' && reported.push(text)) },
  );
  const transport: Transport = (...dial) => {
    const connection = deps.transport(...dial);
    const send = connection.send.bind(connection);
    connection.send = (frame) => {
      for (let left = copies(frame); left > 0; left--) send(frame);
    };
    return connection;
  };
  const options = { genesis, secretKey: clients[0]!.secretKey };
  const client = new TangaroaClient(options, { ...deps, transport });
  onTestFinished(async () => {
    await client.close();
    await node.stop();
  });
  return { client, reported };
}

test('G4: all copies of a query get one next key, and the rotation to it ends', async () => {
  const { client, reported } = await start((frame) =>
    frame[1] === STATEMENT_CODE.read && frame.at(-1) === NODE_OPCODES.nextKey ? 9 : 1,
  );
  const publicKey = await client.nextKey(id);
  await expect.poll(() => reported.length, POLL).toBeGreaterThanOrEqual(9);
  expect(new Set(reported).size).toBe(1);
  for await (const _ of client.change({ type: 'rotate-key', id, publicKey }));
  expect(toHex(client.known.members[0]!.publicKey)).toBe(publicKey);
});

test('G7: a leader that lacks its next key does not count itself as ready, and keeps serving', async () => {
  const { client } = await start();
  const publicKey = toHex(deps.ed25519.publicKey(deps.randomBytes(32)));
  await client.change({ type: 'rotate-key', id, publicKey }).next();
  // A node sends Ready in every heartbeat interval, and the leader would then end the epoch at once.
  for (const endMs = Date.now() + 5 * DEFAULT_PARAMETERS.heartbeatIntervalMs; Date.now() < endMs;)
    await client.put('k', 'v', { timeoutMs: 10_000 });
  expect(client.known).toMatchObject({ epoch: 1, target: [id] });
});
