/** Spells the commands that hints suggest, with the user's name for the program, and the user's flags. */
import type { Invocation } from '../base/hint.ts';
import { shellQuote } from '../base/text.ts';

export const DEFAULT_CLUSTER_DIRECTORY = 'data/dev';

type ValueFlag = 'cluster' | 'key' | 'tlsCa' | 'tlsCert' | 'tlsKey';

function formatFlag(name: string, value: string | undefined): string {
  return value === undefined ? '' : ` --${name} ${shellQuote(value)}`;
}

/** `isAdmin` says whether the key in `flags` is an administrator's. */
export function invocationOf(
  program: string,
  flags: { readonly [F in ValueFlag]?: string | undefined } & { readonly plain?: boolean } = {},
  isAdmin = false,
): Invocation {
  const { cluster, key, tlsCa, tlsCert, tlsKey, plain } = flags;
  const folder = cluster === DEFAULT_CLUSTER_DIRECTORY ? '' : formatFlag('cluster', cluster);
  const connection = folder + formatFlag('tls-ca', tlsCa) + (plain === true ? ' --plain' : '');
  const own =
    formatFlag('key', key) + formatFlag('tls-cert', tlsCert) + formatFlag('tls-key', tlsKey);
  return {
    program,
    hasFlags: true,
    asClient: (command) => `${program} ${command}${connection}${own}`,
    asAdmin: (command) => `${program} ${command}${connection}${isAdmin ? own : ''}`,
  };
}
