/**
 * Builds the instructions for a newly added node or client. It needs the proofs of the current configuration (G5), and
 * with TLS also its certificate.
 */
import { existsSync } from 'node:fs';
import path from 'node:path';
import { equalBytes, toHex } from '../../base/bytes.ts';
import { forShell, list } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import { answerOrder } from '../../network/certificates/requests.ts';
import { pemBlocks } from '../../network/tls/pem.ts';
import { pairOf } from '../../platform/native-crypto.ts';
import { readIfThere } from '../../storage/disk-error.ts';
import { EPOCHS_FILE } from '../../storage/epochs-file.ts';
import { clientKeyFile, readKeyFile } from '../../storage/key-files.ts';
import { answerFile } from '../../network/certificates/answers.ts';
import {
  clientCertificateFile,
  readRoot,
  ROOT,
  ROOT_KEY,
  writePem,
} from '../../network/certificates/files.ts';
import { fingerprintOf } from '../../network/public-files.ts';
import { makeCertificates, orderOf } from './certificates.ts';
import type { NextSteps } from './changes.ts';
import { GENESIS_FILE, shownPath } from './files.ts';
import type { JoinRequest } from './join-request.ts';
import { trustDomainOf } from './plan.ts';
import type { Session } from './session.ts';

type Newcomer = Pick<JoinRequest, 'join' | 'name'>;

/** G5: the argument of `join --from` for the newest known epoch. It names a reachable voter if there is one. */
export function sourceOf({ client, cluster }: Session): string {
  const { members, voters } = client.known;
  const voting = members.filter(({ id }) => voters.includes(id));
  const up = voting.find(({ id }) => client.missing.every(({ node }) => node !== id));
  return `${(up ?? voting[0])?.address}/${fingerprintOf(cluster.genesis, client.epochs)}`;
}

/**
 * The instruction to copy or fetch the cluster's public files. `answer`: the file with the new member's certificate, if
 * it needs one.
 */
export function copyStep(
  { join, name }: Newcomer,
  session: Session,
  answer?: string,
  isInForce = true,
): string {
  const { cluster, cwd, client } = session;
  if (client.known.encrypted && answer === undefined)
    return isInForce
      ? `${name} may ${join === 'node' ? 'start' : 'begin'}, after it has run: tangaroa join DIRECTORY --from ${forShell(sourceOf(session))}`
      : `${name} fetches the cluster's files with the line that this prints: tangaroa change show`;
  const known = [GENESIS_FILE, EPOCHS_FILE].map((file) => path.join(cluster.directory, file));
  const files = answer === undefined ? known : [...known, answer];
  const shown = list(files.map((file) => forShell(shownPath(file, cwd))));
  return join === 'node'
    ? `${name} may start: copy ${shown} into its data directory first`
    : `${name} may begin: copy ${shown} into its cluster directory first`;
}

/**
 * The instructions for a join request in `file`. If the root key is here, this validates the certificate request now,
 * and the returned function issues the certificate. @throws TlsError, CliError
 */
export async function requestSteps(
  request: JoinRequest,
  file: string,
  session: Session,
): Promise<NextSteps> {
  const { directory } = session.cluster;
  const isAsked = request.certificateRequest !== undefined;
  const without = (isInForce: boolean): readonly string[] =>
    stepsWithout(request, isAsked ? file : null, session, isInForce);
  if (!isAsked || !existsSync(path.join(directory, ROOT_KEY))) return without;
  const order = await orderOf(directory, request, file);
  return async (isInForce) => {
    if (!isInForce) return without(false);
    const target = answerFile(directory, request.name);
    // A node's client has the same name as the node, so the file must keep both certificates.
    await writePem(target, await answerOrder(order), await earlierAnswer(target));
    return [copyStep(request, session, target)];
  };
}

async function earlierAnswer(file: string): Promise<string> {
  const blocks = pemBlocks((await readIfThere(file)) ?? new Uint8Array());
  return blocks.map(({ pem }) => pem).join('');
}

