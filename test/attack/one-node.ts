/** One real node of a cluster of four, and the keys of all nodes and clients, to test an attacker's links. */
import { assert } from '../../src/base/assert.ts';
import { Random } from '../../src/base/random.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { startNode, type RunningNode } from '../../src/server/node.ts';
import { generateCluster } from '../../src/storage/cluster-files.ts';
import { formatGenesis, type Genesis } from '../../src/wire/genesis.ts';
import type { LinkKind, OutsiderContext } from '../../scripts/attack/attack.ts';
import {
  claimIdentity,
  clientIdOf,
  generateKeyPair,
  signFunctionFor,
  type ClaimedIdentity,
} from '../../scripts/attack/attacker/handshake.ts';
import type { AttackReporter } from '../../scripts/attack/reporter.ts';

/** Only `beta` runs. */
const NAMES = ['alpha', 'beta', 'gamma', 'delta'] as NodeId[];
export const BETA = 'beta' as NodeId;

export class SingleRunningNode implements AsyncDisposable {
  readonly genesis: Genesis;
  /** Secret keys of all nodes, and of `client`. */
  readonly keys: ReadonlyMap<string, Uint8Array>;
  readonly #node: RunningNode;

  private constructor(genesis: Genesis, keys: ReadonlyMap<string, Uint8Array>, node: RunningNode) {
    this.genesis = genesis;
    this.keys = keys;
    this.#node = node;
  }

  static async start(links: LinkKind = 'plain'): Promise<SingleRunningNode> {
    const ports = await findFreePorts('127.0.0.1', NAMES.length);
    const voters = NAMES.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));
    const clients = [{ name: 'client', role: 'writer' }] as const;
    const plan = { name: 'harbour', voters, clients, parameters: DEFAULT_PARAMETERS };
    const planned = generateCluster(
      { protocol: 'tangaroa', encrypted: links === 'encrypted', ...plan },
      1_700_000_000_000,
    );
    assert(planned.ok, 'the plan is valid');
    const { genesis, nodes, clients: made } = planned.cluster;
    const keys = new Map<string, Uint8Array>();
    for (const { member, secretKey } of nodes) keys.set(member.id, secretKey);
    for (const { member, secretKey } of made) keys.set(member.name, secretKey);
    const secretKey = keys.get(BETA) as Uint8Array;
    const store = { genesis: formatGenesis(genesis.document), secretKey };
    return new SingleRunningNode(
      genesis,
      keys,
      await startNode({ store }, { log: () => undefined }),
    );
  }

  get address(): string {
    return this.#node.address;
  }

  addressOf(id: string): string {
    return this.genesis.document.voters.find((voter) => voter.id === id)?.address as string;
  }

  /** The claim of a node or of `client` under its own key, with the false details in `differing`. */
  claim(name: string, differing: Partial<ClaimedIdentity> = {}): ClaimedIdentity {
    const key = this.keys.get(name) as Uint8Array;
    const isClient = name === 'client';
    const id = isClient ? clientIdOf(key) : name;
    const claim = claimIdentity(
      this.genesis,
      isClient ? 'client' : 'peer',
      id,
      signFunctionFor(key),
    );
    return { ...claim, ...differing };
  }

  /** The context of an attack that ends after `deedsMax` actions. It has the keys of the nodes that `beta` dials. */
  outside(notes: AttackReporter, deedsMax = 24): OutsiderContext {
    const over = new AbortController();
    const captured = ['gamma', 'delta'] as NodeId[];
    let deeds = 0;
    return {
      genesis: this.genesis,
      protocol: 'tangaroa',
      addresses: new Map(this.genesis.document.voters.map(({ id, address }) => [id, address])),
      clientKey: this.keys.get('client') as Uint8Array,
      readerKey: generateKeyPair().secretKey,
      begun: Promise.resolve(),
      memberKeys: new Map(captured.map((id) => [id, this.keys.get(id) as Uint8Array])),
      random: new Random(1),
      stop: over.signal,
      did: (what, times) => {
        notes.did(what, times);
        if (++deeds >= deedsMax) over.abort();
      },
      say: (line) => notes.say(line),
      broke: (guarantee) => notes.broke(guarantee),
      late: (guarantee) => notes.broke(guarantee),
      unfinished: (reason) => notes.unfinished(reason),
      missed: (reason) => notes.missed(reason),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#node.stop();
  }
}
