/** Measures a backup of a cluster under load, and a new cluster restored from it. */
import { dirname, join } from 'node:path';
import { freePorts } from '../../src/network/free-ports.ts';
import { run } from '../cluster/command.ts';
import { homeOf } from '../cluster/tangaroa.ts';
import type { Cluster, Subject, Workload } from '../contract.ts';
import type { Load } from '../load/process.ts';
import { attempt, withCluster } from './rounds.ts';
import type { Failure, RunContext } from './rounds.ts';

interface Backup {
  seconds: number;
  bytes: number;
  newBytes: number;
}

/** with the puts per second meanwhile, of each stretch */
type BackupUnderLoad = Backup & { puts: readonly number[] };

export interface Copies {
  subject: { id: string; label: string; nodes: number };
  workload: Workload;
  /** the first one of another such cluster, to which nobody writes */
  atRest: Backup;
  /** puts per second, of each stretch */
  before: readonly number[];
  first: BackupUnderLoad;
  /** the two backups */
  between: readonly number[];
  /** of which little has changed since the first */
  next: BackupUnderLoad;
  /** of a state that nobody has written to */
  unchanged: Backup;
  restoreSeconds: number;
  /** from the start of the new nodes to their first acknowledged put */
  serveSeconds: number;
}

const STRETCH_SECONDS = 2;
const STRETCHES = 8;
/** Time for new nodes to compile the code that such puts need. */
const WARM_UP_SECONDS = 20;
const PATIENCE = ['--timeout', '10m'];

function backupOf({ seconds, said }: { seconds: number; said: string }): Backup {
  const { bytes, newBytes } = JSON.parse(said.slice(said.lastIndexOf('{'))) as Backup;
  return { seconds, bytes, newBytes };
}

/** The command that backs up the cluster in `home`. */
const backupCommand = (home: string) => {
  const target = join(dirname(home), 'backup');
  return ['backup', target, '--cluster', home, '--key', 'admin', '--json', ...PATIENCE];
};

/** Restores a cluster from the backup. */
async function restore(
  directory: string,
  nodes: number,
  from: readonly string[],
  context: RunContext,
): Promise<{ restoreSeconds: number; serveSeconds: number }> {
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

async function measureCopies(
  cluster: Cluster,
  load: Load,
  { workload, nodes }: { workload: Workload; nodes: number },
  context: RunContext,
) {
  const home = homeOf(cluster);
  const directory = dirname(home);
  const command = backupCommand(home);
  const stretch = { workload, warmUpSeconds: 0, seconds: STRETCH_SECONDS };
  const measure = async (goesOn: (done: number) => boolean) => {
    const rates: number[] = [];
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

interface Plan {
  /** the puts meanwhile */
  workload: Workload;
  /** what is there before */
  state: { valueBytes: number; keys: number };
}

export async function runCopies(
  { id, label, nodes, start }: Subject,
  { workload, state }: Plan,
  context: RunContext,
): Promise<{ copies: readonly Copies[]; failures: readonly Failure[] }> {
  const subject = { id, label, nodes, start };
  const wish = { clients: workload.clients, ...state, seconds: 1 };
  const copies: Copies[] = [];
  const failures: Failure[] = [];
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
