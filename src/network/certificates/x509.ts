/** Certificates (RFC 5280) and requests for them (RFC 2986), in PEM. New keys use P-256, which browsers accept. */
import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  randomBytes,
  webcrypto,
  type KeyObject,
} from 'node:crypto';
import { BitString, Integer, OctetString, Utf8String } from 'asn1js';
import {
  AltName,
  Attribute,
  AttributeTypeAndValue,
  AuthorityKeyIdentifier,
  BasicConstraints,
  Certificate,
  CertificationRequest,
  ExtKeyUsage,
  Extension,
  Extensions,
  GeneralName,
  RelativeDistinguishedNames,
  Time,
} from 'pkijs';
import { DAY_MS } from '../tls/expiry.ts';
import { CERTIFICATE_BACKDATE_MS } from '../tls/owner.ts';
import { pemToDer, derToPem } from '../tls/pem.ts';
import { hostToGeneralName, generalNameToHost, hostNameConstraints } from './host-names.ts';

const CURVE = { name: 'ECDSA', namedCurve: 'P-256' } as const;
const HASH = 'SHA-256';

const OID = {
  commonName: '2.5.4.3',
  subjectKey: '2.5.29.14',
  keyUsage: '2.5.29.15',
  alternativeNames: '2.5.29.17',
  basicConstraints: '2.5.29.19',
  nameConstraints: '2.5.29.30',
  authorityKey: '2.5.29.35',
  extendedKeyUsage: '2.5.29.37',
  serverAuthentication: '1.3.6.1.5.5.7.3.1',
  clientAuthentication: '1.3.6.1.5.5.7.3.2',
  extensionRequest: '1.2.840.113549.1.9.14',
} as const;

const URI_NAME_TYPE = 6;
/** RFC 5280, 4.1.2.5: the end of a certificate that does not expire. */
const NO_EXPIRY_MS = Date.UTC(9999, 11, 31, 23, 59, 59);

/** A certificate and its secret key, each in PEM. */
export interface CertificateAndKey {
  readonly certificate: string;
  readonly key: string;
}

export interface CertificateRequestFields {
  /** A display name, not a host name. */
  readonly subject: string;
  readonly hosts: readonly string[];
  readonly publicKey: string;
}

/** The fields of a new certificate, which never expires later than its issuer. */
export interface CertificateTemplate extends CertificateRequestFields {
  /** `always` is from 1970 to 9999, whatever the clock says. */
  readonly days: number | 'always';
  readonly uri: string;
  /** An intermediate authority can only certify its own hosts. */
  readonly type: 'root' | 'intermediate' | 'end';
}

export function generateTlsKeyPair(): { readonly key: string; readonly publicKey: string } {
  const { privateKey, publicKey } = generateKeyPairSync('ec', { namedCurve: CURVE.namedCurve });
  return {
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }),
    publicKey: publicKey.export({ type: 'spki', format: 'pem' }),
  };
}

/** If `signer` has no certificate, the new one is self-signed. */
export async function issueCertificate(
  template: CertificateTemplate,
  signer: CertificateAndKey | Pick<CertificateAndKey, 'key'>,
): Promise<string> {
  const issuer = 'certificate' in signer ? Certificate.fromBER(pemToDer(signer.certificate)) : null;
  const subject = nameOf(template.subject);
  const certificate = new Certificate({
    version: 2,
    serialNumber: new Integer({ valueHex: serialNumber() }),
    subject,
    issuer: issuer?.subject ?? subject,
    extensions: extensionsOf(template, issuer && keyIdOf(issuer)),
  });
  const [startMs, endMs] =
    template.days === 'always'
      ? [0, NO_EXPIRY_MS]
      : [Date.now() - CERTIFICATE_BACKDATE_MS, Date.now() + template.days * DAY_MS];
  const issuerEndMs = issuer?.notAfter.value.getTime() ?? Infinity;
  certificate.notBefore = timeOf(startMs);
  certificate.notAfter = timeOf(Math.min(endMs, issuerEndMs));
  await certificate.subjectPublicKeyInfo.importKey(await publicKeyOf(template.publicKey));
  await certificate.sign(await secretKeyOf(signer.key), HASH);
  return derToPem('CERTIFICATE', certificate.toSchema(true).toBER());
}

/** RFC 5280, 4.1.2.5: years have two digits until 2049, and four from then on. Times have no fractions of a second. */
function timeOf(ms: number): Time {
  const value = new Date(Math.floor(ms / 1_000) * 1_000);
  return new Time({ type: value.getUTCFullYear() < 2050 ? 0 : 1, value });
}

export async function createCertificateRequest(
  fields: CertificateRequestFields,
  key: string,
): Promise<string> {
  const request = new CertificationRequest({ subject: nameOf(fields.subject) });
  await request.subjectPublicKeyInfo.importKey(await publicKeyOf(fields.publicKey));
  const extensions = new Extensions({ extensions: [namesOf(fields.hosts.map(hostToGeneralName))] });
  request.attributes = [
    new Attribute({ type: OID.extensionRequest, values: [extensions.toSchema()] }),
  ];
  await request.sign(await secretKeyOf(key), HASH);
  return derToPem('CERTIFICATE REQUEST', request.toSchema(true).toBER());
}

