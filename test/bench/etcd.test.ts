/** @module-tag long */
import { expect, test } from 'vitest';
import { parseEtcdSyncCount } from '../../bench/load/drivers/etcd.ts';

test('a write of the log of etcd is one sync, a commit of its database two', () => {
  const metrics = [
    '# TYPE etcd_disk_backend_commit_duration_seconds histogram',
    'etcd_disk_backend_commit_duration_seconds_bucket{le="0.001"} 4',
    'etcd_disk_backend_commit_duration_seconds_count 10',
    'etcd_disk_wal_fsync_duration_seconds_sum 0.5',
    'etcd_disk_wal_fsync_duration_seconds_count 300',
  ].join('\n');
  expect(parseEtcdSyncCount(metrics)).toBe(320);
  expect(parseEtcdSyncCount('etcd_disk_wal_fsync_duration_seconds_count 300')).toBeNaN();
});
