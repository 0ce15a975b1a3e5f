/** `tangaroa import`. */
import type { TangaroaClient } from '../../client/client.ts';
import { CliError } from '../cli-error.ts';
import { withClient } from '../cluster/session.ts';
import { clientFlags } from '../flags.ts';
import type { Cli, CliCommand } from '../command.ts';
import { runPipeline } from '../input/pipeline.ts';
import type { PipelineResult } from '../input/pipeline.ts';
import { RECORD_HELP } from '../input/record.ts';
import { openSource } from '../input/source.ts';
import type { Source } from '../input/source.ts';
import { integerBetween } from '../input/values.ts';
import { knownError } from '../known-error.ts';
import { counted, grouped, perSecond, print, seconds } from '../output/text.ts';
import { Progress } from '../output/progress.ts';
import type { World } from '../world.ts';

const PIPELINE = {
  inFlightMax: 2_048,
  inFlightBytesMax: 16 * 1024 * 1024,
} as const;
/** The timeout for each record. An import should survive a change of leader on a busy machine. */
const IMPORT_TIMEOUT_MS = 60_000;

const LINE_NUMBER = integerBetween(1, Number.MAX_SAFE_INTEGER);

const EXAMPLES = `${RECORD_HELP}
If the import stops early, everything before the named line is committed, and --from-line
continues there. Importing a line twice does no harm.

Examples:
  $ tangaroa import records.jsonl
  $ zcat backup.jsonl.gz | tangaroa import -
  $ tangaroa import records.jsonl --from-line 20001
`;

/** Adds a hint to the error that stopped an import: which lines were imported, and where to continue. */
function withResume({ failure, mayBeIn }: PipelineResult): unknown {
  const known = knownError(failure?.error);
  if (failure === null || !(known instanceof CliError)) return known;
  const { line } = failure;
  if (line > 1) {
    const what = line === 2 ? 'line 1 is' : `lines 1 to ${line - 1} are`;
    return known.extended({ hint: `${what} in; go on with --from-line ${line}` });
  }
  const doubt = 'some records may have been imported; importing them again does no harm';
  return known.extended({ hint: mayBeIn ? doubt : 'nothing was imported' });
}

/**
 * Imports a source through a client, with a progress line on a terminal.
 *
 * @throws CliError the reason why the import stopped, with the line from which to continue
 */
export async function importSource(
  world: World,
  client: TangaroaClient,
  source: Source,
  fromLine = 1,
): Promise<Readonly<Record<'records' | 'bytes' | 'elapsedMs' | 'recordsPerSecond', number>>> {
  const startedMs = performance.now();
  const { err, stop } = world;
  await using progress = new Progress(err);
  const result = await runPipeline(
    { fromLine, ...PIPELINE },
    {
      source,
      put: ({ key, value, ...expiry }) => client.put(key, value, { signal: stop, ...expiry }),
      stop,
      onProgress: (records, share) => progress.update(records, share),
    },
  );
  await progress.clear();
  if (result.failure !== null) throw withResume(result);
  const { records, bytes, lines } = result;
  if (fromLine > lines + 1)
    await err.write(
      `warning: ${source.name} has ${counted(lines, 'line')}: --from-line ${fromLine} skips the whole file\n`,
    );
  const elapsedMs = Math.round(performance.now() - startedMs);
  return { records, bytes, elapsedMs, recordsPerSecond: perSecond(records, elapsedMs) };
}

async function runImport(cli: Cli, file: string): Promise<void> {
  const source = await openSource(file, cli);
  await withClient(cli, 'ordered', async ({ client }) => {
    const summary = await importSource(cli, client, source, cli.flags.fromLine);
    const { records, elapsedMs, recordsPerSecond } = summary;
    const speed = `${seconds(elapsedMs)}: ${grouped(recordsPerSecond)} records/s`;
    await print(cli, summary, '', [`imported ${counted(records, 'record')} in ${speed}`]);
  });
}

export function addCommands(program: CliCommand): void {
  program
    .command('import')
    .summary('write the records of a file')
    .description('Writes records, one JSON object a line, and waits until all are committed.')
    .argument('<file>', 'JSON lines; - is standard input')
    .option('--from-line <number>', 'skip the lines before this one', LINE_NUMBER, 1)
    .flags(...clientFlags(IMPORT_TIMEOUT_MS))
    .addHelpText('after', EXAMPLES)
    .run(runImport);
}
