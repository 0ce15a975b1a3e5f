/**
 * Completes the commands in messages. The source writes them as `tangaroa status`. Before a message is printed, the
 * command gets the name with which this program was called, and the flags for the cluster and the key. So users can
 * paste it.
 */
import { forShell } from '../base/text.ts';
import type { Use } from './cluster/files.ts';
import type { Cli, Flags } from './command.ts';
import { DEFAULT_DIRECTORY } from './flags.ts';

const COMMANDS =
  'dev|init|join|start|gateway|doctor|status|why|explain|member|client|leader|change|evidence|receipt|put|delete|increment|get|scan|watch|txn|import|export|backup|restore|audit|keys|seal|cert|completion';
/**
 * Does not match if the program was already named completely: `npx tangaroa start`, or a path that ends with its name.
 */
const PROGRAM = new RegExp(`(?<![\\w/.-]|npx )tangaroa(?= (?:${COMMANDS})\\b)`, 'gu');
/** Commands that any client may run, so they get the present key. */
const FOR_ALL =
  /\btangaroa (?:status|why|get|scan|export|seal values|evidence (?:list|show)|change show|(?:member|client) list)\b/gu;
/** Commands that need only the folder of the cluster. */
const FOR_FILES = /\btangaroa seal (?:new|rotate)\b/gu;
/** Only administrators may run these commands, and the present key may belong to another client. */
const FOR_ADMINISTRATORS =
  /\btangaroa (?:change (?:set|cancel|submit)|member (?:replace|rotate-key|remove)|client (?:add|replace|role|remove))\b/gu;

/** Repeats these flags as the present command received them. */
function again(flags: Readonly<Record<string, string | undefined>>): string {
  return Object.entries(flags)
    .flatMap(([flag, value]) => (value === undefined ? [] : [` --${flag} ${forShell(value)}`]))
    .join('');
}

/** `use`: the rights that the present command needs, and so its key has. */
export function toPaste(
  text: string,
  { program, flags, use }: Pick<Cli<Partial<Flags>>, 'program' | 'flags'> & { readonly use?: Use },
): string {
  const { cluster = DEFAULT_DIRECTORY, key, tlsCa, tlsCert, tlsKey, plain } = flags;
  const folder = again({ cluster: cluster === DEFAULT_DIRECTORY ? undefined : cluster });
  const place = `${folder}${again({ 'tls-ca': tlsCa })}${plain === true ? ' --plain' : ''}`;
  const own = again({ key, 'tls-cert': tlsCert, 'tls-key': tlsKey });
  const selected = text
    .replace(FOR_ALL, (command) => command + place + own)
    .replace(FOR_FILES, (command) => command + folder)
    .replace(FOR_ADMINISTRATORS, (command) => command + place + (use === 'admin' ? own : ''));
  return withProgram(selected, program);
}

export function withProgram(text: string, program: string): string {
  return text.replace(PROGRAM, () => program);
}

/** Replaces the names of library options by those of flags. */
export function withFlags(text: string): string {
  return text
    .replace(/allow it \(allowFaults: (\d+)\)/u, 'say --allow-faults $1')
    .replace('(ignoreOldNodes: true)', 'by adding --ignore-old-nodes');
}
