/** A fake cluster for a gateway: four voters share the state of one node in memory, and one of them lies. */
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { Polls } from '../../../src/client/reads/polls.ts';
import {
  decodeQuery,
  writtenAnswer,
  type Answer,
  type Question,
} from '../../../src/etcd/machine/query.ts';
import type { OwnNode } from '../../../src/etcd/api/ports.ts';
import { REAL_TIME } from '../../../src/etcd/api/state/times.ts';
import { Writer } from '../../../src/base/writer.ts';
import { Rejected } from '../../../src/machine/api.ts';
import type { FramedResult } from '../../../src/machine/frame.ts';
import { GatewayNode } from '../../../src/etcd/gateway/gateway-node.ts';
import type { MemoryNode } from '../api/memory-node.ts';

/** Adds false content to an answer, and hides some of the true content. */
function lieAbout(answer: Answer): Answer {
  const revision = answer.revision + 7;
  return 'writes' in answer ? { ...answer, revision, writes: [] } : { ...answer, revision };
}

export class Voters implements Pick<Polls, 'ask' | 'ordered'> {
  readonly #node: MemoryNode;
  /** The number of queries that the voters received. */
  asked = 0;
  /** What the client knows of the configuration. */
  readonly configuration = { epoch: 1 };
  /** Whether the voters agree in time. */
  agree = true;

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

  async #answer(bytes: Uint8Array, isLie: boolean): Promise<FramedResult> {
    const query = decodeQuery(bytes, 3);
    if (!query.ok) throw new Error(query.reason);
    try {
      const answer = await this.#node.ask(query.value as Question);
      const said = isLie ? lieAbout(answer) : answer;
      return { type: 'answer', bytes: Writer.written(writtenAnswer(said)) };
    } catch (error) {
      if (!(error instanceof Rejected)) throw error;
      return { type: 'rejected', code: error.code, text: '' };
    }
  }

  readonly ask: Polls['ask'] = async ({ query, since, judge }) => {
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

  readonly ordered: Polls['ordered'] = async (query) => {
    // The query is in the next entry, as the next write will be.
    const index = BigInt(this.#node.applied + 1);
    const result = await this.#answer(query, false);
    if (result.type !== 'answer') throw new Rejected(result.code);
    return { index, result: result.bytes, verified: true, node: null };
  };
}

export function gatewayTo(node: MemoryNode, voters: Voters = new Voters(node)): OwnNode {
  return new GatewayNode({
    client: { polls: voters as unknown as Polls, known: voters.configuration as Configuration },
    status: () => node.status(),
    leadership: () => node.progress,
    time: REAL_TIME,
  });
}
