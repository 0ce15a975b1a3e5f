/** A fake cluster for a gateway: four voters share the state of one node in memory, and one of them lies. */
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { QuorumPoller } from '../../../src/client/reads/polls.ts';
import {
  decodeEtcdQuery,
  etcdAnswerWriter,
  type EtcdAnswer,
  type EtcdDataQuery,
} from '../../../src/etcd/machine/query.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import { permitsQuery } from '../../../src/etcd/machine/permission.ts';
import type { EtcdBackend } from '../../../src/etcd/api/ports.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { ByteWriter } from '../../../src/base/writer.ts';
import { Rejected } from '../../../src/machine/api.ts';
import type { CustomMachineResult } from '../../../src/machine/custom-encoding.ts';
import { GatewayBackend } from '../../../src/etcd/gateway/backend.ts';
import type { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';

/** Adds false content to an answer, and hides some of the true content. */
function lieAbout(answer: EtcdAnswer): EtcdAnswer {
  const revision = answer.revision + 7;
  return 'writes' in answer ? { ...answer, revision, writes: [] } : { ...answer, revision };
}

export class FakeVoters implements Pick<QuorumPoller, 'ask' | 'ordered'> {
  readonly #node: MemoryNode;
  /** The number of queries that the voters received. */
  asked = 0;
  /** What the client knows of the configuration. */
  readonly configuration = { epoch: 1 };
  /** Whether the voters agree in time. */
  agree = true;
  /** P2: whether the gateway's role has a prefix, so that it may not order some queries. */
  hasPrefix = false;

  constructor(node: MemoryNode) {
    this.#node = node;
  }

  #reaches(index: number): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.#node.watch(({ applied }) => {
        if (applied < index) return;
        stop();
        resolve();
      });
    });
  }

  async #answer(bytes: Uint8Array, isLie: boolean): Promise<CustomMachineResult> {
    const query = decodeEtcdQuery(bytes, 3);
    if (!query.ok) throw new Error(query.reason);
    try {
      const answer = await this.#node.ask(query.value as EtcdDataQuery);
      const said = isLie ? lieAbout(answer) : answer;
      return { type: 'answer', bytes: ByteWriter.toBytes(etcdAnswerWriter(said)) };
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
      return { type: 'rejected', code: error.code, text: '' };
    }
  }

  readonly ask: QuorumPoller['ask'] = async ({ query, since, judge }) => {
    this.asked++;
    if (!this.agree) return null;
    if (since !== null && since > this.#node.applied) await this.#reaches(since);
    const { applied } = this.#node;
    const voters = [true, false, false, false];
    const results = await Promise.all(voters.map((isLie) => this.#answer(query, isLie)));
    return judge(
      results.map((result) => ({ applied, result })),
      1,
    );
  };

  readonly ordered: QuorumPoller['ordered'] = async (query) => {
    const decoded = decodeEtcdQuery(query, 3);
    if (this.hasPrefix && decoded.ok && !permitsQuery('writer:a', decoded.value, true))
      throw clientError('forbidden', 'forbidden');
    // The query is in the next entry, as the next write will be.
    const index = BigInt(this.#node.applied + 1);
    const result = await this.#answer(query, false);
    if (result.type !== 'answer') throw new Rejected(result.code);
    return { index, result: result.bytes, verified: true, node: null };
  };
}

export function makeGatewayNode(
  node: MemoryNode,
  voters: FakeVoters = new FakeVoters(node),
): EtcdBackend {
  return new GatewayBackend({
    client: {
      polls: voters as unknown as QuorumPoller,
      known: voters.configuration as Configuration,
    },
    status: () => node.status(),
    leadership: () => node.progress,
    time: REAL_SERVER_CLOCK,
  });
}
