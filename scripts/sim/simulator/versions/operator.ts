/**
 * A11: the operator of a cluster with a custom state machine. It rolls single programs back, and switches the version.
 * The client library checks each switch. The administrator then sends it, however the programs change meanwhile.
 */
import type { Random } from '../../../../src/base/random.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import {
  machineVersionOf,
  type Configuration,
} from '../../../../src/consensus/model/configuration.ts';
import type { ClientId, Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import { isQuorum } from '../../../../src/consensus/model/quorum.ts';
import type { ConfigurationChanger } from '../changes/next-change.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { MachineVersionChecker } from '../checkers/machine-versions.ts';
import { openClientInSimulator } from '../clients/library.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node/node.ts';
import { ALL_VERSIONS, SimPrograms, UNKNOWN_VERSION } from './programs.ts';
import { VersionedWorkload } from './workload.ts';

const CHECK_TIMEOUT_MS = 20_000;
const SUBMIT_MS_MAX = 40;
const ROLLBACK_MS_MAX = 2_500;

export function switchTo(machineVersion: number): ConfigurationChanger {
  return (present) => (machineVersion > machineVersionOf(present) ? { machineVersion } : null);
}

export class VersionOperator {
  readonly programs: SimPrograms;
  readonly exercised: Map<string, number> = new Map<string, number>();
  readonly #world: SimCluster;
  readonly #random: Random;
  readonly #id: ClientId;
  readonly #workload: VersionedWorkload;
  /** During a check: its version, and the nodes that have had this version since it began. */
  #check: { readonly version: number; readonly having: Set<NodeId> } | null = null;

  /** Gives the cluster its programs, checker and workload. No node may have started. */
  constructor(world: SimCluster) {
    const { clients } = world.genesis.configuration;
    const idOf = (name: string): ClientId =>
      clients.find((each) => each.name === name)?.id as ClientId;
    this.#world = world;
    this.#random = world.random.fork();
    this.#id = idOf('operator');
    this.programs = new SimPrograms({
      lie: world.plan.versions?.lie ?? null,
      random: world.random.fork(),
      isHonest: (node) => world.isHonest(node),
    });
    world.programs = this.programs;
    const checker = new MachineVersionChecker(world.history, this.programs);
    world.checkers.add(checker);
    this.#workload = new VersionedWorkload(idOf('application'), world, checker);
    world.clients.honest.push(this.#workload);
  }

  get inForce(): number {
    return machineVersionOf(this.#world.history.configuration);
  }

  get isChecking(): boolean {
    return this.#check !== null;
  }

  count(event: string): void {
    this.exercised.set(event, (this.exercised.get(event) ?? 0) + 1);
  }

  /** For a while, one program loses the coming versions, and sometimes the one in force, or the former ones. */
  rollBack(): void {
    const { plan, scheduler, honestNodes } = this.#world;
    const random = this.#random;
    const nodes = honestNodes.filter(
      ({ id, isInstalled }) => isInstalled && !this.programs.isRolledBack(id),
    );
    if (plan.versions?.rollsBack !== true || nodes.length === 0) return;
    const node = random.pick(nodes);
    const highest = Math.max(1, this.inForce - random.pick([0, 0, 0, 1]));
    const lowest = random.pick([1, 1, highest]);
    const versions = ALL_VERSIONS.filter((each) => each >= lowest && each <= highest);
    this.count('rollbacks');
    this.#deploy(node, versions);
    scheduler.after(random.between(300, ROLLBACK_MS_MAX), () => this.#deploy(node, null));
  }

  /** Restarts a node with these versions; with null, with all of them. */
  #deploy(node: SimNode, versions: readonly number[] | null): void {
    node.trace(`gets the versions ${(versions ?? ALL_VERSIONS).join(' ')}`);
    node.crash(this.#random);
    this.programs.deploy(node.id, versions);
    if (this.#check !== null && this.programs.versionsOf(node.id).includes(this.#check.version))
      this.#check.having.add(node.id);
    this.#world.scheduler.after(this.#random.pick([1, 100]), () => node.start());
  }

  /** Lets the client library check a switch. If it passes, the administrator sends it. */
  trySwitch(version: number, ignoreOldNodes: boolean): void {
    const world = this.#world;
    const has = (id: NodeId): boolean =>
      !world.isHonest(id) || this.programs.versionsOf(id).includes(version);
    const having = new Set(world.nodeIds.filter(has));
    this.#check = { version, having };
    const library = openClientInSimulator(
      this.#id,
      world,
      {},
      world.history.proofsAfter(0 as Epoch),
    );
    const options = { ignoreOldNodes, timeoutMs: CHECK_TIMEOUT_MS };
    const passed = ({ members, voters }: Configuration): void => {
      const isJustified = ignoreOldNodes
        ? isQuorum(voters, having)
        : members.every(({ id }) => having.has(id));
      if (!isJustified || version === UNKNOWN_VERSION) {
        const text = `a client signs a switch to version ${version}, which at most ${[...having].join(' ') || 'no nodes'} have reported`;
        throw new InvariantViolation('versions', text);
      }
      this.count('switches signed');
      // A rollback that comes too late for the check stops its node.
      if (this.#random.chance(1, 2)) this.rollBack();
      this.#workload.burst();
      const submit = (): void => world.clients.administrator?.submit(switchTo(version));
      world.scheduler.after(this.#random.below(SUBMIT_MS_MAX), submit);
    };
    library
      .prepareChange({ type: 'set', machineVersion: version }, options)
      .then(
        ({ configuration }) => passed(configuration),
        (error: unknown) => {
          if (!(error instanceof TangaroaError)) throw error;
          if (error.code === 'incompatible') this.count('switches refused');
        },
      )
      .then(() => library.close())
      .then(
        () => (this.#check = null),
        (error: unknown) =>
          world.scheduler.after(0, () => {
            throw error;
          }),
      );
  }
}
