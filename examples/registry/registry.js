/**
 * Publishes packages, and finds those of all companies: `node examples/registry/registry.js COMPANY COMMAND …`. The cluster
 * decides who may do what, so this program checks no rights.
 */
import { readFile } from 'node:fs/promises';
import { parseArgs } from 'node:util';
import { openClient, readCluster, TangaroaError } from 'tangaroa';

/** @typedef {import('tangaroa').TangaroaClient} Client */

const USAGE = `usage: registry.js [--cluster FOLDER] COMPANY COMMAND
  publish COMPANY/NAME@VERSION FILE
  show COMPANY/NAME@VERSION
  list [COMPANY]
  withdraw COMPANY/NAME@VERSION`;
const NAME = /^[a-z0-9-]+\/[a-z0-9-]+@[0-9.]+$/u;

/** An error that the user can correct. */
class Refused extends Error {}

/** @param {string | undefined} name */
function checked(name = '') {
  if (!NAME.test(name)) throw new Refused(`"${name}" is no name such as acme/parser@1.0`);
  return name;
}

/** @type {Record<string, (client: Client, ...words: string[]) => Promise<string>>} */
const COMMANDS = {
  async publish(client, name, file) {
    if (file === undefined) throw new Refused(USAGE);
    const key = checked(name);
    // A published version never changes, because others may have installed it. The transaction publishes it only once,
    // even if two users try at the same time.
    const { succeeded } = await client.transaction({
      if: [{ key, exists: false }],
      then: [{ type: 'put', key, value: await readFile(file) }],
    });
    if (!succeeded) throw new Refused(`${key} is published already: choose another version`);
    return `published ${key}`;
  },

  async show(client, name) {
    const { value } = await client.get(checked(name));
    if (!(value instanceof Uint8Array)) throw new Refused(`there is no ${name}`);
    return new TextDecoder().decode(value);
  },

  async list(client, company) {
    const names = [];
    for await (const { key } of client.scan(company === undefined ? {} : { prefix: `${company}/` }))
      names.push(new TextDecoder().decode(key));
    return names.join('\n');
  },

  async withdraw(client, name) {
    const { existed } = await client.delete(checked(name));
    return existed ? `withdrew ${name}` : `there is no ${name}`;
  },
};

/**
 * Explains to the user why the cluster refused a request.
 *
 * @param {unknown} error
 * @param {string} company
 */
function reasonOf(error, company) {
  if (error instanceof Refused) return error.message;
  // The error of a missing file or key is clear enough.
  if (!(error instanceof TangaroaError)) return String(error);
  if (error.code === 'forbidden') return `${company} may only change packages of its own.`;
  if (error.code === 'no-space')
    return `${company} has used up its quota. Withdraw a version, or ask an administrator for more.`;
  return error.message;
}

const { values, positionals } = parseArgs({
  options: { cluster: { type: 'string', default: 'data/registry' } },
  allowPositionals: true,
});
const [company = '', name = '', ...words] = positionals;
const command = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
if (command === undefined) {
  console.error(USAGE);
  process.exit(2);
}
try {
  const client = openClient(await readCluster(values.cluster, company));
  console.log(await command(client, ...words).finally(() => client.close()));
} catch (error) {
  console.error(reasonOf(error, company));
  process.exitCode = 1;
}
