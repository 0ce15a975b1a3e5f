/** Certificates with the fields and key formats that common authorities write by default. */
import { generateKeyPairSync, webcrypto, type KeyObject } from 'node:crypto';
import { BitString, Integer, Utf8String } from 'asn1js';
import {
  AltName,
  AttributeTypeAndValue,
  BasicConstraints,
  Certificate,
  ExtKeyUsage,
  Extension,
  GeneralName,
  PublicKeyInfo,
  RelativeDistinguishedNames,
} from 'pkijs';
import { hostToGeneralName } from '../../src/network/certificates/host-names.ts';
import type { CertificateAndKey } from '../../src/network/certificates/x509.ts';
import { DAY_MS } from '../../src/network/tls/expiry.ts';
import { derToPem } from '../../src/network/tls/pem.ts';

const [COMMON_NAME, ORGANIZATION] = ['2.5.4.3', '2.5.4.10'];
const [SIGNATURE, ENCIPHERMENT, AGREEMENT, AUTHORITY] = [0x80, 0x20, 0x08, 0x06];

export const COMPANY_PROFILES = {
  // Copies the common name into the alternative names, also of an authority.
  Vault: {
    isRsa: true,
    subject: [COMMON_NAME],
    copiesName: true,
    usage: SIGNATURE | ENCIPHERMENT | AGREEMENT,
    hasPurposes: true,
  },
  cfssl: {
    isRsa: false,
    subject: [ORGANIZATION, COMMON_NAME],
    copiesName: false,
    usage: SIGNATURE | ENCIPHERMENT,
    hasPurposes: true,
  },
  // Leaves the subject empty, which makes the alternative names critical.
  'cert-manager': {
    isRsa: true,
    subject: [],
    copiesName: false,
    usage: SIGNATURE | ENCIPHERMENT,
    hasPurposes: false,
  },
} as const;

type Profile = (typeof COMPANY_PROFILES)[keyof typeof COMPANY_PROFILES];

function nameOf(types: readonly string[], text: string): RelativeDistinguishedNames {
  const value = new Utf8String({ value: text });
  const name = new RelativeDistinguishedNames({
    typesAndValues: types.map((type) => new AttributeTypeAndValue({ type, value })),
  });
  // pkijs would write an empty set into an empty name.
  return types.length > 0 ? name : RelativeDistinguishedNames.fromBER(Uint8Array.of(0x30, 0));
}

export class CompanyAuthority {
  readonly #profile: Profile;
  readonly #keys: { readonly publicKey: KeyObject; readonly privateKey: KeyObject };
  readonly #subject = nameOf([COMMON_NAME], 'kv.example.com');
  #serial = 0;

  constructor(name: keyof typeof COMPANY_PROFILES) {
    this.#profile = COMPANY_PROFILES[name];
    this.#keys = this.#newKeys();
  }

  /** The authority's own certificate, for the trust domain `test`. */
  root(): Promise<CertificateAndKey> {
    return this.#sign('kv.example.com', 'spiffe://test', true);
  }

  /** A certificate for 127.0.0.1, and for `spiffe://test/<owner>` unless `owner` is null. */
  readonly holder = (owner: string | null): Promise<CertificateAndKey> =>
    this.#sign('app.example.com', owner === null ? null : `spiffe://test/${owner}`, false);

  #newKeys() {
    return this.#profile.isRsa
      ? generateKeyPairSync('rsa', { modulusLength: 2_048 })
      : generateKeyPairSync('ec', { namedCurve: 'P-256' });
  }

  async #sign(name: string, uri: string | null, isRoot: boolean): Promise<CertificateAndKey> {
    const { isRsa, subject, copiesName, usage, hasPurposes } = this.#profile;
    const { publicKey, privateKey } = isRoot ? this.#keys : this.#newKeys();
    const altNames = [
      ...[...(copiesName ? [name] : []), ...(isRoot ? [] : ['127.0.0.1'])].map(hostToGeneralName),
      ...(uri === null ? [] : [new GeneralName({ type: 6, value: uri })]),
    ];
    const keyPurposes = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];
    const bits = new BitString({ valueHex: Uint8Array.of(isRoot ? AUTHORITY : usage).buffer });
    const extensions = [
      ['2.5.29.15', true, bits] as const,
      ['2.5.29.17', !isRoot && subject.length === 0, new AltName({ altNames }).toSchema()] as const,
      ['2.5.29.19', true, new BasicConstraints({ cA: isRoot }).toSchema()] as const,
      ...(hasPurposes && !isRoot
        ? [['2.5.29.37', false, new ExtKeyUsage({ keyPurposes }).toSchema()] as const]
        : []),
    ];
    const certificate = new Certificate({
      version: 2,
      serialNumber: new Integer({ value: ++this.#serial }),
      issuer: this.#subject,
      subject: isRoot ? this.#subject : nameOf(subject, name),
      subjectPublicKeyInfo: PublicKeyInfo.fromBER(
        new Uint8Array(publicKey.export({ type: 'spki', format: 'der' })),
      ),
      extensions: extensions.map(
        ([extnID, critical, value]) =>
          new Extension({ extnID, critical, extnValue: value.toBER() }),
      ),
    });
    const nowMs = Math.floor(Date.now() / 1_000) * 1_000;
    certificate.notBefore.value = new Date(nowMs - 30_000);
    certificate.notAfter.value = new Date(nowMs + 90 * DAY_MS);
    const algorithm = isRsa
      ? { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' }
      : { name: 'ECDSA', namedCurve: 'P-256' };
    const secret = this.#keys.privateKey.export({ type: 'pkcs8', format: 'der' });
    await certificate.sign(
      await webcrypto.subtle.importKey('pkcs8', secret, algorithm, false, ['sign']),
      'SHA-256',
    );
    return {
      certificate: derToPem('CERTIFICATE', certificate.toSchema(true).toBER()),
      key: privateKey.export({ type: isRsa ? 'pkcs1' : 'sec1', format: 'pem' }),
    };
  }
}
