/** The traitors of a run of plain Raft. */
import type { NodeId } from '../../../../consensus/model/ids.ts';
import type { RaftMessage } from '../../../../consensus/raft/message.ts';
import type { Possession } from '../../adversary/possessed.ts';
import type { Network, Place } from '../../network.ts';
import { nodeAt } from '../../network.ts';
import type { Conspirators, Grounds } from '../../protocol.ts';
import { raftAttackOf } from './catalogue.ts';
import { Overheard } from './overheard.ts';
import { RaftTraitor, readRaft } from './traitor.ts';

export class RaftConspiracy implements Conspirators {
  readonly ids: ReadonlySet<NodeId>;
  readonly #grounds: Grounds;
  readonly #overheard: Overheard;
  readonly #traitors: ReadonlyMap<NodeId, RaftTraitor>;

  constructor(grounds: Grounds) {
    const { plan, nodeIds, genesis, context, scheduler, traitorRandom: random, trace } = grounds;
    this.#grounds = grounds;
    this.#overheard = new Overheard(genesis.entry);
    this.#traitors = new Map(
      plan.traitors.map(({ node, attacks }) => {
        const id = nodeIds[node] as NodeId;
        const armed = attacks.map(({ name, trigger }) => ({
          kind: grounds.scripts?.get(name)?.raft ?? raftAttackOf(name),
          trigger,
        }));
        const traitor = new RaftTraitor(id, armed, {
          genesis,
          context,
          scheduler,
          overheard: this.#overheard,
          random: random.fork(),
          trace: (what) => trace.add(scheduler.nowMs, id, what),
        });
        return [id, traitor];
      }),
    );
    this.ids = new Set(this.#traitors.keys());
  }

  join(network: Network): void {
    if (this.ids.size > 0) network.tap = (from, to, frame) => this.#overhear(from, to, frame);
  }

  #overhear(from: Place, to: Place, frame: Uint8Array): void {
    const message = readRaft(frame, this.#grounds.context);
    if (message === null) return;
    // Learn only from honest nodes, because a traitor's messages may be false.
    if (!this.ids.has(nodeAt(from))) this.#overheard.learn(nodeAt(from), nodeAt(to), message);
    for (const traitor of this.#traitors.values()) traitor.overhear(nodeAt(from), to, message);
  }

  possessionOf(place: Place): Possession<RaftMessage> | null {
    return this.#traitors.get(nodeAt(place)) ?? null;
  }

  get exercised(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const { exercised } of this.#traitors.values())
      for (const [name, count] of exercised) sums.set(name, (sums.get(name) ?? 0) + count);
    return sums;
  }
}
