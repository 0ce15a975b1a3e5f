/** Tests that a node validates its certificates as OpenSSL does at the other end of a link. */
import { createPublicKey, webcrypto, X509Certificate } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Certificate, ExtKeyUsage, Extension } from 'pkijs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { systemClock } from '../../src/platform/clock.ts';
import { createRootCa } from '../../src/network/certificates/authority.ts';
import {
  issueCertificate,
  generateTlsKeyPair,
  type CertificateAndKey,
  type CertificateTemplate,
} from '../../src/network/certificates/x509.ts';
import { readCredentials, type TlsCredentials } from '../../src/network/tls/credentials.ts';
import { validityWarning } from '../../src/network/tls/expiry.ts';
import { openNodeTls } from '../../src/network/tls/node-tls.ts';
import { pemToDer, derToPem } from '../../src/network/tls/pem.ts';
import { TestCertificates } from './certificates.ts';
import { epochsAfter } from '../../scripts/lib/fixtures/handshakes.ts';

const DAY_MS = 86_400_000;

let certificates: TestCertificates;
beforeEach(async () => {
  certificates = await TestCertificates.make();
});
afterEach(async () => {
  vi.useRealTimers();
  await certificates[Symbol.asyncDispose]();
});

/** Makes a certificate for the node alpha, or for an authority, signed by `signer`. */
async function sign(
  signer: CertificateAndKey,
  order: Partial<CertificateTemplate> = {},
): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  const names = { subject: 'Alpha', uri: 'spiffe://test/node/alpha', hosts: ['node.example'] };
  const full: CertificateTemplate = { type: 'end', days: 30, publicKey, ...names, ...order };
  return { certificate: await issueCertificate(full, signer), key };
}

const authority = (subject: string, signer: CertificateAndKey): Promise<CertificateAndKey> =>
  sign(signer, { type: 'root', subject });

async function read(...parts: readonly string[]): Promise<TlsCredentials> {
  const file = certificates.fileOf('alpha');
  await writeFile(file, parts.join(''));
  const ca = join(certificates.directory, 'ca.pem');
  const owner = { kind: 'node', name: 'alpha', host: 'node.example' } as const;
  return readCredentials({ ca, own: { cert: file, key: file } }, owner);
}

it("L1: the certificates after the node's own one may be in any order", async () => {
  const upper = await authority('Upper', certificates.root);
  const lower = await authority('Lower', upper);
  const { certificate, key } = await sign(lower, { days: 20 });
  const all = [certificate, lower.certificate, upper.certificate];
  for (const order of [all, [certificate, upper.certificate, lower.certificate], all.toReversed()])
    expect((await read(...order, key)).endMs).toBe(
      Date.parse(new X509Certificate(certificate).validTo),
    );
  await expect(read(certificate, upper.certificate, key)).rejects.toThrow(
    /is not signed by .*its issuer, CN=Lower, is neither/u,
  );
});

it('L1: an expired certificate matters only if the path to a trusted one needs it', async () => {
  const { root } = certificates;
  const { certificate, key } = await sign(root);
  // The key of the root, certified by an older root that has expired.
  const old = await createRootCa('old');
  const publicKey = createPublicKey(root.key).export({ type: 'spki', format: 'pem' });
  const cross = await sign(old, { type: 'root', subject: 'Root of test', publicKey, days: -1 });
  const { endMs } = await read(certificate, cross.certificate, key);
  expect(endMs).toBe(Date.parse(new X509Certificate(certificate).validTo));

  const ended = await sign(root, { type: 'root', subject: 'Ended', days: -1 });
  const below = await sign(ended, { days: 30 });
  expect((await read(below.certificate, ended.certificate, below.key)).endMs).toBeLessThan(
    Date.now(),
  );
});

it('L1: a certificate for servers only is refused', async () => {
  const holder = await sign(certificates.root);
  const certificate = Certificate.fromBER(pemToDer(holder.certificate));
  const keyPurposes = ['1.3.6.1.5.5.7.3.1'];
  const extnValue = new ExtKeyUsage({ keyPurposes }).toSchema().toBER();
  const others = certificate.extensions?.filter(({ extnID }) => extnID !== '2.5.29.37') ?? [];
  certificate.extensions = [...others, new Extension({ extnID: '2.5.29.37', extnValue })];
  const curve = { name: 'ECDSA', namedCurve: 'P-256' };
  const der = pemToDer(certificates.root.key);
  const signer = await webcrypto.subtle.importKey('pkcs8', der, curve, false, ['sign']);
  await certificate.sign(signer, 'SHA-256');
  const pem = derToPem('CERTIFICATE', certificate.toSchema(true).toBER());
  await expect(read(pem, holder.key)).rejects.toThrow(
    'is not valid for both client and server authentication',
  );
});

it('L1: a certificate that is not valid yet is used, with a warning', async () => {
  vi.useFakeTimers({ toFake: ['Date'], now: Date.now() + 200 * DAY_MS });
  const { certificate, key } = await sign(certificates.root);
  vi.useRealTimers();
  expect(validityWarning(await read(certificate, key), Date.now())).toMatch(
    /^is not valid before 20.*clock/u,
  );
});

it('a node with authorities but without a certificate does not start as one without TLS', async () => {
  const path = join(certificates.directory, 'alpha');
  const place = { path, self: 'alpha' as NodeId, known: epochsAfter() };
  const open = (): Promise<unknown> =>
    openNodeTls(place, {}, { log: () => undefined, clock: systemClock });
  await mkdir(join(path, 'tls'), { recursive: true });
  expect(await open()).toBeNull();
  await writeFile(join(path, 'tls', 'ca.pem'), certificates.root.certificate);
  await expect(open()).rejects.toThrow(/node\.pem: does not exist/u);
});
