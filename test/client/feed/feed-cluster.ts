/** A fake cluster with keys under `m/`, and what the tests of feeds, watches and scans share. */
import type { Item, KeyChange } from '../../../src/client/api.ts';
import type { ClientDeps, ClientOptions } from '../../../src/client/ports.ts';
import { keyText } from '../../../src/client/readable.ts';
import { decodeRecentChangesAnswer } from '../../../src/key-value/recent-changes-query.ts';
import type { FeedLie } from '../../../scripts/adversary/attacks/false-changes.ts';
import { FakeCluster } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

export const RANGE = { prefix: 'm/' };

/** Its nodes have no capacity for subscriptions, so the client polls every second. */
export async function clusterWithKeys(
  names: Iterable<string>,
  cluster = new FakeCluster(),
  options: Partial<ClientOptions> = {},
  deps: Partial<ClientDeps> = {},
) {
  const client = cluster.client(options, deps);
  /** One transaction, in which null deletes a key. */
  const write = (...pairs: readonly (readonly [string, string | null])[]) =>
    cluster.until(
      client.transaction({
        then: pairs.map(([name, value]) =>
          value === null
            ? { type: 'delete', key: `m/${name}` }
            : { type: 'put', key: `m/${name}`, value },
        ),
      }),
    );
  const pairs = [...names].map((name) => [name, 'old'] as const);
  do await write(...pairs.splice(0, 128));
  while (pairs.length > 0);
  const next = async <T>(iterator: AsyncIterator<T>): Promise<T> =>
    (await cluster.until(iterator.next())).value as T;
  return { cluster, client, clock: cluster.clock, write, next };
}

export function lineOf(shown: KeyChange | (Item & { text(): string })): string {
  return `${keyText(shown).slice(2)}${'text' in shown ? `=${shown.text()}` : ' gone'}`;
}

export function makeLie(node: FakeNode, { falsify }: FeedLie): void {
  node.changesLie = (truth) => {
    const answer = decodeRecentChangesAnswer(truth);
    return (answer?.type === 'changes' ? falsify(answer) : null) ?? truth;
  };
}
