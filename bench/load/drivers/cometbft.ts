/**
 * CometBFT's `kvstore` by JSON-RPC. A put is acknowledged when f+1 nodes have announced the same block, and the put is
 * in it. So one node that lies cannot acknowledge anything, as with Tangaroa's client.
 */
import { createHash } from 'node:crypto';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { DriverClient, NodeCounts } from '../../contract.ts';
import { callBatch, openJsonRpc } from './json-rpc.ts';
import type { JsonRpc } from './json-rpc.ts';
import { patiently } from './patiently.ts';

interface Endpoint {
  name: string;
  address: string;
}

/** more fields follow */
interface Header {
  height: string;
  data_hash: string;
}

const HEADERS = "tm.event='NewBlockHeader'";
const SEND = 'broadcast_tx_sync';
/** `max_request_batch_size` in `cluster/cometbft.toml`. */
const BATCH_MAX = 100;
const NUMBER_CHARACTERS = 8;
/** RFC 6962: the prefixes for the hash of a leaf, and of two branches. */
const [LEAF, BRANCH] = [Buffer.of(0), Buffer.of(1)];

function sha256(...parts: readonly Uint8Array[]): Buffer {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
}

/** @param leaves hashed, at least one */
function merkleRoot(leaves: readonly Buffer[]): Buffer {
  const [first] = leaves;
  if (first !== undefined && leaves.length === 1) return first;
  // The left branch has the largest power of two that leaves something to the right one.
  const left = 2 ** (31 - Math.clz32(leaves.length - 1));
  return sha256(BRANCH, merkleRoot(leaves.slice(0, left)), merkleRoot(leaves.slice(left)));
}

/**
 * The hash of a block's transactions, as its header contains it.
 *
 * @param transactions in base64
 */
export function dataHash(transactions: readonly string[]): string {
  if (transactions.length === 0) return sha256().toString('hex').toUpperCase();
  const leaves = transactions.map((one) => sha256(LEAF, sha256(Buffer.from(one, 'base64'))));
  return merkleRoot(leaves).toString('hex').toUpperCase();
}

const EMPTY = dataHash([]);

/**
 * `key=value` in base64. A node refuses a transaction that it has seen, so the value begins with a number. The rest is
 * text of the value's length, because `kvstore` allows no second `=`.
 */
function transactionOf(key: string, value: Uint8Array, number: number): string {
  const text = Buffer.from(value).toString('base64url').slice(0, value.length);
  const stamp = number.toString(36).padStart(NUMBER_CHARACTERS, '0');
  return Buffer.from(`${key}=${stamp}${text.slice(NUMBER_CHARACTERS)}`).toString('base64');
}

/** Tracks puts that wait for their block. All clients share it, and the connections that follow the blocks. */
class Commits {
  #nodes: readonly JsonRpc[];
  /** the nodes that have announced a header */
  #announced = new Map<string, Set<JsonRpc>>();
  /** by transaction */
  #waiting: Map<string, { resolve: (value: void) => void; reject: (error: unknown) => void }> =
    new Map();

  /** @param nodes f+1, which all have to announce a block */
  constructor(nodes: readonly JsonRpc[]) {
    this.#nodes = nodes;
  }

  async follow(): Promise<void> {
    const subscriptions = this.#nodes.map((node) =>
      node.subscribe(HEADERS, (event) => {
        const { data } = event as { data: { value: { header: Header } } };
        this.#heard(node, data.value.header).catch((error) => this.#fail(error));
      }),
    );
    await Promise.all(subscriptions);
  }

  /** Resolves when a block with the transaction is committed. */
  of(transaction: string): Promise<void> {
    return new Promise((resolve, reject) => this.#waiting.set(transaction, { resolve, reject }));
  }

  async #heard(node: JsonRpc, header: Header): Promise<void> {
    const text = JSON.stringify(header);
    const nodes = this.#announced.get(text) ?? new Set();
    this.#announced.set(text, nodes.add(node));
    if (nodes.size < this.#nodes.length) return;
    this.#announced.delete(text);
    if (header.data_hash === EMPTY) return;
    const { block } = (await node.call('block', { height: header.height })) as {
      block: { data: { txs: string[] } };
    };
    const { txs } = block.data;
    if (dataHash(txs) !== header.data_hash)
      throw new Error(`block ${header.height} has other transactions than its header says`);
    for (const transaction of txs) {
      this.#waiting.get(transaction)?.resolve();
      this.#waiting.delete(transaction);
    }
  }

  #fail(error: unknown): void {
    for (const { reject } of this.#waiting.values()) reject(error);
    this.#waiting.clear();
  }
}

