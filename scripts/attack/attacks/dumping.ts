/**
 * A member follows the protocol, but leaks all that it stores and receives. The attacker searches that data for the
 * clients' values. It must find the plaintext values, which shows that the search works, and must not find the sealed
 * ones.
 */
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { takeBackup } from '../../../src/backup/take-backup.ts';
import { assert } from '../../../src/base/assert.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { openClient } from '../../../src/network/client-transport.ts';
import { startNode, type NodeDeps } from '../../../src/server/node.ts';
import { tangaroaReplicaFactory } from '../../../src/server/protocols.ts';
import { createDataDirectory } from '../../../src/storage/data-directory.ts';
import { createSealingKeyFile, openSealer } from '../../../src/storage/sealing-files.ts';
import type { OutsiderContext } from '../attack.ts';
import { STOLEN_PREFIX } from '../lab/cluster.ts';
import { runAtRate } from '../attacker/pace.ts';

const SEALED_PREFIX = `${STOLEN_PREFIX}acme/`;
const PER_SECOND = 20;
const OPTIONS = { timeoutMs: 20_000 } as const;
/** How long the member may take to store what the clients have written. */
const CATCH_UP_MS = 5_000;
const POLL_MS = 100;

/** The values of each kind begin with these markers. */
const MARKS = { plain: randomBytes(16).toString('hex'), sealed: randomBytes(16).toString('hex') };
type Kind = keyof typeof MARKS;

/** Records where values of each kind were found. */
class Findings {
  readonly #found: Readonly<Record<Kind, Set<string>>> = { plain: new Set(), sealed: new Set() };
  readonly #searched = new Set<string>();

  search(place: string, bytes: Uint8Array): void {
    this.#searched.add(place);
    const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    for (const kind of ['plain', 'sealed'] as const)
      if (buffer.includes(MARKS[kind])) this.#found[kind].add(place);
  }

  searchDirectory(place: string, directory: string): void {
    for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true }))
      if (entry.isFile()) this.search(place, readFileSync(path.join(entry.parentPath, entry.name)));
  }

  report({ did, broke }: OutsiderContext): void {
    for (const place of this.#searched) {
      did(`searched ${place}`);
      if (this.#found.sealed.has(place)) broke(`a sealed value is readable in ${place}`);
      // If the search finds no plaintext, it proves nothing about sealed values.
      if (!this.#found.plain.has(place))
        throw new Error(`no plaintext value was found in ${place}`);
    }
  }
}

/** Returns the index of the last write. */
async function write(
  client: TangaroaClient,
  number: number,
  outside: OutsiderContext,
): Promise<bigint> {
  const [key, value] = [`${SEALED_PREFIX}${number}`, `${MARKS.sealed} ${number}`];
  await client.put(`${STOLEN_PREFIX}open/${number}`, `${MARKS.plain} ${number}`);
  await client.put(key, value);
  const { succeeded, index } = await client.transaction({
    if: [{ key, value }],
    then: [{ type: 'put', key, value: `${value} again` }],
  });
  if (!succeeded) outside.broke('the owner of the sealing key could not compare a value');
  outside.did('wrote one plaintext value and two sealed values');
  return index;
}

/** An honest replica that also passes each frame of a peer or a client to `leak`. TLS hides nothing from a member. */
function withReceivedFrames(leak: (frame: Uint8Array) => void): NonNullable<NodeDeps['compose']> {
  return (owner, ed25519) => (recovered, deps) => {
    const replica = tangaroaReplicaFactory(owner, ed25519)(recovered, deps);
    const fromPeer = replica.peerFrame.bind(replica);
    const fromClient = replica.clientFrame.bind(replica);
    replica.peerFrame = (peer, frame) => {
      leak(frame);
      fromPeer(peer, frame);
    };
    replica.clientFrame = (client, frame, connection) => {
      leak(frame);
      fromClient(client, frame, connection);
    };
    return replica;
  };
}

export async function searchLeakedData(outside: OutsiderContext): Promise<void> {
  const { genesis, memberKeys, clientKey, stop } = outside;
  const [stolen] = memberKeys;
  assert(stolen !== undefined, 'the member runs here');
  const [name, secretKey] = stolen;
  const root = await mkdtemp(path.join(tmpdir(), 'tangaroa-dump-'));
  const [data, owner, backup] = [name, 'owner', 'backup'].map((each) => path.join(root, each)) as [
    string,
    string,
    string,
  ];
  await createDataDirectory(data, { genesis, name, secretKey });
  await createSealingKeyFile(owner, SEALED_PREFIX);
  await mkdir(backup);
  const findings = new Findings();
  const compose = withReceivedFrames((frame) => findings.search('frames', frame));
  const node = await startNode({ directory: data }, { log: () => undefined, compose });
  try {
    const sealer = openSealer(owner);
    await using client = openClient({ genesis, secretKey: clientKey, sealer, ...OPTIONS });
    await outside.begun;
    await write(client, 0, outside);
    await takeBackup(client, genesis, backup, {
      ...OPTIONS,
      signal: new AbortController().signal,
      check: () => undefined,
    });
    let last = 0n;
    await runAtRate(stop, { perSecond: PER_SECOND, atOnce: 4 }, async (number) => {
      last = await write(client, number + 1, outside);
    });
    const endMs = performance.now() + CATCH_UP_MS;
    while (node.status().applied.index < last && performance.now() < endMs) await sleep(POLL_MS);
    await node.stop();
    findings.searchDirectory('the data directory', data);
    findings.searchDirectory('a backup', backup);
    findings.report(outside);
  } finally {
    await node.stop();
    await rm(root, { recursive: true, force: true });
  }
}
