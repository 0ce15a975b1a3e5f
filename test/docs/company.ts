/** A company's certificate authority, which issues for the trust domain of the tutorial's cluster. */
import {
  generateTlsKeyPair,
  issueCertificate,
  type CertificateAndKey,
} from '../../src/network/certificates/x509.ts';

const DOMAIN = 'spiffe://tangaroa';
const DAYS = 365;

/** A root, or an intermediate authority below `issuer`. */
export async function companyAuthority(issuer?: CertificateAndKey): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  const subject = issuer === undefined ? 'Company' : 'Department';
  const fields = { type: 'root', subject, publicKey, uri: DOMAIN, hosts: [], days: DAYS } as const;
  return { certificate: await issueCertificate(fields, issuer ?? { key }), key };
}

/** `owner` is `node/n1` or `client/app`. */
export async function companyCertificate(
  issuer: CertificateAndKey,
  owner: string,
  hosts: readonly string[] = [],
): Promise<CertificateAndKey> {
  const { key, publicKey } = generateTlsKeyPair();
  const fields = { subject: owner, publicKey, uri: `${DOMAIN}/${owner}`, hosts, days: DAYS };
  return { certificate: await issueCertificate({ type: 'end', ...fields }, issuer), key };
}
