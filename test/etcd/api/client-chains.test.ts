/** W14: TLS verifies an etcd client's chain, and the certificate's issuer field shows whether a node has signed it. */
import { BmpString, Utf8String } from 'asn1js';
import { Certificate } from 'pkijs';
import { expect, test } from 'vitest';
import { createRootCa, issueCertFromRootCa } from '../../../src/network/certificates/authority.ts';
import {
  generateTlsKeyPair,
  issueCertificate,
  type CertificateAndKey,
} from '../../../src/network/certificates/x509.ts';
import { derToPem, pemToDer } from '../../../src/network/tls/pem.ts';
import { openOverTls } from './over-tls.ts';

const NODE_CA = 'Authority of node n4';
const FROM_NODE = "comes from a node's authority";

async function issue(
  type: 'root' | 'end',
  subject: string,
  issuer: CertificateAndKey,
  uri = 'spiffe://test/client/app',
): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  const template = { type, subject, uri, hosts: [], publicKey, days: 1 };
  return { certificate: await issueCertificate(template, issuer), key };
}

const root = await createRootCa('test');
const node = await issue('end', 'n2', root, 'spiffe://test/node/n2');
const { key, publicKey } = generateTlsKeyPair();
const request = { kind: 'node', name: 'n4', hosts: ['127.0.0.1'], publicKey } as const;
const nodeCa = { certificate: await issueCertFromRootCa(request, root), key };

const pemOf = (chain: readonly CertificateAndKey[]): string =>
  chain.map(({ certificate }) => certificate).join('');

/** Writes with a new certificate from `issuer`. Returns `accepted`, or what the server logs. */
async function outcomeOf(
  issuer: CertificateAndKey,
  sent: readonly CertificateAndKey[],
  trusted = [root],
): Promise<string> {
  const files = { root: { ...root, certificate: pemOf(trusted) }, node };
  const server = await openOverTls([{ name: 'app', role: 'writer' }], new Map(), files);
  await using _ = server.certificates;
  await using stage = server.stage;
  const own = await issue('end', 'app', issuer);
  const holder = () => Promise.resolve({ ...own, certificate: pemOf([own, ...sent]) });
  const answer = await (await server.as('', { holder })).put('a', '1').catch(() => ({}));
  if ('header' in (answer as object)) return 'accepted';
  const logged = (): string => [...server.log, ...stage.logged].join();
  await expect.poll(logged).toContain('its certificate');
  return logged();
}

test('W14: a client may send its intermediate certificates in any order', async () => {
  const upper = await issue('root', 'Company', root);
  const lower = await issue('root', 'Authority of nodes and clients', upper);
  expect(await outcomeOf(lower, [lower, upper])).toBe('accepted');
  expect(await outcomeOf(lower, [upper, lower])).toBe('accepted');
  expect(await outcomeOf(lower, [root, upper, lower])).toBe('accepted');
  expect(await outcomeOf(lower, [lower])).toContain('cannot be verified');
});

test('W14: a root counts only while it is trusted, even if the client sends it', async () => {
  const former = await createRootCa('former');
  expect(await outcomeOf(former, [former], [root, former])).toBe('accepted');
  expect(await outcomeOf(former, [former])).toContain('cannot be verified');
});

test.each([
  ['case', new Utf8String({ value: NODE_CA.toUpperCase() })],
  ['spacing', new Utf8String({ value: ' \vAuthority\tof \f\rnode\nn4 ' })],
  ['encoding', new BmpString({ value: NODE_CA })],
])("W14: a node's authority cannot hide behind another %s of its name", async (_, value) => {
  const renamed = Certificate.fromBER(pemToDer(nodeCa.certificate));
  for (const each of renamed.subject.typesAndValues) each.value = value;
  renamed.subject.valueBeforeDecode = new ArrayBuffer(0);
  const certificate = derToPem('CERTIFICATE', renamed.toSchema(true).toBER());
  expect(await outcomeOf({ certificate, key }, [nodeCa])).toContain(FROM_NODE);
});

test.each([
  ['Company', 'PATH_LENGTH_EXCEEDED'],
  [NODE_CA, FROM_NODE],
])("W14: a node's authority cannot delegate to %s", async (subject, reason) => {
  const delegate = await issue('root', subject, nodeCa);
  expect(await outcomeOf(delegate, [delegate, nodeCa])).toContain(reason);
  expect(await outcomeOf(delegate, [delegate], [root, nodeCa])).toContain(reason);
});
