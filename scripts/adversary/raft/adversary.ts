/** The traitors of a run of plain Raft. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import type { TraitorWrapper } from '../base-traitor.ts';
import { handNetworkToScripts } from '../script-network.ts';
import { TwinNodeRouter } from '../twins.ts';
import { getRaftAttackByName } from './catalogue.ts';
import { ObservedRaftTraffic } from './observed-traffic.ts';
import { RaftTraitor, tryDecodeRaftMessage } from './traitor.ts';
import { nodeIdOfAddress, type NetworkHooks, type ProcessAddress } from '../environment.ts';
import type { AdversarySetup } from '../setup.ts';

export class RaftAdversary {
  readonly ids: ReadonlySet<NodeId>;
  readonly #sim: AdversarySetup;
  readonly #overheard: ObservedRaftTraffic;
  readonly #traitors: ReadonlyMap<NodeId, RaftTraitor>;
  /** Only scripts have twins in plain Raft. */
  readonly #twins: TwinNodeRouter | null;

  constructor(sim: AdversarySetup) {
    const { plan, nodeIds, genesis, context, scheduler, traitorRandom: random, trace } = sim;
    this.#sim = sim;
    this.#overheard = new ObservedRaftTraffic(genesis.entry);
    this.#traitors = new Map(
      plan.traitors.map(({ node, attacks }) => {
        const id = nodeIds[node] as NodeId;
        const armed = attacks.map(({ name, trigger }) => ({
          kind: sim.scripts?.get(name)?.raft ?? getRaftAttackByName(name),
          trigger,
        }));
        const traitor = new RaftTraitor(id, armed, {
          genesis,
          traitors: plan.traitors.map((each) => nodeIds[each.node] as NodeId),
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
    this.#twins = plan.traitors.some(({ twin }) => twin)
      ? new TwinNodeRouter({
          scheduler,
          random: random.fork(),
          read: this.#read,
          twinned: this.ids,
        })
      : null;
  }

  readonly #read = (frame: Uint8Array): RaftMessage | null =>
    tryDecodeRaftMessage(frame, this.#sim.context);

  join(network: NetworkHooks): void {
    if (this.ids.size === 0) return;
    network.tap = (from, to, frame) => this.#overhear(from, to, frame);
    network.splits = (from, to, frame) => this.#twins?.splits(from, to, frame) ?? false;
    handNetworkToScripts(network, this.#sim, { traitors: this.#traitors, read: this.#read });
  }

  #overhear(from: ProcessAddress, to: ProcessAddress, frame: Uint8Array): void {
    const message = this.#read(frame);
    if (message === null) return;
    // Learn only from honest nodes, because a traitor's messages may be false.
    if (!this.ids.has(nodeIdOfAddress(from)))
      this.#overheard.learn(nodeIdOfAddress(from), nodeIdOfAddress(to), message);
    for (const traitor of this.#traitors.values())
      traitor.overhear(nodeIdOfAddress(from), to, message);
  }

  wrapperFor(address: ProcessAddress): TraitorWrapper<RaftMessage> | null {
    return this.#traitors.get(address as NodeId) ?? null;
  }

  get exercised(): ReadonlyMap<string, number> {
    const sums = new Map<string, number>();
    for (const { exercised } of this.#traitors.values())
      for (const [name, count] of exercised) sums.set(name, (sums.get(name) ?? 0) + count);
    if (this.#twins?.withheldFrames) sums.set('twins', this.#twins.withheldFrames);
    return sums;
  }
}
