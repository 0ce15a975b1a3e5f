/**
 * Diagnoses why nodes close connections before the TLS handshake. Either a node has no certificates yet, because the
 * cluster is migrating to TLS, or too many connections from this address have not authenticated (L2). In the second
 * case, the user must not be advised to turn encryption off.
 */
import { setMaxListeners } from 'node:events';
import { toHex } from '../../base/bytes.ts';
import { causesOf } from '../../base/text.ts';
import { copyError, TangaroaError, type MissingNode } from '../../client/errors.ts';
import type { NodeReport } from '../../client/status.ts';
import {
  LINK_NONCE_BYTES,
  PROTOCOL_VERSION,
  type HelloFrame,
} from '../../consensus/model/handshake.ts';
import type { Epoch } from '../../consensus/model/ids.ts';
import { nonceWithLinkVersion } from '../../crypto/handshake.ts';
import { parseAddress } from '../../network/address.ts';
import { probeNode } from '../../network/probe.ts';
import { secureRandomBytes } from '../../platform/native-crypto.ts';
import type { CliError } from '../cli-error.ts';
import type { ClusterFiles } from './files.ts';

export const TLS_MIGRATION_HINT = 'while the cluster moves to TLS, add --plain';
const NO_TLS = 'it has no certificates, and answers without TLS';
const RATE_LIMITED =
  'it is temporarily refusing this address after too many unauthenticated connections: check for another program here whose key or certificate is refused';

/**
 * Whether any node answers a connection without TLS. The probe only sends a Hello, so the answer is not authenticated.
 */
async function answersWithoutTls({ genesis, configuration }: ClusterFiles): Promise<boolean> {
  const hello: HelloFrame = {
    kind: 'hello',
    version: PROTOCOL_VERSION,
    role: 'client',
    epoch: 0 as Epoch,
    clusterId: genesis.clusterId,
    id: configuration.clients[0]?.id ?? '',
    nonce: nonceWithLinkVersion({ nonce: toHex(secureRandomBytes(LINK_NONCE_BYTES)) }),
  };
  // The first answer cancels the other probes, so that the command does not wait for a node that is down.
  const answered = new AbortController();
  const { signal } = answered;
  setMaxListeners(0, signal);
  const probes = configuration.members.map(async ({ id, address }) => {
    const target = parseAddress(address);
    const found =
      target && (await probeNode(id, target, { initiate: () => ({ hello }) }, null, signal));
    if (found?.answer === 'challenge') answered.abort();
  });
  await Promise.all(probes);
  return signal.aborted;
}

function isClosedBeforeTls({ code }: MissingNode): boolean {
  return code === 'closed-before-tls';
}

export async function addTlsDiagnosisToReports(
  reports: readonly NodeReport[],
  cluster: ClusterFiles,
): Promise<readonly NodeReport[]> {
  if (!reports.some((each) => !each.ok && each.error.missing.some(isClosedBeforeTls)))
    return reports;
  const isPlain = await answersWithoutTls(cluster);
  const reason = isPlain ? NO_TLS : RATE_LIMITED;
  const code: MissingNode['code'] = isPlain ? 'no-tls' : 'closed-before-tls';
  return reports.map((each) => {
    if (each.ok) return each;
    const missing = each.error.missing.map((node) =>
      isClosedBeforeTls(node) ? { ...node, reason, code } : node,
    );
    return { ...each, error: copyError(each.error, { missing }) };
  });
}

export async function addTlsDiagnosisToError(
  error: CliError,
  cluster: ClusterFiles,
): Promise<CliError> {
  const cause = causesOf(error).find((each) => each instanceof TangaroaError);
  const closed = cause?.missing.find(isClosedBeforeTls);
  // After a timeout, a quorum is connected, so the missing nodes are not the cause.
  if (closed === undefined || cause?.code === 'timeout') return error;
  const isPlain = await answersWithoutTls(cluster);
  const message = error.message.replaceAll(closed.reason, isPlain ? NO_TLS : RATE_LIMITED);
  return error.withDetails({ message, hint: isPlain ? TLS_MIGRATION_HINT : error.hint });
}
