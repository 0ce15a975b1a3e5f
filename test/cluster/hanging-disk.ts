/** A disk that stops answering: its syncs block their threads, as on a network volume that is gone. Needs Linux and `cc`. */
import { execFileSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { vi } from 'vitest';
import type { NodeProcess, RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

const SOURCE = `
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>
#include <unistd.h>

static int sync_when_allowed(const char *name, int file) {
  const char *marker = getenv("DISK_HANGS_WHILE");
  while (access(marker, F_OK) == 0) usleep(20000);
  int (*real)(int) = dlsym(RTLD_NEXT, name);
  return real(file);
}

int fsync(int file) { return sync_when_allowed("fsync", file); }
int fdatasync(int file) { return sync_when_allowed("fdatasync", file); }
`;

export class HangingDisks {
  readonly #cluster: RealCluster;
  readonly #library: string;

  constructor(cluster: RealCluster) {
    this.#cluster = cluster;
    this.#library = path.join(cluster.cwd, 'hanging-disk.so');
    const flags = ['-shared', '-fPIC', '-o', this.#library, '-x', 'c', '-', '-ldl'];
    execFileSync('cc', flags, { input: SOURCE });
  }

  /** Starts a node whose disk can hang. `flags` are passed to `start`. */
  spawn(id: string, flags: readonly string[] = []): NodeProcess {
    vi.stubEnv('LD_PRELOAD', this.#library);
    vi.stubEnv('DISK_HANGS_WHILE', this.#marker(id));
    try {
      return this.#cluster.spawn(id, this.#cluster.dataDirectory(id), flags);
    } finally {
      vi.unstubAllEnvs();
    }
  }

  hang(id: string): void {
    writeFileSync(this.#marker(id), '');
  }

  resume(id: string): void {
    rmSync(this.#marker(id));
  }

  #marker(id: string): string {
    return path.join(this.#cluster.cwd, `${id}.hangs`);
  }
}
