/** A node that takes no snapshots: the built `tangaroa` command with one method disabled. */
import type * as SnapshotsModule from '../../src/replica/snapshots/snapshots.ts';
import { TANGAROA_PROGRAM } from '../paths.ts';

// A static import would load the benchmark's own copy of the class, which the command does not use.
const url = new URL('../replica/snapshots/snapshots.js', TANGAROA_PROGRAM);
const { SnapshotManager } = (await import(url.href)) as typeof SnapshotsModule;

SnapshotManager.prototype.applied = () => undefined;
await import(TANGAROA_PROGRAM.href);
