/** This project's own nodes, started like a user's: `tangaroa init`, then `tangaroa start` for each. */
import { basename, dirname, join } from 'node:path';
import { run } from './command.mjs';
import { startNodeCluster } from './node-cluster.mjs';
import { freePorts } from '../../dist/network/free-ports.js';

const PROGRAM = new URL('../../dist/cli/main.js', import.meta.url);
const ETCD_DRIVER = new URL('../load/drivers/etcd.mjs', import.meta.url);
const DRIVER = new URL('../load/drivers/tangaroa.mjs', import.meta.url);

/** @param {number} count */
const nodeNames = (count) => Array.from({ length: count }, (_, at) => `node${at + 1}`);
/** @param {number} count */
const clientNames = (count) => Array.from({ length: count }, (_, at) => `writer${at + 1}`);

/**
 * @typedef {object} Flavour what differs from what a user starts
 * @property {'tangaroa' | 'raft'} [protocol] of the genesis
 * @property {'key-value' | 'etcd'} [service]
 * @property {boolean} [tls]
 * @property {URL} [program] of a node
 * @property {(nodeDirectory: string) => readonly string[]} [argsOf] its arguments
 * @property {URL} [driver] what speaks to it
 * @property {Readonly<Record<string, unknown>>} [hint] handed to the driver beside the files
 */

/** @param {string} nodeDirectory @returns {readonly string[]} */
const startArgs = (nodeDirectory) => ['start', nodeDirectory];

/** The folder that `tangaroa init` made for the cluster. @param {import('../contract.mjs').Cluster} cluster */
export const homeOf = ({ target }) =>
  dirname(/** @type {{ genesisFile: string }} */ (target).genesisFile);

/** Starts nodes with an etcd API each, with the driver for etcd. @type {import('../contract.mjs').Subject['start']} */
export async function startEtcdApi(directory, nodes, context) {
  const ports = await freePorts('127.0.0.1', nodes);
  const names = nodeNames(nodes);
  const endpoints = names.map((name, at) => ({ name, url: `http://127.0.0.1:${ports[at]}` }));
  const start = startTangaroa({
    service: 'etcd',
    driver: ETCD_DRIVER,
    hint: { endpoints },
    argsOf: (node) => [...startArgs(node), `--etcd=${ports[names.indexOf(basename(node))]}`],
  });
  return start(directory, nodes, context);
}

/**
 * Returns the function that starts nodes of a flavour.
 *
 * @param {Flavour} flavour @returns {import('../contract.mjs').Subject['start']}
 */
export function startTangaroa({
  protocol = 'tangaroa',
  service = 'key-value',
  tls = false,
  program = PROGRAM,
  argsOf = startArgs,
  driver = DRIVER,
  hint = {},
}) {
  return async (directory, nodes, { children, clientKeys, reach }) => {
    const cluster = join(directory, 'cluster');
    const names = nodeNames(nodes);
    const ports = await freePorts('127.0.0.1', nodes);
    const reached = (await reach?.(ports)) ?? ports;
    const clients = clientNames(clientKeys);
    const init = [
      ...['init', cluster, '--protocol', protocol, '--service', service],
      ...(tls ? ['--tls'] : []),
      ...names.map((name, at) => `--address=${name}=127.0.0.1:${reached[at]}`),
      ...clients.map((name) => `--client=${name}:writer`),
      '--client=admin:admin',
    ];
    await run(directory, init, { children }).done;
    const target = {
      ...hint,
      genesisFile: join(cluster, 'genesis.json'),
      ...(tls ? { caFile: join(cluster, 'ca.pem') } : {}),
      keyFiles: clients.map((name) => join(cluster, 'clients', `${name}.key`)),
    };
    /** @param {number} at */
    const listenArgs = (at) => (reach === undefined ? [] : [`--listen=127.0.0.1:${ports[at]}`]);
    const programs = names.map((name, at) => ({
      name,
      program,
      args: [...argsOf(join(cluster, name)), ...listenArgs(at)],
    }));
    return startNodeCluster(directory, programs, { driver, target }, children);
  };
}
