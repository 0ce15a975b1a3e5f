/**
 * Looks for changes of the sealing keys without blocking the thread. A node reads their files only after a change,
 * because a disk that hangs would otherwise freeze its program.
 */
import type { Stats } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { errorCode } from '../platform/error-code.ts';
import { filterKeyFiles } from './key-files.ts';
import { SEALING_RELOAD_MS, sealingFoldersOf } from './sealing-files.ts';

const POLL_MS = SEALING_RELOAD_MS / 2;

function describe({ ino, size, ctimeMs }: Stats): string {
  return `${ino} ${size} ${ctimeMs}`;
}

/** A text that changes with the names, contents and permissions of the key files. */
export async function listSealingFolders(folders: readonly string[]): Promise<string> {
  const lines: string[] = [];
  for (const folder of folders) {
    lines.push(await lstat(folder).then(describe, errorCode));
    if (lines.at(-1) === 'ENOENT') continue;
    const names = await readdir(folder).catch(errorCode);
    if (typeof names === 'string') lines.push(names);
    else
      for (const name of filterKeyFiles(names))
        lines.push(name, await stat(join(folder, name)).then(describe, errorCode));
  }
  return lines.join('\n');
}

export class SealingFolderPoller {
  readonly stop: () => void;
  readonly #folders: readonly string[];
  #listing: string | null = null;
  #version = 0;
  #poll: 'idle' | 'running' | 'stuck' = 'idle';
  #checkedMs = performance.now();

  constructor(location: string) {
    this.#folders = sealingFoldersOf(location);
    const timer = setInterval(() => void this.#tick(), POLL_MS).unref();
    this.stop = () => clearInterval(timer);
    void this.#tick();
  }

  /** Rises whenever the files may have changed. */
  get version(): number {
    this.#noticeBlockedThread();
    return this.#version;
  }

  /** A key may have arrived while the program blocked the timer, and its next value must not leave unsealed. */
  #noticeBlockedThread(): void {
    if (performance.now() - this.#checkedMs < SEALING_RELOAD_MS) return;
    this.#checkedMs = performance.now();
    if (this.#poll !== 'stuck') this.#version++;
  }

  async #tick(): Promise<void> {
    this.#noticeBlockedThread();
    this.#checkedMs = performance.now();
    this.#poll = this.#poll === 'idle' ? 'running' : 'stuck';
    if (this.#poll === 'stuck') return;
    const listing = await listSealingFolders(this.#folders);
    if (listing !== this.#listing) this.#version++;
    this.#listing = listing;
    this.#poll = 'idle';
  }
}
