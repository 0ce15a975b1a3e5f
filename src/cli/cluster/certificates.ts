/**
 * Issues the certificates of a whole cluster, and stores them next to the keys that `init` generates
 * (`network/certificates/files.ts`).
 */
import { X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { toHex } from '../../base/bytes.ts';
import type { Configuration, Member } from '../../consensus/model/configuration.ts';
import {
  issueCertFromRootCa,
  createRootCa,
  type CertificateSubject,
} from '../../network/certificates/authority.ts';
import {
  clientCertificateFile,
  nodeTlsFiles,
  readCertificateAndKey,
  readRootCa,
  renewNodeCertificates,
  writePem,
  writeRootCa,
} from '../../network/certificates/files.ts';
import {
  validateCertRequest,
  type ValidatedCertRequest,
} from '../../network/certificates/requests.ts';
import { generateTlsKeyPair, type CertificateAndKey } from '../../network/certificates/x509.ts';
import { publicKeyPrefixInCert, stripTrailingDot } from '../../network/tls/owner.ts';
import { parseUserAddress } from '../../network/user-address.ts';
import { isLoopback } from '../../wire/address.ts';
import { CliError } from '../cli-error.ts';
import { clientKeyFile } from '../../storage/key-files.ts';
import type { JoinRequest } from './join-request.ts';

/**
 * Makes the root certificate if there is none, and all missing certificates. Returns the names of the nodes and clients
 * that got one.
 *
 * @throws TlsError
 */
export async function issueMissingTlsCerts(
  directory: string,
  domain: string,
  nodes: readonly { readonly id: string; readonly address: string }[],
  clients: readonly Pick<JoinRequest, 'name' | 'publicKey'>[],
): Promise<readonly string[]> {
  let root = await readRootCa(directory);
  if (root === null) {
    root = await createRootCa(domain);
    await writeRootCa(directory, root);
  }
  const made: string[] = [];
  for (const { id, address } of nodes) {
    const home = path.join(directory, id);
    const files = nodeTlsFiles(home);
    if (existsSync(files.issuer)) continue;
    const hosts = [parseUserAddress(address).host];
    await mkdir(path.dirname(files.issuer), { recursive: true, mode: 0o700 });
    await writePem(files.ca, root.certificate);
    await writeCertified(files.issuer, { kind: 'node', name: id, hosts }, root);
    await renewNodeCertificates(home, id);
    made.push(id);
  }
  for (const { name, publicKey: clientKey } of clients) {
    // The key of a node's own client is in the node's directory, so its certificate is written there, too.
    const home = path.join(directory, name);
    const isOwn = existsSync(clientKeyFile(home, name));
    const file = clientCertificateFile(isOwn ? home : directory, name);
    if (existsSync(file) && !(await isForOtherKey(file, clientKey))) continue;
    await mkdir(path.dirname(file), { recursive: true });
    await writeCertified(file, { kind: 'client', name, hosts: [], clientKey }, root);
    made.push(name);
  }
  return made;
}

/** W14: whether the certificate in `file` is obsolete, because its client has a new key. */
async function isForOtherKey(file: string, clientKey: string): Promise<boolean> {
  const { certificate } = await readCertificateAndKey(file);
  const named = certificate === '' ? null : publicKeyPrefixInCert(new X509Certificate(certificate));
  return named !== null && !clientKey.startsWith(named);
}

async function writeCertified(
  file: string,
  owner: Omit<CertificateSubject, 'publicKey'>,
  root: CertificateAndKey,
): Promise<void> {
  const { key, publicKey } = generateTlsKeyPair();
  await writePem(file, await issueCertFromRootCa({ ...owner, publicKey }, root), key);
}

/**
 * Reads the certificate request inside a join request. The certificate will be bound to the name and key in the join
 * request. Error messages call the request `file`.
 *
 * @throws TlsError, CliError `input` if the request does not ask for a certificate
 */
export function readJoinCertificateRequest(
  directory: string,
  { join: kind, name, address, publicKey, certificateRequest }: JoinRequest,
  file: string,
): Promise<ValidatedCertRequest> {
  if (certificateRequest === undefined)
    throw new CliError('input', `${file} is too old to request a certificate`, {
      hint: 'run tangaroa join again on the machine that created it',
    });
  const hosts = kind === 'node' ? [parseUserAddress(address).host] : [];
  return validateCertRequest(directory, certificateRequest, file, {
    kind,
    name,
    hosts,
    clientKey: publicKey,
  });
}

/**
 * Throws if a certificate request names a listed client with a different key, or the host of another node. Anybody can
 * write a request, so such a request may be an impersonation.
 *
 * @throws CliError `input`
 */
export function refuseImpersonatingCsr(
  { kind, name, hosts, clientKey }: CertificateSubject,
  { members, clients, epoch }: Configuration,
  file: string,
): void {
  const refusal = (reason: string): CliError =>
    new CliError('input', `${file} ${reason} in epoch ${epoch}`, {
      code: 'bad-request',
      hint: 'if the change that adds it has taken effect, copy the newest epochs.json here',
    });
  const client = clients.find((each) => kind === 'client' && each.name === name);
  if (client !== undefined && toHex(client.publicKey) !== clientKey)
    throw refusal(`requests the name ${name}, which is listed with a different key`);
  const own = members.filter(({ id }) => id === name).map(hostOf);
  const other = membersWithin(hosts, members).find((each) => !own.includes(hostOf(each)));
  if (other !== undefined) throw refusal(`requests ${hostOf(other)}, the host of ${other.id}`);
}

/** A joining node chooses its own host. Nodes may share one, so only the administrator can tell an impersonation. */
export function sharedHostWarnings(
  { name, hosts }: CertificateSubject,
  { members }: Configuration,
): readonly string[] {
  return membersWithin(hosts, members)
    .filter(({ id }) => id !== name)
    .map(
      (other) =>
        `the authority of ${name} can certify ${hostOf(other)}, the host of ${other.id}. Hand it over only if the operator of ${name} owns that host`,
    );
}

/** The members whose hosts a node's authority for `hosts` can certify. That includes all subdomains. */
function membersWithin(hosts: readonly string[], members: readonly Member[]): readonly Member[] {
  const isCovered = (host: string): boolean =>
    hosts.map(stripTrailingDot).some((each) => host === each || host.endsWith(`.${each}`));
  return members.filter((each) => !isLoopback(hostOf(each)) && isCovered(hostOf(each)));
}

function hostOf({ address }: Member): string {
  // The host of a listed node may be invalid Punycode, which must not block the certificates of others.
  return URL.canParse(`ws://${address}/`)
    ? stripTrailingDot(parseUserAddress(address).host)
    : address;
}
