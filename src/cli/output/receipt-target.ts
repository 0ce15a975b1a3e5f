/** Writes receipts to the file that `--receipt` names. */
import { constants } from 'node:fs';
import { access, stat } from 'node:fs/promises';
import path from 'node:path';
import { Option } from 'commander';
import type { Provenance } from '../../client/api.ts';
import { CliError, wrapSystemError } from '../cli-error.ts';
import type { CliContext } from '../command.ts';
import { isReplaceable, writeNamedFile } from './named-file.ts';

export interface ReceiptFlags {
  readonly receipt?: string;
}

export function receiptFlag(): Option {
  return new Option('--receipt <file>', 'also write a proof that anybody can verify');
}

type WriteReceipt = (answer: Provenance) => Promise<void>;

/**
 * Returns a function that writes the receipt; null without `--receipt`. Commands call this before the operation, so
 * that an unwritable file fails early: a receipt cannot be obtained again later.
 *
 * @throws CliError if the file cannot be written
 */
export async function prepareReceiptWriter(
  cli: CliContext<ReceiptFlags>,
): Promise<WriteReceipt | null> {
  const { receipt: name } = cli.flags;
  if (name === undefined) return null;
  if (name === '-')
    throw new CliError('usage', '--receipt needs a file: the answer goes to standard output');
  const file = path.resolve(cli.cwd, name);
  const message = `cannot write ${name}: it is a directory`;
  const found = await stat(file).catch(() => null);
  if (found?.isDirectory() === true) throw new CliError('environment', message, { code: 'eisdir' });
  try {
    const { W_OK, X_OK } = constants;
    // Replacing a file needs a writable directory, because the new file is first written beside the old one.
    await access(path.dirname(file), (await isReplaceable(file)) ? W_OK | X_OK : X_OK);
  } catch (error) {
    throw wrapSystemError(`write ${name}`, error);
  }
  return async ({ receipt = '' }) => {
    const line = `${receipt}\n`;
    try {
      await writeNamedFile(file, line, cli.out);
    } catch (error) {
      await cli.err.write(line);
      const known = wrapSystemError(`write ${name}`, error);
      const hint = 'the line above is the receipt: keep it, since it cannot be obtained again';
      throw known instanceof CliError ? known.withDetails({ hint }) : known;
    }
  };
}
