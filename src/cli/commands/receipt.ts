/** `tangaroa receipt verify`. */
import { Option } from 'commander';
import { limits } from '../../base/limits.ts';
import { formatList } from '../../base/text.ts';
import { verifyReceipt } from '../../client/receipt-proof.ts';
import { nativeDigest, bestNativeEd25519 } from '../../platform/native-crypto.ts';
import { openSealer } from '../../storage/sealing-files.ts';
import { CliError } from '../cli-error.ts';
import { VERIFICATION_FAILURES } from '../cluster/evidence.ts';
import { loadClusterFiles } from '../cluster/files.ts';
import type { CliContext, CliCommand } from '../command.ts';
import {
  CLUSTER_FLAG,
  JSON_FLAG,
  KEY_ENCODING_FLAG,
  type JsonFlags,
  type ClusterFlags,
  type KeyEncodingFlags,
} from '../flags.ts';
import { openInput, readInputText } from '../input/source.ts';
import { parseKeyArgument, parseDuration, parseInt64 } from '../input/values.ts';
import { describeReceiptContent } from '../output/receipt-content.ts';
import { joinLines, printResult, verifiedLabel } from '../output/text.ts';

/** A file in UTF-16 has two bytes for each character. */
const FILE_BYTES_MAX: number = 2 * limits.receiptCharactersMax + 2;

const EXAMPLES = `
Needs no running node and no key, only the genesis.json and epochs.json of the cluster. Exit code
3 if the file cannot be read, 9 if it belongs to another cluster, 13 if it proves nothing.

A receipt proves what was true when it was made. The person who shows it may have chosen an old
one, or one for another key. So name the expected key with --of, and the greatest age with
--max-age.

Examples:
  $ tangaroa put greeting 'kia ora' --receipt r.json       # also get, scan, delete, increment, txn
  $ tangaroa receipt verify r.json --cluster kv
  $ curl https://example.org/price.json | tangaroa receipt verify - --of price --max-age 5m
`;

interface VerifyFlags extends ClusterFlags, KeyEncodingFlags, JsonFlags {
  readonly of?: string;
  readonly minIndex?: bigint;
  readonly maxAge?: number;
}

async function verify(cli: CliContext<VerifyFlags>, file: string): Promise<void> {
  const { of, keyAs, minIndex, maxAge: maxAgeMs } = cli.flags;
  const key = of === undefined ? undefined : parseKeyArgument(of, keyAs);
  const { directory, genesis, epochs } = await loadClusterFiles(cli.flags.cluster, cli.cwd);
  const source = await openInput(file, cli);
  const text = await readInputText(source, FILE_BYTES_MAX);
  const deps = {
    digest: nativeDigest,
    ed25519: bestNativeEd25519(),
    clock: { wallMs: (): number => Date.now() },
    sealer: openSealer(directory),
  };
  const given = Object.entries({ key, minIndex, maxAgeMs }).filter(
    ([, each]) => each !== undefined,
  );
  const verdict = verifyReceipt(text, genesis, deps, epochs, Object.fromEntries(given));
  if (!verdict.ok) {
    const { exit, text: verdictText } = VERIFICATION_FAILURES[verdict.fault];
    throw new CliError(exit, `${source.name} ${verdictText}: ${verdict.reason}`, {
      code: verdict.fault,
    });
  }
  const { client, index, timeMs, epoch, signers, replaced, voters } = verdict.receipt;
  const { json, text: summary, details = [] } = describeReceiptContent(verdict.receipt, keyAs);
  const time = new Date(timeMs).toISOString();
  const fields = { client, ...json, index, time, epoch, signers, replaced, voters };
  const holds = `${verifiedLabel(cli.out)}: ${client} ${summary}, in entry ${index} at ${time}`;
  const signed = `signed by ${formatList(signers)}, ${signers.length} of ${voters} voters of epoch ${epoch}`;
  const warning = `the keys with which ${formatList(replaced)} signed have been replaced since. Anyone who has kept the keys of all signers could have forged this receipt. To be sure, ask for a new one: ${cli.asClient('get')} KEY --receipt FILE`;
  if (replaced.length > 0) cli.warnings.add([warning]);
  await printResult(cli, fields, joinLines([`${holds}; ${signed}`, ...details]));
}

export function registerCliCommands(program: CliCommand): void {
  const receipt = program
    .command('receipt')
    .summary('verify receipts: proofs of what the cluster did')
    .description('Checks receipts, which put, get and others write with --receipt.');

  receipt
    .command('verify')
    .summary('verify a receipt')
    .description('Verifies a receipt with the files of a cluster, without asking any node.')
    .argument('<file>', 'a file written by --receipt; - is standard input')
    .flags(
      new Option('--of <key>', 'require the receipt to be about this key'),
      new Option('--min-index <index>', 'require this log index or a later one').argParser(
        parseInt64,
      ),
      new Option('--max-age <duration>', 'reject an older receipt').argParser(parseDuration),
      CLUSTER_FLAG,
      KEY_ENCODING_FLAG,
      JSON_FLAG,
    )
    .addHelpText('after', EXAMPLES)
    .run(verify);
}
