/** W1: checks that the cluster lists the client with which a node writes for its etcd programs. */
import { existsSync } from 'node:fs';
import { deriveKeyPair } from '../../platform/native-crypto.ts';
import { clientListingOf, describeOtherKey } from '../../server/etcd/client-listing.ts';
import type { StartupDryRunResult } from '../../server/startup/dry-run.ts';
import { clientKeyFile, readKeyFile } from '../../storage/key-files.ts';
import type { NodeFlags } from '../flags.ts';
import type { NodeUnderDiagnosis } from './files.ts';
import { faultFinding, warningFinding, type DoctorFinding } from './finding.ts';

const CHECK = 'etcd client';

/** @throws KeyFileError */
export async function checkEtcdClient(
  { directory, self, genesis, known }: NodeUnderDiagnosis,
  prediction: StartupDryRunResult,
  { etcd }: NodeFlags,
): Promise<readonly DoctorFinding[]> {
  const file = clientKeyFile(directory, self);
  // The check of the ports reports another service, and a missing file.
  if (etcd === undefined || genesis.document.service !== 'etcd' || !existsSync(file)) return [];
  const { publicKey } = deriveKeyPair((await readKeyFile(file, 'client')).secretKey);
  // The log may prove later epochs than `epochs.json`.
  const { configuration } = prediction.type === 'opens' ? prediction : known;
  switch (clientListingOf(configuration, self, publicKey)) {
    case 'listed':
      return [];
    case 'no-client': {
      const text = `the cluster lists no client ${self}, so the etcd port stays closed`;
      const advice = `list the key in ${file} with client add, or omit --etcd if this node only votes`;
      return [warningFinding(CHECK, text, advice)];
    }
    case 'other-key': {
      const effect = 'the node would refuse to start with this error';
      return [faultFinding(CHECK, describeOtherKey(directory, self), effect)];
    }
  }
}
