/**
 * Builds the instructions for a newly added node or client. The new member needs the proofs of the current
 * configuration (G5). With TLS, it also needs its certificate.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { equalBytes, toHex } from '../../base/bytes.ts';
import { pushAll } from '../../base/collections.ts';
import { shellQuote, formatList } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import { signCertRequest } from '../../network/certificates/requests.ts';
import { pemBlocks } from '../../network/tls/pem.ts';
import { deriveKeyPair } from '../../platform/native-crypto.ts';
import { readFileIfExists } from '../../storage/disk-error.ts';
import { EPOCHS_FILE } from '../../storage/epochs-file.ts';
import { clientKeyFile, readKeyFile } from '../../storage/key-files.ts';
import { csrResponsePath } from '../../network/certificates/install.ts';
import {
  clientCertificateFile,
  readRootCa,
  ROOT_CERTIFICATE_FILE,
  ROOT_KEY_FILE,
  writePem,
} from '../../network/certificates/files.ts';
import { clusterFingerprint } from '../../network/public-files.ts';
import {
  issueMissingTlsCerts,
  readJoinCertificateRequest,
  sharedHostWarnings,
} from './certificates.ts';
import type { ConfigChangeFollowUp } from './changes.ts';
import { GENESIS_FILE, displayPath } from './files.ts';
import type { JoinRequest } from './join-request.ts';
import { trustDomainOf } from './plan.ts';
import type { CliSession } from './session.ts';

type Newcomer = Pick<JoinRequest, 'join' | 'name'>;

/**
 * G5: returns the value for `tangaroa join --from`: a voter's address and the fingerprint of the newest known epoch. A
 * reachable voter is preferred.
 */
export function formatJoinFromArgument({ client, cluster }: CliSession): string {
  const { members, voters } = client.known;
  const voting = members.filter(({ id }) => voters.includes(id));
  const up = voting.find(({ id }) => client.missing.every(({ node }) => node !== id));
  return `${(up ?? voting[0])?.address}/${clusterFingerprint(cluster.genesis, client.epochs)}`;
}

/**
 * Tells the user how a new member gets the cluster's files. `answer` is the path of the member's certificate, if it
 * needs one.
 */
export function copyFilesInstruction(
  { join, name }: Newcomer,
  session: CliSession,
  answer?: string,
  isInForce = true,
): string {
  const { cluster, cwd, client } = session;
  if (client.known.encrypted && answer === undefined)
    return isInForce
      ? `${name} may ${join === 'node' ? 'start' : 'begin'}, after it has run: tangaroa join DIRECTORY --from ${shellQuote(formatJoinFromArgument(session))}`
      : `${name} fetches the cluster's files with the line that this prints: ${session.asClient('change show')}`;
  const known = [GENESIS_FILE, EPOCHS_FILE].map((file) => path.join(cluster.directory, file));
  const files = answer === undefined ? known : [...known, answer];
  const shown = formatList(files.map((file) => shellQuote(displayPath(file, cwd))));
  return join === 'node'
    ? `${name} may start: copy ${shown} into its data directory first`
    : `${name} may begin: copy ${shown} into its cluster directory first, unless it uses ${shellQuote(displayPath(cluster.directory, cwd))}`;
}

/**
 * Returns a callback that gives the instructions for the join request in `file`. If the root key is in the cluster's
 * directory, the certificate request is validated now, and the callback issues the certificate. @throws TlsError,
 * CliError
 */
export async function prepareJoinInstructions(
  request: JoinRequest,
  file: string,
  session: CliSession,
): Promise<ConfigChangeFollowUp> {
  const { directory } = session.cluster;
  const needsCertificate = request.certificateRequest !== undefined;
  const without = (isInForce: boolean): readonly string[] =>
    uncertifiedInstructions(request, needsCertificate ? file : null, session, isInForce);
  if (!needsCertificate || !existsSync(path.join(directory, ROOT_KEY_FILE))) return without;
  const order = await readJoinCertificateRequest(directory, request, file);
  session.warnings.add(sharedHostWarnings(order.candidate, session.client.known));
  return async (isInForce) => {
    if (!isInForce) return without(false);
    const target = csrResponsePath(directory, request.name);
    // Keeps the file's earlier certificates, because a node and its client have the same name, and so share this file.
    await writePem(target, await signCertRequest(order), await earlierAnswer(target));
    return [copyFilesInstruction(request, session, target)];
  };
}

async function earlierAnswer(file: string): Promise<string> {
  const blocks = pemBlocks((await readFileIfExists(file)) ?? new Uint8Array());
  return blocks.map(({ pem }) => pem).join('');
}

