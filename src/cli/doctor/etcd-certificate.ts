/** W14: checks the dates of the certificate that etcd programs pin. Releases before 0.16.0 took them from the clock. */
import { etcdNodeCertFiles, readEtcdNodeCert } from '../../network/certificates/self-signed.ts';
import { TlsError } from '../../network/tls/credentials.ts';
import type { NodeUnderDiagnosis } from './files.ts';
import { warningFinding, type DoctorFinding } from './finding.ts';

const CHECK = 'etcd certificate';

export async function checkEtcdCertificate({
  directory,
  genesis,
  known,
}: NodeUnderDiagnosis): Promise<readonly DoctorFinding[]> {
  if (genesis.document.service !== 'etcd' || !known.configuration.encrypted) return [];
  try {
    const certificate = await readEtcdNodeCert(directory);
    if (certificate === null) return [];
    const [from, to] = [new Date(certificate.validFrom), new Date(certificate.validTo)];
    if (from.getTime() <= Date.now() && Date.now() <= to.getTime()) return [];
    const { own, pinned } = etcdNodeCertFiles(directory);
    const text = `${pinned} is valid only from ${from.toISOString()} to ${to.toISOString()}, so etcd programs refuse it now`;
    const advice = `if this machine's clock is right, delete ${own}, restart the node, and copy its new etcd.crt to all programs`;
    return [warningFinding(CHECK, text, advice)];
  } catch (error) {
    if (!(error instanceof TlsError)) throw error;
    return [warningFinding(CHECK, error.message, "let the node's user read that file")];
  }
}
