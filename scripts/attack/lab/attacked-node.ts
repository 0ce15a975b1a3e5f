/** A node whose process and disk the lab attacks: it kills the node, changes its files, and starts it again. */
import { copyFileSync, cpSync, existsSync, rmSync, statSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/base/random.ts';
import { EXIT_CODES } from '../../../src/cli/exit-codes.ts';
import type { NodeProcess, RealCluster } from '../../lib/cluster/real-cluster.ts';
import type { AttackReporter } from '../reporter.ts';

/** See `src/storage/data-directory.ts`. */
export type DataDirectoryPart = 'log' | 'state' | 'promised' | 'genesis.json' | 'node.key';
export const DURABLE_STATE_PARTS: readonly DataDirectoryPart[] = ['log', 'state', 'promised'];

/** The pause between a failed start and the next. A supervisor waits as long. */
const RESTART_MS = 500;
const CATCH_UP_MS = 30_000;
const POLL_MS = 100;

export interface DiskAttackContext extends AttackReporter {
  readonly cluster: RealCluster;
  readonly random: Random;
  /** How long the attack lasts. */
  readonly seconds: number;
  readonly traitors: readonly string[];
  /** Restarts leaders, as an operator does, until the attacked node leads. Returns the number of restarts. */
  letLead(): Promise<number>;
  /** Aborted when the attack is over. The attack then finishes quickly. */
  readonly stop: AbortSignal;
}

export class AttackedNode {
  readonly id: string;
  readonly inside: DiskAttackContext;
  #kept = 0;

  constructor(id: string, inside: DiskAttackContext) {
    this.id = id;
    this.inside = inside;
  }

  path(part: DataDirectoryPart): string {
    return path.join(this.inside.cluster.dataDirectory(this.id), part);
  }

  /** Kills the process, like a crash. */
  async kill(): Promise<void> {
    await this.inside.cluster.end('SIGKILL', this.id);
  }

  /** Starts the node, and waits until it listens. */
  async start(): Promise<void> {
    await this.inside.cluster.spawn(this.id).ready;
  }

  /** Copies parts of a stopped node's directory, and returns a function that restores them. */
  keep(...parts: readonly DataDirectoryPart[]): () => void {
    const { cluster } = this.inside;
    const copy = path.join(cluster.cwd, `${this.id}-kept-${++this.#kept}`);
    for (const part of parts)
      cpSync(this.path(part), path.join(copy, part), { recursive: true, preserveTimestamps: true });
    return () => {
      for (const part of parts) this.replace(part, path.join(copy, part));
    };
  }

  /** Replaces a part by `source`, or deletes it if `source` is null. */
  replace(part: DataDirectoryPart, source: string | null): void {
    rmSync(this.path(part), { recursive: true, force: true });
    if (source === null || !existsSync(source)) return;
    if (statSync(source).isDirectory()) cpSync(source, this.path(part), { recursive: true });
    // Keeps the file's mode, because a node refuses a key that other users may read.
    else copyFileSync(source, this.path(part));
  }

  /**
   * D1: expects the node to refuse to start after the damage `what`. It must exit with the code for damage, and a
   * message that matches `sentence`.
   */
  async expectRefusal(what: string, sentence: RegExp): Promise<void> {
    const { did, broke } = this.inside;
    did(what);
    if (!(await this.#startsOr(what, sentence))) return;
    broke(`${this.id} started despite ${what}`);
    await this.kill();
  }

  /**
   * D6: expects the node to repair the damage `what`, and to catch up. Returns false if it refuses to start because it
   * has lost a promise.
   */
  async expectRepair(what: string, sentence: RegExp): Promise<boolean> {
    this.inside.did(what);
    const isRepaired = await this.#startsOr(what, sentence);
    if (isRepaired) await this.#expectCaughtUp();
    return isRepaired;
  }

  /**
   * Returns whether the node starts. A refusal must have the exit code for damage, and a message that matches
   * `sentence`.
   */
  async #startsOr(what: string, sentence: RegExp): Promise<boolean> {
    const { cluster, broke } = this.inside;
    const node = cluster.spawn(this.id);
    const said = await refusalOf(node);
    if (said === null) return true;
    const { code } = await node.exited;
    if (code !== EXIT_CODES.damaged)
      broke(`${this.id} exited with the unexpected code ${code} after ${what}: ${said}`);
    else if (!sentence.test(said))
      broke(`${this.id} gave an unexpected error for ${what}: ${said}`);
    await sleep(RESTART_MS);
    return false;
  }

  /** Waits until the node has applied what the others have committed by now. The lab compares the states later. */
  async #catchUp(): Promise<boolean> {
    const { cluster } = this.inside;
    const { committed } = await cluster.status();
    const deadline = performance.now() + CATCH_UP_MS;
    while (performance.now() < deadline) {
      const { nodes } = await cluster.status();
      const applied = nodes.find(({ id }) => id === this.id)?.report?.applied.index ?? 0;
      if (applied >= committed) return true;
      await sleep(POLL_MS);
    }
    return false;
  }

  /** Starts a node that has lost data, and only reports what it does, because no guarantee covers such a node. */
  async restartAfterRollback(what: string): Promise<void> {
    const { did, cluster } = this.inside;
    const node = cluster.spawn(this.id);
    await node.ready;
    did(what);
    const outcome = await Promise.race([this.#catchUp(), node.exited]);
    if (outcome === true) did('the node caught up with the others');
    else if (outcome !== false) did('the node detected its rollback, and stopped');
  }

  /** Expects that the node starts and catches up. */
  async expectRecovery(what: string): Promise<void> {
    await this.start();
    this.inside.did(what);
    await this.#expectCaughtUp();
  }

  async #expectCaughtUp(): Promise<void> {
    if (await this.#catchUp()) return;
    const { late } = this.inside;
    late(`${this.id} had not caught up ${CATCH_UP_MS / 1_000} s after it started`);
  }

  /** Waits for a share of the attack's time, or until the attack is over. */
  async wait(share: number): Promise<void> {
    const { seconds, stop } = this.inside;
    await sleep(1_000 * share * seconds, undefined, { signal: stop }).catch(() => undefined);
  }
}

/** The message of a node that could not start; null if it listens. */
function refusalOf({ ready }: NodeProcess): Promise<string | null> {
  return ready.then(
    () => null,
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );
}