/**
 * Like `prepareJoinInstructions`, but for a client whose key this command generated. If the cluster has no root
 * certificate, the client needs no certificate.
 * @throws TlsError
 */
export async function prepareClientCertificate(
  client: Pick<JoinRequest, 'name' | 'publicKey'>,
  { cluster: { directory, genesis }, cwd, program }: CliSession,
): Promise<ConfigChangeFollowUp> {
  if (!existsSync(path.join(directory, ROOT_CERTIFICATE_FILE))) return () => [];
  const { name } = client;
  const shown = shellQuote(displayPath(directory, cwd));
  if (!existsSync(path.join(directory, ROOT_KEY_FILE)))
    return () => [
      `it has no certificate, since ${ROOT_KEY_FILE} is not in ${shown}. If the nodes require one, run:`,
      `  ${program} join ${shown} --client ${name} > ${name}.json`,
      `  ${issueCommand(name, `${name}.json`, shown)}     # where ${ROOT_KEY_FILE} is`,
      `and copy ${name}.answer into ${shown}`,
    ];
  await readRootCa(directory);
  return async (isInForce) => {
    if (!isInForce)
      return [
        `unless change submit runs here, make its certificate: ${program} cert create --cluster ${shown}`,
      ];
    await issueMissingTlsCerts(directory, trustDomainOf(genesis.document.name), [], [client]);
    return [`its certificate: ${displayPath(clientCertificateFile(directory, name), cwd)}`];
  };
}

/**
 * Returns the instructions for each node and client that a change has added or given a new key. It does not read their
 * join requests, which may be on other computers. It also issues certificates for clients whose keys are in the
 * cluster's directory.
 */
export async function instructionsAfterChange(
  before: Configuration,
  after: Configuration,
  session: CliSession,
): Promise<readonly string[]> {
  const { directory } = session.cluster;
  const steps = after.members
    .filter(({ id }) => before.members.every((each) => each.id !== id))
    .flatMap(({ id }) => newMemberInstructions({ join: 'node', name: id }, session));
  const clients = after.clients.filter(({ id }) => before.clients.every((each) => each.id !== id));
  for (const { name, publicKey } of clients) {
    const file = clientKeyFile(directory, name);
    const key = existsSync(file) ? await readKeyFile(file, 'client') : null;
    if (key === null || !equalBytes(deriveKeyPair(key.secretKey).publicKey, publicKey))
      pushAll(steps, newMemberInstructions({ join: 'client', name }, session));
    else {
      const certify = await prepareClientCertificate(
        { name, publicKey: toHex(publicKey) },
        session,
      );
      steps.push(`the key of ${name}: ${displayPath(file, session.cwd)}`);
      pushAll(steps, await certify(true));
    }
  }
  return steps;
}

/** Returns the instructions for a new member. This issues no certificate, so it is safe to call repeatedly. */
export function newMemberInstructions(newcomer: Newcomer, session: CliSession): readonly string[] {
  const { directory } = session.cluster;
  const answer = csrResponsePath(directory, newcomer.name);
  return existsSync(answer)
    ? [copyFilesInstruction(newcomer, session, answer)]
    : uncertifiedInstructions(newcomer, '-', session);
}

/**
 * Explains how to get a certificate that this command could not issue. `file` is the path of the certificate request,
 * `-` if the path is unknown, or null if there is no request.
 */
function uncertifiedInstructions(
  newcomer: Newcomer,
  file: string | null,
  session: CliSession,
  isInForce = true,
): readonly string[] {
  const { cwd } = session;
  const { directory } = session.cluster;
  if (!existsSync(path.join(directory, ROOT_CERTIFICATE_FILE)))
    return [copyFilesInstruction(newcomer, session, undefined, isInForce)];
  const { name } = newcomer;
  const isNamed = file !== null && file !== '-';
  const request = isNamed ? shellQuote(file) : 'REQUEST';
  const issue = issueCommand(name, request, shellQuote(displayPath(directory, cwd)));
  const reprint =
    file === null
      ? 'its join request is too old to request one. Recreate it with tangaroa join, '
      : '';
  return [
    `${name} needs a certificate: ${reprint}take ${isNamed ? request : 'the request'} to where ${ROOT_KEY_FILE} is, and run there: ${issue}`,
    copyFilesInstruction(newcomer, session, path.resolve(cwd, `${name}.answer`)),
  ];
}

function issueCommand(name: string, request: string, cluster: string): string {
  return `tangaroa cert issue ${request} --cluster ${cluster} > ${name}.answer`;
}
