/** W27: a reference model of the votes with which readers end leases and compact the history. */
import type { Configuration } from '../../../../src/consensus/model/configuration.ts';
import type { EtcdCommand } from '../../../../src/etcd/machine/command.ts';
import type { EtcdModel } from './etcd-model.ts';

export type VotingConfiguration = Pick<Configuration, 'voters' | 'clients'>;

export class EtcdVoteModel {
  readonly #model: EtcdModel;
  /** For each subject, the highest vote of each client. */
  readonly #votes = new Map<string, Map<string, number>>();

  constructor(model: EtcdModel) {
    this.#model = model;
  }

  /** The command that takes effect when a reader orders `command`; `counted` if none does yet. */
  count(
    command: EtcdCommand,
    client: string,
    { voters, clients }: VotingConfiguration,
  ): EtcdCommand | 'counted' | 'forbidden' {
    const ids = clients.flatMap(({ id, name }): readonly string[] =>
      voters.some((each) => each === name) ? [id] : [],
    );
    if (!ids.includes(client)) return 'forbidden';
    const agreedOn = (subject: string, value: number): number => {
      const votes = new Map(
        [...(this.#votes.get(subject) ?? [])].filter(([id]) => ids.includes(id)),
      );
      this.#votes.set(subject, votes.set(client, Math.max(value, votes.get(client) ?? 0)));
      const faults = Math.floor((voters.length - 1) / 3);
      return [...votes.values()].sort((a, b) => b - a)[faults] ?? 0;
    };
    const { leases, revision, compacted } = this.#model;
    if (command.type === 'sweep') return command;
    if (command.type === 'compact') {
      const agreed = agreedOn('history', Math.min(command.revision, revision));
      return agreed > compacted ? { type: 'compact', revision: agreed } : 'counted';
    }
    if (command.type !== 'end' || command.renewed === null) return 'forbidden';
    if (leases.get(command.lease)?.renewed !== command.renewed) return 'counted';
    return agreedOn(`lease ${command.lease}`, command.renewed) === command.renewed
      ? command
      : 'counted';
  }
}