/**
 * Sends the transactions of one client. Those that wait together go out as one HTTP request, each time to the next
 * node. A single one takes the client's WebSocket, which costs a node less than a request.
 */
class Sender {
  #socket: JsonRpc;
  #urls: readonly string[];
  #turn = 0;
  #waiting: string[] = [];
  #sent = Promise.resolve();

  /** @param urls of all nodes */
  constructor(socket: JsonRpc, urls: readonly string[]) {
    this.#socket = socket;
    this.#urls = urls;
  }

  /** Resolves when a node has taken the transaction, and those that waited with it. */
  send(transaction: string): Promise<void> {
    if (this.#waiting.push(transaction) === 1) this.#sent = nextTurn().then(() => this.#sendAll());
    return this.#sent;
  }

  async #sendAll(): Promise<void> {
    const calls = this.#waiting.map((tx) => ({ tx }));
    this.#waiting = [];
    const [first] = calls;
    if (first !== undefined && calls.length === 1)
      return expectTaken(await this.#socket.call(SEND, first));
    const batches = [];
    for (let at = 0; at < calls.length; at += BATCH_MAX)
      batches.push(this.#sendBatch(calls.slice(at, at + BATCH_MAX)));
    await Promise.all(batches);
  }

  async #sendBatch(calls: readonly { tx: string }[]): Promise<void> {
    const url = this.#urls[this.#turn++ % this.#urls.length] ?? '';
    for (const result of await callBatch(url, SEND, calls)) expectTaken(result);
  }
}

function expectTaken(result: unknown): void {
  const { code, log } = result as { code: number; log: string };
  if (code !== 0) throw new Error(`refused with code ${code}: ${log}`);
}

function driverClient(sender: Sender, commits: Commits, nextNumber: () => number): DriverClient {
  const refuse = () => Promise.reject(new Error('the driver of CometBFT only puts'));
  return {
    put: (key, value) => {
      const transaction = transactionOf(key, value, nextNumber());
      return Promise.all([commits.of(transaction), sender.send(transaction)]);
    },
    putWithReceipt: refuse,
    get: refuse,
    getOrdered: refuse,
    getLocal: refuse,
  };
}

async function syncOf(node: JsonRpc) {
  const status = (await node.call('status')) as {
    sync_info: { latest_block_height: string; catching_up: boolean };
  };
  return status.sync_info;
}

/** A new node refuses transactions until it has asked its peers for blocks. */
async function expectReady(node: JsonRpc): Promise<void> {
  const { catching_up: isCatchingUp } = await syncOf(node);
  if (isCatchingUp) throw new Error('CometBFT is still catching up');
}

async function countsOf(node: JsonRpc): Promise<NodeCounts> {
  // A different node proposes each block, so there is no leader.
  const applied = Number((await syncOf(node)).latest_block_height);
  return { leader: null, term: 0, backoff: 0, applied, counters: {} };
}

/** @param count connections */
export async function connect({ endpoints }: { endpoints: readonly Endpoint[] }, count: number) {
  const open = ({ address }: Endpoint) => patiently(() => openJsonRpc(`ws://${address}/websocket`));
  const nodes = await Promise.all(endpoints.map(open));
  await Promise.all(nodes.map((node) => patiently(() => expectReady(node))));
  const faults = Math.floor((nodes.length - 1) / 3);
  const commits = new Commits(nodes.slice(0, faults + 1));
  await commits.follow();
  const urls = endpoints.map(({ address }) => `http://${address}`);
  let number = 0;
  const clients = await Promise.all(
    Array.from({ length: count }, async (_, at) => {
      const endpoint = endpoints[at % endpoints.length] as Endpoint;
      return driverClient(new Sender(await open(endpoint), urls), commits, () => number++);
    }),
  );
  return {
    clients,
    counts: async () => {
      const all = await Promise.all(nodes.map(countsOf));
      return Object.fromEntries(endpoints.map(({ name }, at) => [name, all[at]]));
    },
  };
}
