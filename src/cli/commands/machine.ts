/** `tangaroa propose` and `read`: the two calls of a custom state machine. */
import { Option } from 'commander';
import type { Answer } from '../../client/api.ts';
import { bytesAsJsonField } from '../../client/readable.ts';
import { COMMAND_BYTES_MAX } from '../../key-value/command-problem.ts';
import { CliError } from '../cli-error.ts';
import type { CliCommand, CliContext } from '../command.ts';
import { clientFlags, valueEncodingOf, type ClientFlags } from '../flags.ts';
import { readDataArgument, type DataFlags } from '../input/data-argument.ts';
import { displayBytes, provenanceJson } from '../output/encode.ts';
import { prepareReceiptWriter, receiptFlag, type ReceiptFlags } from '../output/receipt-target.ts';
import { writeEscapedIfTerminal } from '../output/terminal.ts';
import { printResult } from '../output/text.ts';
import { LOCAL_FLAGS, RECEIPT_FLAG, withReader, type LocalReadFlags } from './read.ts';
import { sendWrite } from './write.ts';

const ANSWER_HELP = `
Prints the exact bytes of the answer; a terminal gets them escaped, and with a newline. Exit code 5
if the state machine throws Rejected. The error then has its code and text.
`;

const PROPOSE_HELP = `${ANSWER_HELP}After exit code 11, the command may have been executed: read before you repeat it.

Examples:
  $ tangaroa propose '{"seat":"12A","name":"Ada"}'
  $ tangaroa propose --file booking.json --receipt r.json
  $ echo '{"seat":"12B","name":"Ben"}' | tangaroa propose --file - --json
`;

const READ_HELP = `${ANSWER_HELP}
Examples:
  $ tangaroa read 12
  $ tangaroa read '' --local
`;

type MachineFlags = ClientFlags & DataFlags & ReceiptFlags;

const ENCODING_FLAGS: readonly Option[] = [
  new Option('--hex', 'the text and the answer are hexadecimal').conflicts('base64'),
  new Option('--base64', 'the text and the answer are base64'),
];

async function printAnswer(cli: CliContext<MachineFlags>, answer: Answer): Promise<void> {
  const { out, flags } = cli;
  const { result } = answer;
  const notation = valueEncodingOf(flags);
  if (flags.json === true || notation !== 'text') {
    const fields = { ...bytesAsJsonField('result', result), ...provenanceJson(answer) };
    return printResult(cli, fields, `${displayBytes(result, notation)}\n`);
  }
  await writeEscapedIfTerminal(out, result);
  if (out.isTerminal && result.length > 0) await out.write('\n');
}

/** A rejection is the state machine's verdict on the call, like a failed comparison of `txn`. */
function failAsCondition(error: unknown): never {
  const isRejection = error instanceof CliError && error.code === 'rejected';
  throw isRejection ? error.withExit('condition-failed') : error;
}

async function propose(cli: CliContext<MachineFlags>, text: string | undefined): Promise<void> {
  const argument = { command: 'propose', noun: 'command', bytesMax: COMMAND_BYTES_MAX };
  const command = await readDataArgument(cli, text, argument);
  await sendWrite(
    cli,
    (client, options) => client.propose(command, options),
    (answer) => printAnswer(cli, answer),
    'custom',
  ).catch(failAsCondition);
}

async function read(
  cli: CliContext<MachineFlags & LocalReadFlags>,
  text: string | undefined,
): Promise<void> {
  const argument = { command: 'read', noun: 'query', bytesMax: COMMAND_BYTES_MAX };
  const query = await readDataArgument(cli, text, argument);
  const writeReceipt = await prepareReceiptWriter(cli);
  await withReader(cli, 'custom', async ({ client }, options) => {
    const answer = await client.read(query, { ...options, receipt: writeReceipt !== null });
    await printAnswer(cli, answer);
    await writeReceipt?.(answer);
  }).catch(failAsCondition);
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('propose')
    .summary('send a command to your own state machine')
    .description(
      'Has your own state machine execute a command exactly once, and prints its answer.',
    )
    .argument('[text]', 'the command, unless --file is given')
    .option('-f, --file <file>', 'read the command from a file; - is standard input')
    .flags(receiptFlag(), ...clientFlags(), ...ENCODING_FLAGS)
    .addHelpText('after', PROPOSE_HELP)
    .run(propose);

  program
    .command('read')
    .summary('send a query to your own state machine')
    .description('Sends a query to your own state machine, and prints its answer.')
    .argument('[text]', 'the query, unless --file is given')
    .option('-f, --file <file>', 'read the query from a file; - is standard input')
    .flags(RECEIPT_FLAG, ...clientFlags(), ...ENCODING_FLAGS, ...LOCAL_FLAGS)
    .addHelpText('after', READ_HELP)
    .run(read);
}
