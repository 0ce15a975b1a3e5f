/** W1: checks that the cluster lists the client with which a node writes for its etcd programs. */
import { existsSync } from 'node:fs';
import type { Hint } from '../../base/hint.ts';
import { shellQuote } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import { deriveKeyPair } from '../../platform/native-crypto.ts';
import { clientListingOf, describeOtherKey } from '../../server/etcd/client-listing.ts';
import type { StartupDryRunResult } from '../../server/startup/dry-run.ts';
import { clientKeyFile, readKeyFile } from '../../storage/key-files.ts';
import type { NodeFlags } from '../flags.ts';
import type { NodeUnderDiagnosis } from './files.ts';
import { faultFinding, warningFinding, type DoctorFinding } from './finding.ts';

const CHECK = 'etcd client';

/** The public key of the node's client; null if the node needs none. @throws KeyFileError */
export async function readEtcdClientKey(
  { directory, self, genesis }: NodeUnderDiagnosis,
  { etcd }: NodeFlags,
): Promise<Uint8Array | null> {
  const file = clientKeyFile(directory, self);
  // The check of the ports reports another service, and a missing file.
  if (etcd === undefined || genesis.document.service !== 'etcd' || !existsSync(file)) return null;
  return deriveKeyPair((await readKeyFile(file, 'client')).secretKey).publicKey;
}

export function newerOf(first: Configuration, second: Configuration): Configuration {
  return first.epoch > second.epoch ? first : second;
}

/** Judges by the newest configuration, from the node's files or from `proven`, because a starting node learns both. */
export function checkEtcdClient(
  { directory, self, known }: NodeUnderDiagnosis,
  publicKey: Uint8Array | null,
  prediction: StartupDryRunResult,
  proven: Configuration,
): readonly DoctorFinding[] {
  if (publicKey === null) return [];
  const logged = prediction.type === 'opens' ? prediction.configuration : known.configuration;
  const stored = newerOf(logged, known.configuration);
  switch (clientListingOf(newerOf(stored, proven), self, publicKey)) {
    case 'listed': {
      if (clientListingOf(stored, self, publicKey) !== 'other-key') return [];
      const text = `only the peers know that the cluster lists ${clientKeyFile(directory, self)}, so the node refuses to start if they answer late`;
      const advice: Hint = ({ program }) =>
        `run: ${program} join ${shellQuote(directory)} --from ADDRESS/FINGERPRINT`;
      return [warningFinding(CHECK, text, advice)];
    }
    case 'no-client': {
      const text = `the cluster lists no client ${self}, so the etcd port stays closed`;
      const advice = `list the key in ${clientKeyFile(directory, self)} with client add --role reader, or omit --etcd if this node only votes. If that key was removed, first delete its file, and make a new one with join`;
      return [warningFinding(CHECK, text, advice)];
    }
    case 'other-key': {
      const effect = 'the node would refuse to start with this error';
      return [faultFinding(CHECK, describeOtherKey(directory, self), effect)];
    }
  }
}
