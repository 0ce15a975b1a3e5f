/** G5: any node serves `genesis.json` and `epochs.json` to a caller that knows their fingerprint. */
import type { IncomingMessage } from 'node:http';
import { utf8 } from '../base/bytes.ts';
import { toJsonFields, JsonError, parseJson } from '../base/json.ts';
import { failure, success, type Result } from '../base/result.ts';
import { formatEpochs, parseEpochs } from '../client/epochs.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { Epoch } from '../consensus/model/ids.ts';
import type { EpochHistory, VerifiedEpochs } from '../crypto/epochs.ts';
import { nativeDigest as digest, bestNativeEd25519 } from '../platform/native-crypto.ts';
import { fingerprintsOf } from '../wire/fingerprint.ts';
import { formatGenesis, parseGenesis, type Genesis } from '../wire/genesis.ts';
import { directRequest } from '../platform/internals.ts';
import type { Address } from './address.ts';
import { appendChunk } from './chunks.ts';
import { connectTo, type DialedSocket } from './connect.ts';
import { isHostGuessed, resolveHost, resolveHostWithoutGuess } from './lookup.ts';
import { encryptedDialOptions } from './tls/channel.ts';
import { describeDialError } from './web-socket.ts';

const BYTES_MAX = 256 * 1024 * 1024;

/** A response header by which a node says that it would serve files, but has none for this path. */
export const UNKNOWN_FINGERPRINT_HEADER = 'tangaroa-unknown-fingerprint';

export interface PublicClusterFiles {
  readonly genesis: Genesis;
  readonly epochs: VerifiedEpochs;
}

export function clusterFingerprint(genesis: Genesis, proofs: readonly EpochProof[]): string {
  return fingerprintsOf(genesis, proofs, digest).at(-1) as string;
}

/**
 * Returns a function that finds the files for a fingerprint. The files hold only the epochs that the fingerprint
 * covers; the handshake proves later ones (L1).
 */
export function servePublicFiles(
  genesis: Genesis,
  epochs: EpochHistory,
): (fingerprint: string) => Uint8Array | null {
  let known: readonly string[] = [];
  let served: { readonly fingerprint: string; readonly bytes: Uint8Array } | null = null;
  return (fingerprint) => {
    if (served?.fingerprint === fingerprint) return served.bytes;
    const proofs = epochs.proofsAfter(0 as Epoch);
    if (known.length <= proofs.length) known = fingerprintsOf(genesis, proofs, digest);
    const epoch = known.indexOf(fingerprint);
    if (epoch < 0) return null;
    const files = {
      genesis: formatGenesis(genesis.document),
      epochs: formatEpochs(proofs.slice(0, epoch)),
    };
    served = { fingerprint, bytes: utf8(JSON.stringify(files)) };
    return served.bytes;
  };
}

/**
 * Downloads the files for a joining node or client, and checks them against the fingerprint. Returns the files, or why
 * the node's answer is useless.
 *
 * @throws errors of the network, or of a proxy
 */
export async function fetchPublicFiles(
  address: Address,
  fingerprint: string,
  signal: AbortSignal,
): Promise<Result<PublicClusterFiles>> {
  await resolveHost(address.host, signal);
  if (!isHostGuessed(address.host)) return download(address, fingerprint, signal);
  // L6: a guessed address may serve the files, but only one from the system's resolver can fail the download.
  const ended = new AbortController();
  const shared = AbortSignal.any([signal, ended.signal]);
  const confirmed = resolveHostWithoutGuess(address.host, shared).then(() =>
    download(address, fingerprint, shared),
  );
  const guessed = download(address, fingerprint, shared).then(
    (files) => (files.ok ? files : confirmed),
    () => confirmed,
  );
  return Promise.race([guessed, confirmed]).finally(() => ended.abort());
}

/** If TLS fails, as at an HTTP proxy, this asks without. The fingerprint authenticates the files either way. */
async function download(
  address: Address,
  fingerprint: string,
  signal: AbortSignal,
): Promise<Result<PublicClusterFiles>> {
  const dialed = await connectTo(address, { tls: encryptedDialOptions(), signal });
  const secure = await request(dialed, address, fingerprint, signal).catch((error: Error) => error);
  if (!(secure instanceof Error)) return readFiles(secure, fingerprint);
  signal.throwIfAborted();
  const fail = (reason: string): never => {
    throw new Error(`over TLS, ${describeDialError(secure)}; without TLS, ${reason}`);
  };
  const plain = await connectTo(address, { tls: null, signal })
    .then((other) => request(other, address, fingerprint, signal))
    .catch((error: Error) => fail(describeDialError(error)));
  const { statusCode, headers } = plain;
  if (statusCode === 200 || UNKNOWN_FINGERPRINT_HEADER in headers)
    return readFiles(plain, fingerprint);
  plain.destroy();
  return fail(
    statusCode === 426
      ? 'the node serves no files: it accepts only TLS, or runs a release before 0.7.0'
      : `a proxy or another server answers with HTTP status ${statusCode}`,
  );
}

function request(
  { socket, expectData }: DialedSocket,
  address: Address,
  fingerprint: string,
  signal: AbortSignal,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const options = { ...address, path: `/${fingerprint}`, createConnection: () => socket, signal };
    // Without this listener, Node.js ends a request that gets status 101 with neither a response nor an error.
    const onUpgrade = (response: IncomingMessage): void => {
      socket.destroy();
      resolve(response);
    };
    directRequest(options)
      .on('response', expectData)
      .on('response', resolve)
      .on('upgrade', onUpgrade)
      .on('error', reject)
      .end();
  });
}

async function readFiles(
  response: IncomingMessage,
  fingerprint: string,
): Promise<Result<PublicClusterFiles>> {
  if (response.statusCode !== 200) {
    response.destroy();
    return failure(
      'does not know this fingerprint: it is mistyped, or belongs to another cluster, or this node is behind',
    );
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > BYTES_MAX) return failure(`sends more than ${BYTES_MAX} bytes`);
    appendChunk(chunks, chunk);
  }
  const files = parseFiles(Buffer.concat(chunks).toString());
  const isMatch = files !== null && clusterFingerprint(files.genesis, files.epochs) === fingerprint;
  return isMatch ? success(files) : failure('sent files that do not match the fingerprint');
}

function parseFiles(text: string): PublicClusterFiles | null {
  try {
    const { genesis: document, epochs: proofs } = toJsonFields(parseJson(text));
    if (typeof document !== 'string' || typeof proofs !== 'string') return null;
    const parsed = parseGenesis(document, digest);
    if (!parsed.ok) return null;
    const verified = parseEpochs(proofs, parsed.genesis, { digest, ed25519: bestNativeEd25519() });
    return verified.ok ? { genesis: parsed.genesis, epochs: verified.epochs } : null;
  } catch (error) {
    if (error instanceof JsonError) return null;
    throw error;
  }
}
