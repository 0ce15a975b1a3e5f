/** `tangaroa explain`: prints the meaning of error codes. Each meaning is defined beside its code in the source. */
import { pushAll } from '../../base/collections.ts';
import { BACKUP_ERRORS } from '../../backup/backup-error.ts';
import { CLIENT_ERRORS } from '../../client/errors.ts';
import { HANDSHAKE_REJECT_REASONS } from '../../consensus/model/handshake.ts';
import { REFUSAL_REASONS } from '../../consensus/model/message.ts';
import { RESULT_ERRORS } from '../../machine/error-result.ts';
import { DIAGNOSIS_CODES } from '../../health/diagnosis.ts';
import { LISTEN_ERRORS } from '../../network/address.ts';
import { TLS_ERRORS } from '../../network/tls/credentials.ts';
import { systemErrors } from '../../platform/error-code.ts';
import { REPLICA_HOST_FAILURES } from '../../replica/failure.ts';
import { DISK_ERRORS } from '../../storage/disk-error.ts';
import { KEY_FILE_ERRORS } from '../../storage/key-files.ts';
import { LOG_ERRORS } from '../../storage/log-errors.ts';
import { CliError, COMMAND_ERRORS } from '../cli-error.ts';
import { EXIT_CODES, EXIT_CODE_MEANINGS, type ExitCodeName } from '../exit-codes.ts';
import { LOG_CODES } from '../log-codes.ts';
import type { CliContext, CliCommand } from '../command.ts';
import { wrapText } from '../output/text.ts';

const CODES_BY_SOURCE: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'exit codes of tangaroa': Object.fromEntries(
    Object.entries(EXIT_CODE_MEANINGS).map(([name, text]) => [
      `${EXIT_CODES[name as ExitCodeName]} ${name}`,
      text,
    ]),
  ),
  'errors of commands': COMMAND_ERRORS,
  'errors of backups': BACKUP_ERRORS,
  'errors of the client library': CLIENT_ERRORS,
  'errors of a starting or running node': {
    ...LOG_ERRORS,
    ...DISK_ERRORS,
    ...KEY_FILE_ERRORS,
    ...TLS_ERRORS,
    ...LISTEN_ERRORS,
    ...REPLICA_HOST_FAILURES,
  },
  'log codes of a node': LOG_CODES,
  'errors of the replicated state machine, the same on all nodes': RESULT_ERRORS,
  'why a single node refuses a request; the cluster may still accept it': REFUSAL_REASONS,
  'why a node closes a connection': HANDSHAKE_REJECT_REASONS,
  'causes that `tangaroa why` names': DIAGNOSIS_CODES,
};

function explain(cli: CliContext, code: string | undefined): Promise<void> {
  const matches = (name: string): boolean =>
    code === undefined || name === code || name.split(' ').includes(code);
  const sections = Object.entries(CODES_BY_SOURCE).flatMap(([source, meanings]) => {
    const found = Object.entries(meanings).filter(([name]) => matches(name));
    return found.length === 0 ? [] : [[`${source}:\n`, ...found.map(rowOf)].join('')];
  });
  pushAll(sections, explainSystemCode(code));
  if (sections.length === 0)
    throw new CliError('not-found', `no error has the code '${code}'`, {
      hint: `${cli.program} explain lists all codes; a node's log explains each code in the same line`,
    });
  return cli.out.write(sections.join('\n'));
}

/** Ignores case, because messages end with `(EACCES)`, and JSON errors have `eacces`. */
function explainSystemCode(code: string | undefined): readonly string[] {
  const known = [...systemErrors().values()].filter(([name]) => name === code?.toUpperCase());
  return known.map((row) => `errors of the operating system:\n${rowOf(row)}`);
}

/** The columns at which the explanations begin and wrap. */
const INDENT = 25;
const WIDTH = 99;

function rowOf([name, meaning]: readonly [string, string]): string {
  return wrapText(meaning, WIDTH, `  ${name} `.padEnd(INDENT));
}

const EXAMPLES = `
Examples:
  $ tangaroa explain 9             an exit code, such as systemd shows
  $ tangaroa explain no-quorum     the code of an error
`;

export function registerCliCommands(program: CliCommand): void {
  program
    .command('explain')
    .summary('say what an error code means')
    .description('Explains an exit code or an error code, and what to do about it.')
    .argument('[code]', 'such as 9 or no-quorum; all of them if omitted')
    .addHelpText('after', EXAMPLES)
    .run(explain);
}