/** Returns null if the request is invalid, or not signed by the key that it names. */
export async function parseCertificateRequest(
  pem: string,
): Promise<CertificateRequestFields | null> {
  try {
    const request = CertificationRequest.fromBER(pemToDer(pem));
    if (!(await request.verify())) return null;
    const [subject] = request.subject.typesAndValues;
    const [extensions] = request.attributes?.flatMap(({ values }) => values as object[]) ?? [];
    const [names] = new Extensions({ schema: extensions }).extensions;
    if (subject === undefined || names === undefined) return null;
    const hosts = (names.parsedValue as AltName).altNames.map(generalNameToHost);
    return {
      subject: String((subject.value as Utf8String).valueBlock.value),
      hosts: hosts.filter((host) => host !== null),
      publicKey: derToPem('PUBLIC KEY', request.subjectPublicKeyInfo.toSchema().toBER()),
    };
  } catch {
    return null;
  }
}

/** `issuerKey` is null if the certificate is its own issuer. */
function extensionsOf(template: CertificateTemplate, issuerKey: OctetString | null): Extension[] {
  const ownKey = keyId(pemToDer(template.publicKey));
  const isEnd = template.type === 'end';
  // The first byte of the key usage extension, and its number of unused bits. An end entity signs data, and an
  // authority signs certificates.
  const [bits, unusedBits] = isEnd ? ([0x80, 7] as const) : ([0x06, 1] as const);
  const usage = new BitString({ valueHex: Uint8Array.of(bits).buffer, unusedBits });
  const constraints = new BasicConstraints({
    ...(isEnd ? {} : { cA: true }),
    ...(template.type === 'intermediate' ? { pathLenConstraint: 0 } : {}),
  });
  const names = [
    new GeneralName({ type: URI_NAME_TYPE, value: template.uri }),
    ...template.hosts.map(hostToGeneralName),
  ];
  const keyPurposes = [OID.serverAuthentication, OID.clientAuthentication];
  return [
    new Extension({ extnID: OID.subjectKey, extnValue: ownKey.toBER() }),
    extension(OID.authorityKey, new AuthorityKeyIdentifier({ keyIdentifier: issuerKey ?? ownKey })),
    extension(OID.basicConstraints, constraints, true),
    new Extension({ extnID: OID.keyUsage, critical: true, extnValue: usage.toBER() }),
    namesOf(names),
    ...(template.type === 'intermediate'
      ? [extension(OID.nameConstraints, hostNameConstraints(template.hosts), true)]
      : []),
    ...(isEnd ? [extension(OID.extendedKeyUsage, new ExtKeyUsage({ keyPurposes }))] : []),
  ];
}

/** The certificate's subject key identifier. If it has none, one is derived from its key. */
function keyIdOf({ extensions, subjectPublicKeyInfo }: Certificate): OctetString {
  const named = extensions?.find(({ extnID }) => extnID === OID.subjectKey);
  return (
    (named?.parsedValue as OctetString | undefined) ??
    keyId(subjectPublicKeyInfo.toSchema().toBER())
  );
}

/** RFC 5280, 4.2.1.2: a key id may be any short identifier of the key. */
function keyId(publicKey: ArrayBuffer | Uint8Array): OctetString {
  const hash = createHash('sha256').update(new Uint8Array(publicKey)).digest();
  return new OctetString({ valueHex: Uint8Array.from(hash.subarray(0, 20)).buffer });
}

interface Encodable {
  toSchema(): { toBER(): ArrayBuffer };
}

function extension(extnID: string, value: Encodable, critical = false): Extension {
  return new Extension({ extnID, critical, extnValue: value.toSchema().toBER() });
}

function namesOf(altNames: GeneralName[]): Extension {
  return extension(OID.alternativeNames, new AltName({ altNames }));
}

function nameOf(commonName: string): RelativeDistinguishedNames {
  const value = new Utf8String({ value: commonName });
  const typesAndValues = [new AttributeTypeAndValue({ type: OID.commonName, value })];
  return new RelativeDistinguishedNames({ typesAndValues });
}

/** A random serial number. It is positive and has no leading zero byte. */
function serialNumber(): ArrayBuffer {
  const bytes = Uint8Array.from(randomBytes(16));
  bytes[0] = ((bytes[0] ?? 0) & 0x3f) | 0x40;
  return bytes.buffer;
}

function publicKeyOf(pem: string): Promise<webcrypto.CryptoKey> {
  const key = createPublicKey(pem);
  const der = key.export({ type: 'spki', format: 'der' });
  return webcrypto.subtle.importKey('spki', der, algorithmOf(key), true, ['verify']);
}

function secretKeyOf(pem: string): Promise<webcrypto.CryptoKey> {
  const key = createPrivateKey(pem);
  const der = key.export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', der, algorithmOf(key), false, ['sign']);
}

/** An external authority may have an RSA key, or another curve. */
function algorithmOf({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject) {
  if (asymmetricKeyType === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: HASH };
  const isP384 = asymmetricKeyDetails?.namedCurve === 'secp384r1';
  return isP384 ? { ...CURVE, namedCurve: 'P-384' } : CURVE;
}
