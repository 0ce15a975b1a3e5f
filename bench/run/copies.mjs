/** Measures a backup of a cluster under load, and a new cluster restored from it. */
import { dirname, join } from 'node:path';
import { freePorts } from '../../dist/network/free-ports.js';
import { run } from '../cluster/command.mjs';
import { homeOf } from '../cluster/tangaroa.mjs';
import { attempt, withCluster } from './rounds.mjs';

/** @typedef {import('../contract.mjs').Subject} Subject */
/** @typedef {import('../contract.mjs').Cluster} Cluster */
/** @typedef {import('../contract.mjs').Workload} Workload */
/** @typedef {import('../load/process.mjs').Load} Load */
/** @typedef {import('./rounds.mjs').RunContext} RunContext */
/** @typedef {{ seconds: number, bytes: number, newBytes: number }} Backup */
/** @typedef {Backup & { puts: readonly number[] }} BackupUnderLoad with the puts per second meanwhile, of each stretch */

/**
 * @typedef {object} Copies
 * @property {{ id: string, label: string, nodes: number }} subject
 * @property {Workload} workload
 * @property {Backup} atRest the first one of another such cluster, to which nobody writes
 * @property {readonly number[]} before puts per second, of each stretch
 * @property {BackupUnderLoad} first
 * @property {readonly number[]} between the two backups
 * @property {BackupUnderLoad} next of which little has changed since the first
 * @property {Backup} unchanged of a state that nobody has written to
 * @property {number} restoreSeconds
 * @property {number} serveSeconds from the start of the new nodes to their first acknowledged put
 */

const STRETCH_SECONDS = 2;
const STRETCHES = 8;
/** Time for new nodes to compile the code that such puts need. */
const WARM_UP_SECONDS = 20;
const PATIENCE = ['--timeout', '10m'];

/** @param {{ seconds: number, said: string }} done @returns {Backup} */
function backupOf({ seconds, said }) {
  const { bytes, newBytes } = /** @type {Backup} */ (JSON.parse(said.slice(said.lastIndexOf('{'))));
  return { seconds, bytes, newBytes };
}

/**
 * The command that backs up the cluster in `home`.
 *
 * @param {string} home
 */
const backupCommand = (home) => {
  const target = join(dirname(home), 'backup');
  return ['backup', target, '--cluster', home, '--key', 'admin', '--json', ...PATIENCE];
};

/**
 * Restores a cluster from the backup.
 *
 * @param {string} directory @param {number} nodes @param {readonly string[]} from @param {RunContext} context
 */
async function restore(directory, nodes, from, context) {
  const target = join(directory, 'restored');
  const ports = await freePorts('127.0.0.1', nodes);
  const names = ports.map((_, at) => `node${at + 1}`);
  const addresses = ports.map((port, at) => `--address=${names[at]}=127.0.0.1:${port}`);
  const command = ['restore', ...from, '--to', target, '--key', 'admin', ...addresses];
  const { seconds } = await run(directory, command, context).done;
  const started = names.map((name) => run(directory, ['start', join(target, name)], context));
  const put = ['put', 'first', 'put', '--cluster', target, '--key', 'admin', ...PATIENCE];
  try {
    const { seconds: serveSeconds } = await run(directory, put, context).done;
    return { restoreSeconds: seconds, serveSeconds };
  } finally {
    for (const { child, done } of started) {
      child.process.kill('SIGKILL');
      await done.catch(() => undefined);
    }
  }
}

/** @param {Cluster} cluster @param {Load} load @param {{ workload: Workload, nodes: number }} plan @param {RunContext} context */
async function measureCopies(cluster, load, { workload, nodes }, context) {
  const home = homeOf(cluster);
  const directory = dirname(home);
  const command = backupCommand(home);
  const stretch = { workload, warmUpSeconds: 0, seconds: STRETCH_SECONDS };
  /** @param {(done: number) => boolean} goesOn */
  const measure = async (goesOn) => {
    /** @type {number[]} */
    const rates = [];
    while (goesOn(rates.length)) rates.push((await load.measure(cluster, stretch)).perSecond);
    return rates;
  };
  const backUp = async () => {
    const { child, done } = run(directory, command, context);
    const puts = await measure(() => child.isLive());
    const backup = backupOf(await done);
    context.say(`copied ${backup.newBytes} bytes in ${Math.round(backup.seconds)} s`);
    return { ...backup, puts };
  };
  await load.measure(cluster, { ...stretch, seconds: WARM_UP_SECONDS });
  const before = await measure((count) => count < STRETCHES);
  const first = await backUp();
  const between = await measure((count) => count < STRETCHES);
  const next = await backUp();
  await run(directory, command, context).done;
  const unchanged = backupOf(await run(directory, command, context).done);
  await cluster.stop();
  const from = [join(directory, 'backup'), '--cluster', home];
  const restored = await restore(directory, nodes, from, context);
  context.say(`restored in ${Math.round(restored.restoreSeconds)} s`);
  return { workload, before, first, between, next, unchanged, ...restored };
}

/**
 * @typedef {object} Plan
 * @property {Workload} workload the puts meanwhile
 * @property {{ valueBytes: number, keys: number }} state what is there before
 */

/** @param {Subject} subject @param {Plan} plan @param {RunContext} context @returns {Promise<{ copies: readonly Copies[], failures: readonly import('./rounds.mjs').Failure[] }>} */
export async function runCopies({ id, label, nodes, start }, { workload, state }, context) {
  const subject = { id, label, nodes, start };
  const wish = { clients: workload.clients, ...state, seconds: 1 };
  /** @type {Copies[]} */
  const copies = [];
  /** @type {import('./rounds.mjs').Failure[]} */
  const failures = [];
  await attempt(failures, { round: 1, where: () => `${label}, a backup` }, context, async () => {
    const atRest = await withCluster(subject, { ...wish, name: 'at-rest' }, context, (cluster) => {
      const home = homeOf(cluster);
      return run(dirname(home), backupCommand(home), context).done.then(backupOf);
    });
    context.say(`copied ${atRest.newBytes} bytes at rest in ${Math.round(atRest.seconds)} s`);
    await withCluster(subject, { ...wish, name: 'copies' }, context, async (cluster, load) => {
      const measured = await measureCopies(cluster, load, { workload, nodes }, context);
      copies.push({ subject: { id, label, nodes }, atRest, ...measured });
    });
  });
  return { copies, failures };
}
