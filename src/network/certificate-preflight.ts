/**
 * Tests a node's certificates against its peers before the node starts (L1). A node gets no links if its peers trust
 * another certificate authority. Without this test, an operator might restart one node after another with such
 * certificates, until the cluster loses its quorum.
 */
import { setMaxListeners } from 'node:events';
import { formatList } from '../base/text.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import { parseAddress } from './address.ts';
import type { HandshakeFactory, HandshakeFactoryOptions } from './handshakes.ts';
import { probeNode, type NodeProbeResult } from './probe.ts';
import { NO_TLS_MESSAGE } from './tls/channel.ts';
import type { NodeTlsSettings } from './tls/demultiplexer.ts';
import { isCertificateValidAt } from './tls/expiry.ts';

const AUTHORITY_ADVICE =
  'If its authority is new, let all other nodes trust that authority first; if it is an old one, make a new certificate for this node (docs/tls.md)';
const PLAIN_ADVICE =
  'First run change set --encrypted yes, and give this node the new epochs.json (docs/tls.md, "Add certificates to an encrypted cluster")';

/**
 * Whether a probe shows that the two nodes do not trust each other's certificates. Expired certificates do not count,
 * because they can be renewed while the node runs.
 */
export function isTlsTrustFailure({ fault }: Pick<NodeProbeResult, 'fault'>): boolean {
  return fault === 'untrusted' || fault === 'no-tls';
}

/**
 * Explains why the node's certificates would keep it from linking to a quorum of running peers. Returns null if they
 * would not, or if too few peers answer to decide.
 */
export async function diagnoseTlsIsolation(
  { credentials, plain }: NodeTlsSettings,
  { self, epochs }: Pick<HandshakeFactoryOptions, 'self' | 'epochs'>,
  handshakes: Pick<HandshakeFactory, 'initiate'>,
): Promise<string | null> {
  // With `--plain`, a node dials without TLS and accepts links with or without it, so certificates cannot isolate it.
  if (plain || !isCertificateValidAt(Date.now(), credentials.current)) return null;
  const { members, voters } = epochs.configuration;
  const peers = members.filter(({ id }) => voters.includes(id) && id !== self);
  const accepting = new Set<NodeId>([self]);
  const refusing = new Map<NodeId, NodeProbeResult>();
  const decided = new AbortController();
  // Each probe listens to the signal.
  setMaxListeners(0, decided.signal);
  const probe = async ({ id, address }: (typeof peers)[number]): Promise<void> => {
    const target = parseAddress(address);
    if (target === null) return;
    const node = { kind: 'node', name: id, host: target.host } as const;
    const over = { node, credentials: credentials.current };
    let result = await probeNode(id, target, handshakes, over, decided.signal);
    // The peer may have closed the TLS connection because it has no certificates. To confirm that, probe it again
    // without TLS.
    if (result.fault === 'reset' || result.fault === 'closed-before-tls') {
      const { answer } = await probeNode(id, target, handshakes, null, decided.signal);
      if (answer === 'challenge') result = { ...result, fault: 'no-tls', reason: NO_TLS_MESSAGE };
    }
    if (isTlsTrustFailure(result)) refusing.set(id, result);
    else if (result.answer !== null) accepting.add(id);
  };
  await new Promise<void>((resolve) => {
    const probes = peers.map(async (peer) => {
      await probe(peer);
      // Stop as soon as a quorum accepts this node, so as not to wait for peers that are switched off.
      if (isQuorum(voters, accepting)) resolve();
    });
    void Promise.all(probes).then(() => resolve());
  });
  decided.abort();
  const others = new Set(voters.filter((id) => !refusing.has(id)));
  const [refusal] = refusing;
  if (refusal === undefined || isQuorum(voters, others)) return null;
  const [first, { fault, reason }] = refusal;
  const advice = fault === 'no-tls' ? PLAIN_ADVICE : AUTHORITY_ADVICE;
  return `${self} cannot connect to ${formatList([...refusing.keys()])} (${first}: ${reason}), so it does not start. ${advice}`;
}
