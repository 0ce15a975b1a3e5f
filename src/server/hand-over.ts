/** Hands over the leadership when a leader shuts down. */
import { setTimeout as delay } from 'node:timers/promises';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { Epochs } from '../crypto/epochs.ts';
import type { Host } from '../replica/host.ts';
import { faultsOf, type ProtocolName } from '../wire/protocol.ts';

/** How long a stopping leader waits for the end of its term. */
const WAIT_MS = 1_000;
const POLL_MS = 10;

/**
 * If this node leads, it resigns and waits for the end of its term. Otherwise the other nodes would have to wait for a
 * timeout.
 */
export async function handOver(
  host: Pick<Host, 'status' | 'resign'>,
  epochs: Pick<Epochs, 'configuration'>,
  protocol: ProtocolName,
): Promise<void> {
  const { role, term, id } = host.status().core;
  if (role !== 'leader') return;
  host.resign();
  for (let waited = 0; waited < WAIT_MS; waited += POLL_MS) {
    await delay(POLL_MS);
    const { state, core, links } = host.status();
    const here = links.filter(({ connected }) => connected).map(({ peer }) => peer);
    if (state !== 'running' || core.term > term) return;
    // Without a quorum no other node can take over, for example when all nodes stop together.
    const { voters } = epochs.configuration;
    if (!isQuorum(voters, new Set([id, ...here]), faultsOf(protocol))) return;
  }
}
