/** `tangaroa watch`. */
import { toHex } from '../../base/bytes.ts';
import type { Item } from '../../client/api.ts';
import { jsonField } from '../../client/readable.ts';
import { CliError } from '../cli-error.ts';
import { withClient } from '../cluster/session.ts';
import type { Session } from '../cluster/session.ts';
import type { Cli, CliCommand } from '../command.ts';
import { KEY_AS_FLAG, VALUE_FLAGS, clientFlags, notationOf } from '../flags.ts';
import { argumentBytes, keyArgument } from '../input/values.ts';
import { itemJson, provenance, showBytes, showValue } from '../output/encode.ts';
import type { Json } from '../output/encode.ts';
import { unopenedNotes } from '../output/sealing.ts';
import { print } from '../output/text.ts';

const EXAMPLES = `
Prints the value now and after each change, one a line, with control characters escaped. A missing
key prints an empty line. With --prefix, prints key, tab and value of each item, and then of those
that change; a deleted key has no tab. With --json, it has "exists":false. A value that is soon
replaced may be left out. The command waits through outages, and ends with Ctrl-C.

Examples:
  $ tangaroa watch greeting
  $ tangaroa watch --prefix seat/ --json
`;

function absentJson(key: Uint8Array): Json {
  return { ...jsonField('key', key), exists: false };
}

async function watchKey(session: Session, key: Uint8Array): Promise<void> {
  const { client, call, flags } = session;
  for await (const answer of client.watch(key, call)) {
    const { value } = answer;
    if (value === null) {
      const note = `there is no key ${showBytes(key, flags.keyAs)}`;
      await print(session, { ...absentJson(key), ...provenance(answer) }, '\n', [note]);
    } else {
      const fields = { ...itemJson({ ...answer, key, value }), ...provenance(answer) };
      const text = `${showValue(value, notationOf(flags))}\n`;
      await print(session, fields, text, unopenedNotes([{ value }]));
    }
  }
}

async function watchPrefix(session: Session, prefix: Uint8Array): Promise<void> {
  const { client, call, flags, out, err } = session;
  let printed = new Map<string, { readonly item: Item; readonly text: string }>();
  for await (const page of client.watch({ prefix }, call)) {
    const before = printed;
    const withText = (item: Item) => ({ item, text: showValue(item.value, notationOf(flags)) });
    printed = new Map(page.items.map((item) => [toHex(item.key), withText(item)]));
    for (const [name, { item }] of before) {
      if (printed.has(name)) continue;
      const line = `${showBytes(item.key, flags.keyAs)}${out.isTerminal ? ' (deleted)' : ''}\n`;
      await print(session, { ...absentJson(item.key), ...provenance(page) }, line);
    }
    // A sealed value changes without a new revision when its sealing key arrives.
    const changed = [...printed].flatMap(([name, now]) => {
      const old = before.get(name);
      return old?.item.revision === now.item.revision && old.text === now.text ? [] : [now];
    });
    for (const { item, text } of changed) {
      const line = `${showBytes(item.key, flags.keyAs)}\t${text}\n`;
      await print(session, { ...itemJson(item), ...provenance(page) }, line);
    }
    for (const note of unopenedNotes(changed.map(({ item }) => item))) await err.write(`${note}\n`);
  }
}

async function watch(cli: Cli, keyText: string | undefined): Promise<void> {
  const { prefix, keyAs } = cli.flags;
  if ((keyText === undefined) === (prefix === undefined))
    throw new CliError('usage', 'name either a key, or a prefix with --prefix');
  const [follow, target] =
    keyText === undefined
      ? [watchPrefix, argumentBytes('--prefix', prefix ?? '', keyAs)]
      : [watchKey, keyArgument(keyText, keyAs)];
  await withClient(cli, 'ordered', (session) =>
    follow(session, target).catch((error: unknown) => {
      // A signal is the normal end of this command.
      if (!cli.stop.aborted) throw error;
    }),
  );
}

export function addCommands(program: CliCommand): void {
  program
    .command('watch')
    .summary('print a value whenever it changes')
    .description(
      'Prints the value of a key, or the items below a prefix, now and after each change.',
    )
    .argument('[key]')
    .option('--prefix <prefix>', 'watch all keys that begin with this')
    .flags(...clientFlags(), KEY_AS_FLAG, ...VALUE_FLAGS)
    .addHelpText('after', EXAMPLES)
    .run(watch);
}
