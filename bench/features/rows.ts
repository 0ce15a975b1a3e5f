/** The rows of the report `features`: each is a job, through one of the interfaces that users call. */
import * as commands from './command-jobs.ts';
import * as etcd from './etcd-jobs.ts';
import type { EtcdStore } from './etcd-store.ts';
import type { Job } from './job.ts';
import type { LibraryStore } from './library-store.ts';
import * as jobs from './store-jobs.ts';

/** `port` is a node's etcd port. */
export type FeatureInterface = 'command' | 'library' | 'port' | 'gateway';

export interface FeatureRow {
  /** Such as `library/scan`. */
  readonly id: string;
  readonly via: FeatureInterface;
  /** What the size counts. */
  readonly unit: string;
  /** The larger size. */
  readonly size: number;
  readonly job: Job<never>;
  readonly etcdJob: Job<EtcdStore>;
  /** A job that mostly waits, or starts many processes, runs once at each size. */
  readonly isSlow: boolean;
  /** Whether it runs before the cluster is warmed up. */
  readonly isCold: boolean;
}

/** The rows with keys below this prefix need a sealing key. */
export const SEALED_PREFIX = 'library/sealed-put/';

const SLOW = { isSlow: true };

function rowsOf<S extends EtcdStore | LibraryStore>(via: FeatureInterface) {
  return (
    name: string,
    size: number,
    unit: string,
    job: Job<S>,
    more: Partial<Pick<FeatureRow, 'etcdJob' | 'isSlow' | 'isCold'>> = {},
  ): FeatureRow => {
    const etcdJob = job as Job<never> as Job<EtcdStore>;
    return {
      id: `${via}/${name}`,
      via,
      size,
      unit,
      job,
      etcdJob,
      isSlow: false,
      isCold: false,
      ...more,
    };
  };
}

const command = rowsOf<LibraryStore>('command');
const library = rowsOf<LibraryStore>('library');
const port = rowsOf<EtcdStore>('port');
const gateway = rowsOf<EtcdStore>('gateway');

/** In the order of their runs. Jobs that leave large values or many leases behind come late. */
export const FEATURE_ROWS: readonly FeatureRow[] = [
  library('put-cold', 100, 'calls', jobs.puts, { ...SLOW, isCold: true }),
  command('backup', 50_000, 'keys', commands.backup, { etcdJob: commands.etcdctlBackup }),
  command('get', 10, 'calls', commands.getCalls, SLOW),
  command('put', 10, 'calls', commands.putCalls, SLOW),
  command('lock', 10, 'calls', commands.lockCalls, SLOW),
  command('export', 20_000, 'keys', commands.exportPrefix, { etcdJob: commands.etcdctlList }),
  command('scan', 20_000, 'keys', commands.scanPrefix, { etcdJob: commands.etcdctlList }),
  command('import', 10_000, 'keys', commands.importRecords, { etcdJob: commands.etcdImport }),
  command('delete-prefix', 2_000, 'keys', commands.deleteCommand, {
    etcdJob: commands.etcdctlDelete,
  }),
  library('put', 100, 'calls', jobs.puts),
  library('get', 200, 'calls', jobs.gets),
  library('transaction', 100, 'calls', jobs.swaps),
  library('receipt', 100, 'calls', jobs.receipts),
  library('sealed-put', 100, 'calls', jobs.puts),
  library('scan', 20_000, 'keys', jobs.list),
  library('delete-prefix', 5_000, 'keys', jobs.deletePrefix),
  library('changes', 5_000, 'puts', jobs.follow),
  library('watch-prefix', 1_000, 'keys', jobs.watchPrefix),
  library('watch-key', 30, 'clients', jobs.watchKey),
  library('lock', 30, 'waiters', jobs.lockWaiters),
  library('expiry', 1_000, 'keys', jobs.expiry, SLOW),
  library('scan-1MB', 30, 'keys', jobs.listLargeValues),
  port('compaction', 5_000, 'keys', etcd.compaction),
  port('put', 100, 'calls', jobs.puts),
  port('get', 200, 'calls', jobs.gets),
  port('transaction', 100, 'calls', jobs.swaps),
  port('list', 20_000, 'keys', jobs.list),
  port('count-first', 20_000, 'keys', etcd.firstCount),
  port('count-again', 20_000, 'keys', etcd.counts),
  port('count-after-put', 20_000, 'keys', etcd.countsBetweenPuts),
  port('limit-1-again', 20_000, 'keys', etcd.firstKeys),
  gateway('put', 100, 'calls', jobs.puts),
  gateway('get', 200, 'calls', jobs.gets),
  gateway('list', 20_000, 'keys', jobs.list),
  gateway('count-first', 20_000, 'keys', etcd.firstCount),
  gateway('count-again', 20_000, 'keys', etcd.counts),
  gateway('watch-key', 30, 'clients', jobs.watchKey),
  port('watch-key', 30, 'clients', jobs.watchKey),
  port('lock', 30, 'waiters', jobs.lockWaiters),
  port('renew-in-series', 100, 'calls', etcd.renewals(1)),
  port('renew-100-at-once', 5_000, 'calls', etcd.renewals(100)),
  port('keep-alive', 500, 'leases', etcd.keptLeases, SLOW),
  port('expiry', 500, 'keys', jobs.expiry, SLOW),
  port('delete-prefix', 5_000, 'keys', jobs.deletePrefix),
  port('revoke', 5_000, 'keys', etcd.revoke),
];

/** Each name is a row, or an interface with all its rows. @throws RangeError */
export function selectFeatureRows(names: readonly string[] | null): readonly FeatureRow[] {
  const matches = (name: string, { id, via }: FeatureRow) => name === id || name === via;
  const unknown = names?.find((name) => !FEATURE_ROWS.some((row) => matches(name, row)));
  if (unknown !== undefined)
    throw new RangeError(
      `--rows takes command, library, port, gateway, or some of ${FEATURE_ROWS.map(({ id }) => id).join(', ')}, not '${unknown}'`,
    );
  return FEATURE_ROWS.filter((row) => names?.some((name) => matches(name, row)) ?? true);
}