/**
 * Like `joinInstructions`, for a client whose key was generated here. A cluster without a root certificate needs none.
 * @throws TlsError
 */
export async function certificateSteps(
  client: Pick<JoinRequest, 'name' | 'publicKey'>,
  { cluster: { directory, genesis }, cwd }: Session,
): Promise<NextSteps> {
  if (!existsSync(path.join(directory, ROOT))) return () => [];
  const { name } = client;
  const shown = forShell(shownPath(directory, cwd));
  if (!existsSync(path.join(directory, ROOT_KEY)))
    return () => [
      `it has no certificate, since ${ROOT_KEY} is not in ${shown}. Where nodes demand one:`,
      `  tangaroa join ${shown} --client ${name} > ${name}.json`,
      `  ${issueCommand(name, `${name}.json`, shown)}     # where ${ROOT_KEY} is`,
      `and copy ${name}.answer into ${shown}`,
    ];
  await readRoot(directory);
  return async (isInForce) => {
    if (!isInForce)
      return [
        `unless change submit runs here, make its certificate: tangaroa cert create --cluster ${shown}`,
      ];
    await makeCertificates(directory, trustDomainOf(genesis.document.name), [], [client]);
    return [`its certificate: ${shownPath(clientCertificateFile(directory, name), cwd)}`];
  };
}

/**
 * The instructions for each node and client that a change has added or given a new key. Their join requests may be on
 * other machines. This issues certificates for clients whose keys are here.
 */
export async function newcomerSteps(
  before: Configuration,
  after: Configuration,
  session: Session,
): Promise<readonly string[]> {
  const { directory } = session.cluster;
  const steps = after.members
    .filter(({ id }) => before.members.every((each) => each.id !== id))
    .flatMap(({ id }) => stepsFor({ join: 'node', name: id }, session));
  const clients = after.clients.filter(({ id }) => before.clients.every((each) => each.id !== id));
  for (const { name, publicKey } of clients) {
    const file = clientKeyFile(directory, name);
    const key = existsSync(file) ? await readKeyFile(file, 'client') : null;
    if (key === null || !equalBytes(pairOf(key.secretKey).publicKey, publicKey))
      steps.push(...stepsFor({ join: 'client', name }, session));
    else {
      const certify = await certificateSteps({ name, publicKey: toHex(publicKey) }, session);
      steps.push(`the key of ${name}: ${shownPath(file, session.cwd)}`, ...(await certify(true)));
    }
  }
  return steps;
}

/** The instructions for one new node or client. This issues nothing, so it can be repeated. */
export function stepsFor(newcomer: Newcomer, session: Session): readonly string[] {
  const { directory } = session.cluster;
  const answer = answerFile(directory, newcomer.name);
  return existsSync(answer)
    ? [copyStep(newcomer, session, answer)]
    : stepsWithout(newcomer, '-', session);
}

/**
 * Explains how to get a certificate that could not be issued here. `file`: the request; `-` if its name is unknown,
 * null if there is none.
 */
function stepsWithout(
  newcomer: Newcomer,
  file: string | null,
  session: Session,
  isInForce = true,
): readonly string[] {
  const { cwd } = session;
  const { directory } = session.cluster;
  if (!existsSync(path.join(directory, ROOT)))
    return [copyStep(newcomer, session, undefined, isInForce)];
  const { name } = newcomer;
  const isNamed = file !== null && file !== '-';
  const request = isNamed ? forShell(file) : 'REQUEST';
  const issue = issueCommand(name, request, forShell(shownPath(directory, cwd)));
  const anew =
    file === null
      ? 'its request, of an earlier version, asks for none. Print it again with tangaroa join, '
      : '';
  return [
    `${name} needs a certificate: ${anew}take ${isNamed ? request : 'the request'} to where ${ROOT_KEY} is, and run there: ${issue}`,
    copyStep(newcomer, session, path.resolve(cwd, `${name}.answer`)),
  ];
}

function issueCommand(name: string, request: string, cluster: string): string {
  return `tangaroa cert issue ${request} --cluster ${cluster} > ${name}.answer`;
}
