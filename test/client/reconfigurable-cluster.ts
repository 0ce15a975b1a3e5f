/**
 * A fake cluster that applies every change of an administrator after a short delay. The next voters are always ready.
 */
import {
  leaveJointConfiguration,
  type ConfigurationChange,
} from '../../src/consensus/model/change.ts';
import { leaderRotation, type Configuration } from '../../src/consensus/model/configuration.ts';
import { FakeCluster, type FakeClusterOptions } from './fake-cluster.ts';

const SOON_MS = 50;

export class ReconfigurableFakeCluster extends FakeCluster {
  ignores: (change: ConfigurationChange) => boolean = () => false;
  /** G7: whether the leader completes a change by promoting the next voters. */
  steps = true;

  constructor(options: FakeClusterOptions = {}) {
    super(4, 'tangaroa', options);
    this.clock.every(SOON_MS, () => this.#obey());
  }

  get present(): Configuration {
    return this.node(1).epochs.configuration;
  }

  #obey(): void {
    const { epoch, target } = this.present;
    const wanted = this.leader.changes.find(
      ({ configuration }) => configuration.epoch === epoch + 1,
    );
    if (wanted !== undefined && !this.ignores(wanted)) return this.#apply(wanted.configuration);
    const isThere = target?.every((id) => this.nodes.some((node) => node.id === id && node.up));
    if (this.steps && isThere === true) this.step();
  }

  /** E1: the first candidate that runs is elected. */
  #apply(next: Configuration): void {
    this.enter(next);
    const [leader] = leaderRotation(next).flatMap((id) =>
      this.nodes.filter((node) => node.id === id && node.up),
    );
    if (leader !== undefined && leader !== this.leader) this.elect(leader);
  }

  step(): void {
    this.enter(leaveJointConfiguration(this.present, this.leader.id));
  }
}
