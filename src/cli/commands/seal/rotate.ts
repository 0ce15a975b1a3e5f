/** `tangaroa seal rotate`. */
import { createSealingKeyFile } from '../../../storage/sealing-files.ts';
import type { CliContext } from '../../command.ts';
import {
  prefixOf,
  refuse,
  readLocalKeys,
  printMade,
  inUtc,
  noKey,
  type SealFlags,
} from './local-keys.ts';

/** A rotated key takes effect after this delay, so that its owner can first copy the file to the other machines. */
const ACTIVATION_DELAY_MS = 3_600_000;

interface RotateFlags extends SealFlags {
  readonly now?: boolean;
}

export async function rotate(
  cli: CliContext<RotateFlags>,
  given: string | undefined,
): Promise<void> {
  const prefix = prefixOf(cli, given);
  const { cluster, known } = await readLocalKeys(cli, prefix);
  if (known.length === 0) throw noKey(cli, prefix);
  const { now = false } = cli.flags;
  const fromMs = Date.now() + (now ? 0 : ACTIVATION_DELAY_MS);
  const file = await createSealingKeyFile(cluster.directory, prefix, fromMs).catch(refuse);
  await printMade(cli, file, known, [
    now
      ? 'the new key seals values from now on. Machines without this file cannot read them'
      : `the new key seals values from ${inUtc(fromMs)} on. Copy this file to your other machines before that`,
    'running programs load it automatically. Keep a copy offline, and keep the older files, because backups need them',
  ]);
}
