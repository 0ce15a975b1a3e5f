/** All targets. A target records traffic, listens or writes files only when it gets its first input. */
import { ANSWER_TARGETS } from './answers/targets.ts';
import { PAGE_TARGETS } from './pages/targets.ts';
import { QUERY_TARGETS } from './queries/targets.ts';
import type { FuzzTarget } from './target.ts';
import { clientTarget } from './targets/client.ts';
import { clusterTarget } from './targets/cluster.ts';
import { etcdMachineTarget } from './targets/etcd.ts';
import { FRAME_TARGETS } from './targets/frames.ts';
import { grpcFramesTarget } from './targets/grpc.ts';
import { hostTarget } from './targets/host.ts';
import { databasesTarget, journalsTarget } from './targets/level.ts';
import { acceptedLinksTarget } from './targets/links.ts';
import { stateRecordsTarget } from './targets/state.ts';

export const FUZZ_TARGETS: readonly FuzzTarget[] = [
  ...FRAME_TARGETS,
  etcdMachineTarget,
  ...QUERY_TARGETS,
  journalsTarget,
  databasesTarget,
  stateRecordsTarget,
  hostTarget('tangaroa'),
  hostTarget('raft'),
  clientTarget,
  ...ANSWER_TARGETS,
  ...Object.values(PAGE_TARGETS),
  acceptedLinksTarget,
  grpcFramesTarget,
  clusterTarget,
];

/** Released names of former targets, whose inputs the tests of `npm test` now feed. */
export const TESTS_OF_FORMER_TARGETS: Readonly<Record<string, string>> = {
  arguments: 'test/wire/address',
  'dialed-links': 'test/network/node-links',
  'evidence-files': 'test/fuzz/text',
  genesis: 'test/fuzz/text',
  handshakes: 'test/network/handshake',
  'import-lines': 'test/fuzz/text',
  'key-files': 'test/storage/key-files',
  layouts: 'test/wire/codec',
  'log-mark': 'test/storage/write-counter',
  'log-raft': 'test/storage/damage',
  'log-tangaroa': 'test/storage/damage',
  'machine-values': 'test/machine/codec',
  'status-reports': 'test/wire/report',
  'txn-documents': 'test/fuzz/text',
};

export function findTarget(name: string): FuzzTarget | null {
  return FUZZ_TARGETS.find((target) => target.name === name) ?? null;
}
