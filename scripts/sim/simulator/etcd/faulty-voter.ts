/** W27: a traitor that uses its node's client, a reader, against leases, the history and keys. */
import { utf8 } from '../../../../src/base/bytes.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import {
  encodeEtcdCommand,
  type UnsplitEtcdCommand,
} from '../../../../src/etcd/machine/command.ts';
import type { EtcdModel } from '../checkers/etcd-model.ts';
import type { SimCluster } from '../cluster.ts';
import { libraryOf } from './servers.ts';
import { WORKLOAD_KEY_PREFIX } from './workload-client.ts';

const PAUSE_MS = 400;

export class FaultyEtcdVoter {
  readonly #id: NodeId;
  readonly #model: EtcdModel;
  readonly #world: SimCluster;
  #isPaused = false;

  /** A traitor sees the whole state, so it may read the model. */
  constructor(id: NodeId, model: EtcdModel, world: SimCluster) {
    this.#id = id;
    this.#model = model;
    this.#world = world;
  }

  pause(): void {
    this.#isPaused = true;
  }

  async run(): Promise<void> {
    const { scheduler } = this.#world;
    const client = libraryOf(this.#id, this.#world);
    while (!this.#isPaused) {
      await new Promise<void>((resolve) => scheduler.after(PAUSE_MS, resolve));
      await Promise.allSettled(
        this.#commands().map((each) => client.propose(encodeEtcdCommand(each))),
      );
    }
    await client.close();
  }

  #commands(): readonly UnsplitEtcdCommand[] {
    const { leases, revision } = this.#model;
    const keys = { isRange: true, start: utf8(WORKLOAD_KEY_PREFIX), end: null } as const;
    return [
      ...[...leases].flatMap(([lease, { renewed }]): readonly UnsplitEtcdCommand[] => [
        { type: 'end', lease, renewed },
        { type: 'end', lease, renewed: null },
        { type: 'renew', lease },
      ]),
      { type: 'compact', revision },
      { type: 'delete-some', keys },
    ];
  }
}
