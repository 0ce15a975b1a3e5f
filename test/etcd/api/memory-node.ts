/**
 * A cluster of one node in memory, with the real state machine. It provides the node and the client that the etcd API
 * server needs.
 */
import { assert } from '../../../src/base/assert.ts';
import type { Role } from '../../../src/base/role.ts';
import { isPrefixAtSpaceLimit, type SpaceLimit } from '../../../src/base/space-limit.ts';
import { toAnswerOrReject, decodeAnyCommandResult } from '../../../src/client/answers.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import type {
  ClusterClient,
  EtcdNodeStatus,
  EtcdBackend,
  BackendProgress,
} from '../../../src/etcd/api/ports.ts';
import { CommitIndexReader } from '../../../src/etcd/api/state/commit-index.ts';
import { EtcdStateReader } from '../../../src/etcd/api/state/state-reader.ts';
import {
  decodeEtcdAnswer,
  encodeEtcdQuery,
  type EtcdAnswer,
  type EtcdDataQuery,
} from '../../../src/etcd/machine/query.ts';
import { Rejected } from '../../../src/machine/api.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../../src/machine/custom-encoding.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import { ALICE, entryAt, memoryDatabase, open, request } from '../../machine/support.ts';

interface Ordered {
  readonly command: Uint8Array;
  readonly resolve: (done: { readonly index: number; readonly result: Uint8Array }) => void;
}

/** The maximum number of commands in a request (C2). */
const BUNDLE_MAX = 256;

export class MemoryNode implements EtcdBackend {
  readonly #machine: ReplicatedStateMachine;
  readonly #listeners = new Set<(progress: BackendProgress) => void>();
  #ordered: Ordered[] = [];
  #isRunning = false;
  #first = 1n;
  /** The role of the node's client (P5). */
  role: Role = 'writer';
  /** The limits for prefixes of keys (Q1). */
  limits: readonly SpaceLimit[] = [];
  progress: BackendProgress = { applied: 0, leader: 'n1', term: 1, statesInstalled: 0 };

  private constructor(machine: ReplicatedStateMachine) {
    this.#machine = machine;
  }

  static async open(): Promise<MemoryNode> {
    return new MemoryNode(await open(memoryDatabase(), etcdMachine(3)));
  }

  async ask(query: EtcdDataQuery): Promise<EtcdAnswer> {
    const framed = encodeCustomMachineCommand('query', encodeEtcdQuery(query));
    const { result } = await this.#machine.query(framed, { id: ALICE, role: 'reader' });
    const decoded = decodeCustomMachineResult(result);
    assert(decoded.ok, 'the machine answers');
    if (decoded.value.type !== 'answer') throw new Rejected(decoded.value.code);
    const answer = decodeEtcdAnswer(decoded.value.bytes);
    assert(answer.ok, 'the machine answers queries');
    return answer.value;
  }

  /** Changes to the status, for example a missing leader or a different state. */
  said: Partial<EtcdNodeStatus> = {};

  status(): Promise<EtcdNodeStatus> {
    const isFull = isPrefixAtSpaceLimit('', this.limits, () => this.#machine.usedSpace);
    const { leader, applied } = this.progress;
    const [quota, isWrong] = [this.limits[0]?.bytes ?? 0, false];
    const own = { leader, committed: applied, quota, stateBytes: 20_480, isFull, isWrong };
    return Promise.resolve({ ...own, ...this.said });
  }

  watch(listener: (progress: BackendProgress) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  get applied(): number {
    return this.progress.applied;
  }

  await(): void {
    // Listeners are notified of every change.
  }

  set(change: Partial<BackendProgress>): void {
    this.progress = { ...this.progress, ...change };
    for (const listener of this.#listeners) listener(this.progress);
  }

  get client(): ClusterClient {
    const provenance = { verified: true, node: null };
    return {
      propose: async (command) => {
        assert(typeof command !== 'string', 'commands are bytes');
        const { index, result } = await new Promise<{ index: number; result: Uint8Array }>(
          (resolve) => {
            this.#ordered.push({ command, resolve });
            void this.#run();
          },
        );
        const reply = {
          result: decodeAnyCommandResult(result),
          provenance: { index: BigInt(index), ...provenance },
        };
        const client = { name: 'n2', role: this.role };
        return toAnswerOrReject('command', reply, { bytes: command, client });
      },
      read: () =>
        Promise.resolve({
          index: BigInt(this.#machine.applied.index),
          result: new Uint8Array(),
          ...provenance,
        }),
    };
  }

  /** Opens the state for a server that runs on this node. */
  openState(client: ClusterClient = this.client): EtcdStateReader {
    return new EtcdStateReader(this, new CommitIndexReader(client));
  }

  /** An entry has all commands that came before it began. */
  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    while (this.#ordered.length > 0) {
      const bundle = this.#ordered.splice(0, BUNDLE_MAX);
      const raw = bundle.map(({ command }) => encodeCustomMachineCommand('command', command));
      const first = this.#first;
      this.#first += BigInt(raw.length);
      const parts = { first, acknowledged: first - 1n, raw, role: this.role };
      const next = entryAt(this.#machine.applied.index + 1, [request(parts)]);
      const [outcome] = await this.#machine.apply({ ...next, limits: this.limits });
      const { index } = this.#machine.applied;
      for (const [at, { resolve }] of bundle.entries())
        resolve({ index, result: outcome?.results?.[at] ?? new Uint8Array() });
      this.set({ applied: index });
    }
    this.#isRunning = false;
  }
}
