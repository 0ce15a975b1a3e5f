/** `tangaroa watch`. */
import { toHex } from '../../base/bytes.ts';
import type { Item } from '../../client/api.ts';
import { bytesAsJsonField } from '../../client/readable.ts';
import { CliError } from '../cli-error.ts';
import { withClient, type CliSession } from '../cluster/session.ts';
import type { CliContext, CliCommand } from '../command.ts';
import {
  KEY_ENCODING_FLAG,
  VALUE_ENCODING_FLAGS,
  clientFlags,
  valueEncodingOf,
  type ClientFlags,
  type KeyEncodingFlags,
  type ValueEncodingFlags,
} from '../flags.ts';
import { parseBytesArgument, parseKeyArgument, singleValue } from '../input/values.ts';
import {
  keyValueJson,
  provenanceJson,
  displayBytes,
  displayValue,
  type JsonObject,
} from '../output/encode.ts';
import { unopenedValueNotes } from '../output/sealing.ts';
import { printResult } from '../output/text.ts';

const EXAMPLES = `
Prints the value now and after each change, one a line, with control characters escaped. A missing
key prints an empty line. With --prefix, prints key, tab and value of each item, and then of those
that change; a deleted key has no tab. With --json, it has "exists":false. A value that is soon
replaced may be left out. The command waits through outages, and ends with Ctrl-C.

Examples:
  $ tangaroa watch greeting
  $ tangaroa watch --prefix seat/ --json
`;

function absentJson(key: Uint8Array): JsonObject {
  return { ...bytesAsJsonField('key', key), exists: false };
}

interface WatchFlags extends ClientFlags, KeyEncodingFlags, ValueEncodingFlags {
  readonly prefix?: string;
}

async function watchKey(session: CliSession<WatchFlags>, key: Uint8Array): Promise<void> {
  const { client, call, flags } = session;
  for await (const answer of client.watch(key, call)) {
    const { value } = answer;
    if (value === null) {
      const note = `there is no key ${displayBytes(key, flags.keyAs)}`;
      await printResult(session, { ...absentJson(key), ...provenanceJson(answer) }, '\n', [note]);
    } else {
      const fields = { ...keyValueJson({ ...answer, key, value }), ...provenanceJson(answer) };
      const text = `${displayValue(value, valueEncodingOf(flags))}\n`;
      await printResult(
        session,
        fields,
        text,
        unopenedValueNotes(session.sealer, [{ key, value }]),
      );
    }
  }
}

async function watchPrefix(session: CliSession<WatchFlags>, prefix: Uint8Array): Promise<void> {
  const { client, call, flags, out, err } = session;
  let printed = new Map<string, { readonly item: Item; readonly text: string }>();
  for await (const page of client.watch({ prefix }, call)) {
    const before = printed;
    const withText = (item: Item) => ({
      item,
      text: displayValue(item.value, valueEncodingOf(flags)),
    });
    printed = new Map(page.items.map((item) => [toHex(item.key), withText(item)]));
    for (const [name, { item }] of before) {
      if (printed.has(name)) continue;
      const line = `${displayBytes(item.key, flags.keyAs)}${out.isTerminal ? ' (deleted)' : ''}\n`;
      await printResult(session, { ...absentJson(item.key), ...provenanceJson(page) }, line);
    }
    // Compares the text as well as the revision, because a sealed value becomes readable without a new revision when
    // its sealing key arrives.
    const changed = [...printed].flatMap(([name, now]) => {
      const old = before.get(name);
      return old?.item.revision === now.item.revision && old.text === now.text ? [] : [now];
    });
    for (const { item, text } of changed) {
      const line = `${displayBytes(item.key, flags.keyAs)}\t${text}\n`;
      await printResult(session, { ...keyValueJson(item), ...provenanceJson(page) }, line);
    }
    for (const note of unopenedValueNotes(
      session.sealer,
      changed.map(({ item }) => item),
    ))
      await err.write(`${note}\n`);
  }
}

async function watch(cli: CliContext<WatchFlags>, keyText: string | undefined): Promise<void> {
  const { prefix, keyAs } = cli.flags;
  if ((keyText === undefined) === (prefix === undefined))
    throw new CliError('usage', 'give either a key or --prefix');
  const [follow, target] =
    keyText === undefined
      ? [watchPrefix, parseBytesArgument('--prefix', prefix ?? '', keyAs)]
      : [watchKey, parseKeyArgument(keyText, keyAs)];
  await withClient(cli, 'ordered', async (session) => {
    // The first result may never come: the prefix may stay empty, or the cluster may be down.
    await cli.warnings.flush();
    await follow(session, target).catch((error: unknown) => {
      // A signal is the normal end of this command.
      if (!cli.stop.aborted) throw error;
    });
  });
}

export function registerCliCommands(program: CliCommand): void {
  program
    .command('watch')
    .summary('print a value whenever it changes')
    .description(
      'Prints the value of a key, or the items below a prefix, now and after each change.',
    )
    .argument('[key]')
    .option('--prefix <prefix>', 'watch all keys that begin with this', singleValue)
    .flags(...clientFlags(), KEY_ENCODING_FLAG, ...VALUE_ENCODING_FLAGS)
    .addHelpText('after', EXAMPLES)
    .run(watch);
}
