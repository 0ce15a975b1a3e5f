/** A log without consensus, the model of its results, and real state machines that lag behind it. */
import type { DecodeResult } from '../../../src/base/binary.ts';
import { joinBytes } from '../../../src/base/bytes.ts';
import { decodeAnyCommandResult, toAnswerOrReject } from '../../../src/client/answers.ts';
import type { Answer } from '../../../src/client/api.ts';
import type { VoterQueryResult } from '../../../src/client/reads/polls.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import {
  decodeCommandResult,
  decodeEtcdCommand,
  type EtcdCommand,
  type EtcdCommandResult,
} from '../../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import type { EtcdMachineSizes } from '../../../src/etcd/machine/sizes.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../../src/machine/custom-encoding.ts';
import { localIndexDbKey, STATE_RECORDS_RANGE } from '../../../src/machine/layout.ts';
import type { EntryToExecute, ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import { singleKey, txn } from '../../lib/fixtures/etcd-machine.ts';
import {
  ALICE,
  entryAt,
  memoryDatabase,
  open,
  request,
  type MemoryDatabase,
} from '../../lib/fixtures/machine.ts';
import { EtcdModel, type EtcdModelItem } from '../../sim/simulator/checkers/etcd-model.ts';
import { SIM_ETCD_FORMAT_VERSION } from '../../sim/simulator/combined-machine.ts';
import { check } from '../answers/lying-cluster.ts';
import type { PagesWorld } from './world.ts';

const PROVENANCE = { verified: true, node: null };

export function decoded<T>(result: DecodeResult<T>): T {
  check(result.ok, 'an honest party sent malformed bytes', result);
  return result.value;
}

export class LaggingVoter {
  readonly machine: ReplicatedStateMachine;
  readonly #database: MemoryDatabase;

  private constructor(machine: ReplicatedStateMachine, database: MemoryDatabase) {
    this.machine = machine;
    this.#database = database;
  }

  static async open(sizes: EtcdMachineSizes): Promise<LaggingVoter> {
    const database = memoryDatabase();
    return new LaggingVoter(
      await open(database, etcdMachine(SIM_ETCD_FORMAT_VERSION, sizes)),
      database,
    );
  }

  get applied(): number {
    return this.machine.applied.index;
  }

  async advance({ log }: ModelCluster, index: number): Promise<void> {
    for (const entry of log.slice(this.applied, Math.max(0, index)))
      await this.machine.apply(entry);
  }

  /** A snapshot brings the newest state without its sparse index (W3). */
  async installSnapshot(cluster: ModelCluster): Promise<void> {
    await this.advance(cluster, cluster.log.length);
    await this.#database.clear({
      gte: localIndexDbKey(new Uint8Array()),
      lt: STATE_RECORDS_RANGE.gte,
    });
    cluster.world.crossed.add('installed snapshot');
  }

  async answer(query: Uint8Array): Promise<VoterQueryResult> {
    const framed = encodeCustomMachineCommand('query', query);
    const { result } = await this.machine.query(framed, { id: ALICE, role: 'writer' });
    return { applied: this.applied, result: decoded(decodeCustomMachineResult(result)) };
  }
}

export class ModelCluster implements ClusterClient {
  readonly world: PagesWorld;
  /** It executes each entry at once. */
  readonly head: LaggingVoter;
  readonly log: EntryToExecute[] = [];
  readonly model = new EtcdModel();
  /** The ids of the leases, at first and after each command. */
  readonly leaseLists: (readonly bigint[])[] = [[]];
  /** What the batches of range deletions have deleted, in order. */
  readonly deleted: EtcdModelItem[] = [];
  readonly known = { epoch: 0, sealed: [] };
  readonly #pieces: Uint8Array[] = [];

  constructor(world: PagesWorld, head: LaggingVoter) {
    this.world = world;
    this.head = head;
  }

  async read(): Promise<Answer> {
    const index = BigInt(this.log.length);
    await this.world.sleep(3);
    return { index, result: new Uint8Array(), ...PROVENANCE };
  }

  propose(command: Uint8Array): Promise<Answer> {
    return this.send('command', command);
  }

  /** Like `order`, with delays in both directions. */
  async send(type: 'command' | 'query', bytes: Uint8Array): Promise<Answer> {
    await this.world.sleep(3);
    try {
      return await this.order(type, bytes);
    } finally {
      await this.world.sleep(6);
    }
  }

  async order(type: 'command' | 'query', bytes: Uint8Array): Promise<Answer> {
    const index = BigInt(this.log.length + 1);
    const raw = [encodeCustomMachineCommand(type, bytes)];
    const requests = [request({ first: index, acknowledged: index - 1n, raw })];
    const entry = { ...entryAt(Number(index), requests), isMetered: true };
    this.log.push(entry);
    const [outcome] = await this.head.machine.apply(entry);
    const result = decodeAnyCommandResult(outcome?.results?.[0] ?? new Uint8Array());
    const reply = { result, provenance: { index, ...PROVENANCE } };
    const answer = await toAnswerOrReject(type, reply, {
      bytes,
      client: { name: 'n1', role: 'writer' },
    });
    if (type === 'command') this.#follow(bytes, decoded(decodeCommandResult(answer.result)));
    return answer;
  }

  /** The model takes from a result only where a batch has ended. */
  #follow(bytes: Uint8Array, result: EtcdCommandResult): void {
    const { model, world } = this;
    const command = decoded(decodeEtcdCommand(bytes, SIM_ETCD_FORMAT_VERSION));
    if (command.type === 'piece') this.#pieces[command.place] = command.bytes;
    else if (command.type === 'assemble') {
      if (command.pieces > 1) world.crossed.add('transaction in pieces');
      this.#follow(joinBytes(this.#pieces.slice(0, command.pieces)), result);
    } else if (command.type === 'delete-some') this.#deleteBatch(command, result);
    else if (command.type === 'end') this.#endLease(command.lease, result);
    else model.apply(command, this.log.length);
    if (command.type === 'sweep' && result.steps[0] === 1) world.crossed.add('sweep batch');
    this.leaseLists.push([...model.leases.keys()]);
    check(model.revision === result.revision, 'a command has a false revision', {
      command,
      result,
    });
  }

  #deleteBatch(
    { type, keys }: Extract<EtcdCommand, { type: 'delete-some' }>,
    { next }: EtcdCommandResult,
  ): void {
    const { model } = this;
    const { newest, revision } = model;
    if (next !== null) this.world.crossed.add('delete-some batch');
    model.apply({ type, keys: keys.isRange ? { ...keys, end: next ?? keys.end } : keys }, 0);
    for (const { key } of model.events[revision + 1] ?? [])
      this.deleted.push(newest.get(key) as EtcdModelItem);
  }

  #endLease(lease: bigint, { steps: [count, more] }: EtcdCommandResult): void {
    if (count === undefined) return;
    if (more === 1) this.world.crossed.add('end batch');
    const keys = this.keysOfLease(lease, this.model.revision).slice(
      0,
      more === 1 ? count : Infinity,
    );
    this.model.leases.delete(lease);
    this.model.apply(txn(keys.map((key) => ({ type: 'delete', keys: singleKey(key) }))), 0);
  }

  keysOfLease(lease: bigint, revision: number): readonly string[] {
    const items = [...(this.model.states[revision]?.values() ?? [])];
    return items.flatMap((item) => (item.lease === lease ? [item.key] : [])).sort();
  }
}
