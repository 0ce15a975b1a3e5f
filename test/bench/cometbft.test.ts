/**
 * Tests the driver of CometBFT with nodes that announce the blocks of the test.
 *
 * @module-tag long
 */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { afterEach, expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { blockDataHash, connect } from '../../bench/load/drivers/cometbft.ts';
import { callJsonRpcBatch } from '../../bench/load/drivers/json-rpc.ts';
import { once } from '../support/wait.ts';

interface Question {
  id: number;
  method: string;
  params: { tx?: string; height?: string };
}

/** A fake node that commits only the blocks that the test gives it. */
class FakeNode {
  readonly received: string[] = [];
  readonly blocks = new Map<string, readonly string[]>();
  code = 0;
  #announce: (header: object) => void = () => undefined;
  readonly #server = createServer((request, response) => {
    void json(request).then((questions) => {
      const answers = (questions as Question[]).map(({ id, method, params }) => ({
        id,
        result: this.#answer(method, params),
      }));
      response.end(JSON.stringify(answers.length === 1 ? answers[0] : answers));
    });
  });
  readonly #sockets = new WebSocketServer({ server: this.#server });

  async open(name: string): Promise<{ name: string; address: string }> {
    this.#sockets.on('connection', (socket) => {
      const send = (id: number, result: object) =>
        socket.send(JSON.stringify({ jsonrpc: '2.0', id, result }));
      socket.on('message', (data: Buffer) => {
        const { id, method, params } = JSON.parse(data.toString()) as Question;
        if (method === 'subscribe')
          this.#announce = (header) => send(id, { data: { value: { header } } });
        send(id, this.#answer(method, params));
      });
    });
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    const address = this.#server.address();
    if (address === null || typeof address === 'string') throw new Error('no port');
    return { name, address: `127.0.0.1:${address.port}` };
  }

  #answer(method: string, { tx = '', height = '' }: Question['params']): object {
    if (method === 'block') return { block: { data: { txs: this.blocks.get(height) } } };
    if (method === 'status') return { sync_info: { latest_block_height: '7' } };
    if (method === 'broadcast_tx_sync') this.received.push(tx);
    return { code: this.code, log: 'no' };
  }

  announce(
    height: string,
    transactions: readonly string[],
    hash = blockDataHash(transactions),
  ): void {
    this.blocks.set(height, transactions);
    this.#announce({ height, data_hash: hash });
  }

  close(): void {
    for (const socket of this.#sockets.clients) socket.terminate();
    this.#server.closeAllConnections();
    this.#server.close();
  }
}

let nodes: FakeNode[] = [];
afterEach(() => nodes.forEach((node) => node.close()));

async function connected() {
  nodes = Array.from({ length: 4 }, () => new FakeNode());
  const endpoints = await Promise.all(nodes.map((node, at) => node.open(`node${at}`)));
  const { clients, counts } = await connect({ endpoints }, 1);
  const [client] = clients;
  const [first, second] = nodes;
  if (client === undefined || first === undefined || second === undefined) throw new Error('none');
  return { client, counts, first, second };
}

const text = (base64 = '') => Buffer.from(base64, 'base64').toString();

test('a put is acknowledged when two of four nodes have announced its block', async () => {
  const { client, counts, first, second } = await connected();
  let isDone = false;
  const putting = client.put('key', new Uint8Array(200)).then(() => (isDone = true));
  await expect.poll(() => first.received.length).toBe(1);
  first.announce('3', first.received);
  second.announce('3', ['YT1i']);
  // Two answers later, the driver would have asked for the block and read it.
  await counts();
  await counts();
  expect(isDone).toBe(false);
  second.announce('3', first.received);
  await putting;
});

test('a block with other transactions than its header says acknowledges nothing', async () => {
  const { client, first, second } = await connected();
  const lie = async () => {
    await expect.poll(() => first.received.length).toBe(1);
    for (const node of [first, second]) node.announce('3', first.received, 'AB');
  };
  const putting = client.put('key', new Uint8Array(200));
  await Promise.all([expect(putting).rejects.toThrow(/block 3 has other transactions/u), lie()]);
});

test('if a node refuses a put, it fails together with those sent with it', async () => {
  const { client, first } = await connected();
  first.code = 2;
  const put = () => client.put('key', new Uint8Array(200));
  await expect(put()).rejects.toThrow('code 2: no');
  const several = await Promise.allSettled([put(), put()]);
  expect(several.map(({ status }) => status)).toEqual(['rejected', 'rejected']);
});

test('no two transactions are the same, and each is as long as key and value', async () => {
  const { client, first } = await connected();
  const value = new Uint8Array(200).fill('='.charCodeAt(0));
  for (const key of ['a', 'a']) void client.put(key, value);
  await expect.poll(() => first.received.length).toBe(2);
  const [one, other] = first.received.map(text);
  expect(one).not.toBe(other);
  for (const transaction of [one, other]) expect(transaction).toMatch(/^a=[^=:]{200}$/u);
});

test('a batch of one call has its result, although the node answers without an array', async () => {
  nodes = [new FakeNode()];
  const { address } = await nodes[0]!.open('node0');
  const results = await callJsonRpcBatch(`http://${address}`, 'broadcast_tx_sync', [{ tx: '' }]);
  expect(results).toMatchObject([{ code: 0 }]);
});

test('the hash of a block of CometBFT 0.40.1', () => {
  const transactions = ['a=0', 'b=0', 'c=0', 'd=0', 'e=0'].map((one) =>
    Buffer.from(one).toString('base64'),
  );
  expect(blockDataHash(transactions)).toBe(
    '89D8C71C5E0E2282F012FA67E52B2DD5026217D2DF16FF8B1504F695CB707447',
  );
});
