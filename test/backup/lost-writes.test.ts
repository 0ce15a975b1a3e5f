/**
 * B4: a restore that may lack an acknowledged write of its sources refuses. If the loss is allowed, it names the true cause. Each
 * run draws a history of real nodes, its survivors, and one damage to each kind of record and file.
 *
 * `TEST_RESTORE_MINUTES=15` searches for that long, and prints what the restores did.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import process from 'node:process';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { restore } from '../../src/library/on-demand.ts';
import { BLOCKS } from '../docs/blocks.ts';
import { sized, TEST_SEED } from '../support/size.ts';
import { BackupFixture, COUNTER_MACHINE, NODE_NAMES } from './backup-fixture.ts';
import { DAMAGE_TO_EACH_KIND, inflict } from './damages.ts';

const SEARCH_MS = 60_000 * Number(process.env['TEST_RESTORE_MINUTES'] ?? 0);

/** Real nodes do not repeat a history exactly, so a failure is not shrunk. */
const ONCE = { endOnFailure: true, plugins: [fc.unbiased()] };

const [COPY_COMMAND] = BLOCKS.filter(({ place }) => place.startsWith('docs/backups.md')).flatMap(
  ({ text }) => /tar --create [^']*/u.exec(text) ?? [],
);

const SAYS_LOSS = /has lost|is lost|may lack|may be incomplete|are left out/u;
const NAMES_DAMAGE = /damaged|has lost|is missing|genesis\.json|the file 'machine'/u;
const ACCUSES = /is faulty|have lied|forge/u;

const HISTORY = fc.record({
  /** Writes follow each event. At most one node is down at a time, and it is never node1. */
  steps: fc.array(
    fc.record({
      event: fc.constantFrom('change', 'change', 'snapshot', 'restart', 'outage'),
      node: fc.constantFrom(...NODE_NAMES.slice(1)),
      writes: fc.integer({ min: 1, max: 12 }),
      valueBytes: fc.constantFrom(10, 600, 20_000),
    }),
    { minLength: 1, maxLength: 5 },
  ),
  isKilled: fc.boolean(),
  survivors: fc.shuffledSubarray([...NODE_NAMES], { minLength: 1, maxLength: 3 }),
  restorer: fc.constantFrom('command', 'command', 'library', 'own state machine'),
});
type History = typeof HISTORY extends fc.Arbitrary<infer T> ? T : never;

const machineOf = ({ restorer }: History) =>
  restorer === 'own state machine' ? { machine: COUNTER_MACHINE } : {};

/** Runs the history, and leaves the survivors' directories in `left`. Returns the keys of the acknowledged writes. */
async function play(stage: BackupFixture, history: History): Promise<readonly string[]> {
  const options = machineOf(history);
  await stage.start('old', NODE_NAMES, options);
  const client = await stage.client('old');
  const keys: string[] = [];
  const write = async (bytes: number): Promise<void> => {
    const [key, value] = [`<write ${keys.length}>`, 'x'.repeat(bytes)];
    const call = { timeoutMs: 60_000 };
    await ('machine' in options
      ? client.propose(key + value.slice(0, 600), call)
      : client.put(key, value, call));
    keys.push(key);
  };
  await write(10);
  let down: string[] = [];
  for (const [at, { event, node, writes, valueBytes }] of history.steps.entries()) {
    if (event === 'change') await stage.do('client', 'add', '--role=writer', `client${at}`);
    else if (event === 'snapshot') await stage.do('backup', stage.path('backup'), '--key', 'admin');
    else {
      await stage.start('old', down, options);
      await stage.stop('old', [node]);
      down = event === 'outage' ? [node] : [];
      if (event === 'restart') await stage.start('old', [node], options);
    }
    for (let i = 0; i < writes; i++) await write(valueBytes);
  }
  if (!history.isKilled) await stage.stop('old');
  // The nodes run in this process, so they begin no write during a synchronous copy. It shows what a kill would leave.
  // Only LevelDB's own thread goes on, and may delete a file.
  for (const node of history.survivors) {
    const [from, to] = [stage.path('old', node), stage.path('left', node)];
    const listing = (): string => readdirSync(`${from}/log`).join();
    for (let before = ''; before !== listing();) {
      before = listing();
      rmSync(to, { recursive: true, force: true });
      execFileSync('bash', ['-c', 'mkdir -p "$2"; cp -r "$1/." "$2" || true', '-', from, to]);
    }
  }
  await client.close();
  await stage.stop('old');
  return keys;
}

function copyAsTheManualSays(from: string, to: string): void {
  mkdirSync(to, { recursive: true });
  const script = `set -o pipefail; ${COPY_COMMAND} | tar --extract --directory "$1"`;
  execFileSync('bash', ['-c', script, '-', to], { cwd: from });
}

interface RestoreResult {
  /** The state of the new cluster; null if the restore refused. */
  readonly state: Buffer | null;
  readonly lines: readonly string[];
}

async function restoreFrom(
  stage: BackupFixture,
  folder: string,
  history: History,
  allowLoss = false,
): Promise<RestoreResult> {
  const [sources, to] = [history.survivors.map((id) => stage.path(folder, id)), stage.path('new')];
  rmSync(to, { recursive: true, force: true });
  const lines: string[] = [];
  if (history.restorer === 'command') {
    const { code, err } = await stage.run(
      'restore',
      ...sources,
      '--to',
      to,
      '--key',
      'admin',
      ...(allowLoss ? ['--allow-loss'] : []),
    );
    if (code !== 0) return { state: null, lines: [err] };
    lines.push(...err.split('\n').map((line) => line.replace(/^warning: /u, '')));
  } else {
    using _ = vi.spyOn(process, 'emitWarning').mockImplementation((text) => {
      lines.push(String(text));
    });
    try {
      await restore(sources, { ...machineOf(history), to, cluster: stage.path('old'), allowLoss });
    } catch (error) {
      return { state: null, lines: [String(error)] };
    }
  }
  const parts = readdirSync(`${to}/node1/snapshots`);
  const state = Buffer.concat(parts.map((part) => readFileSync(`${to}/node1/snapshots/${part}`)));
  return { state, lines };
}

/** `held` are the acknowledged writes that the sources had before the directory of `victim` was damaged. */
function judge({ state, lines }: RestoreResult, held: readonly string[], victim: string): string {
  if (lines.some((line) => ACCUSES.test(line))) return 'WRONG: accuses an honest node';
  if (state === null)
    return lines.some((line) => line.includes(victim) && NAMES_DAMAGE.test(line))
      ? 'refuses'
      : 'WRONG: refuses without the cause';
  if (held.every((key) => state.includes(key))) return 'has all writes';
  return lines.some((line) => line.startsWith(`${victim}: `) && SAYS_LOSS.test(line))
    ? 'reports a loss'
    : 'WRONG: loses writes silently';
}

test(
  'B4: a restore from damaged logs has their acknowledged writes, or says why it may not',
  { timeout: SEARCH_MS + 1_800_000 },
  async () => {
    const counts = new Map<string, number>();
    const count = (name: string): void => void counts.set(name, (counts.get(name) ?? 0) + 1);
    const property = fc.property(
      HISTORY,
      fc.tuple(...DAMAGE_TO_EACH_KIND),
      async (history, damages) => {
        await using stage = await BackupFixture.make();
        const acknowledged = await play(stage, history);
        const { survivors } = history;
        const victim = survivors[0]!;
        for (const id of survivors)
          copyAsTheManualSays(stage.path('left', id), stage.path('copied', id));

        const intact = await restoreFrom(stage, 'left', history, survivors.length === 1);
        expect(intact.state, intact.lines.join('\n')).not.toBeNull();
        const held = acknowledged.filter((key) => intact.state!.includes(key));
        if (survivors.length > 1) {
          expect(held).toEqual(acknowledged);
          expect(intact.lines.filter((line) => SAYS_LOSS.test(line))).toEqual([]);
        }
        count('histories');

        const wrong: string[] = [];
        for (const damage of damages) {
          rmSync(stage.path('damaged'), { recursive: true, force: true });
          cpSync(stage.path('copied'), stage.path('damaged'), { recursive: true });
          if (!(await inflict(stage.path('damaged', victim), damage))) continue;
          const first = await restoreFrom(stage, 'damaged', history);
          const isRefused = first.state === null && first.lines.join().includes('--allow-loss');
          const result = isRefused ? await restoreFrom(stage, 'damaged', history, true) : first;
          const judged = judge(result, held, victim);
          const isUnasked = judged === 'reports a loss' && !isRefused;
          const verdict = isUnasked ? 'WRONG: loses writes by default' : judged;
          count(`${damage.kind}: ${verdict}`);
          if (verdict.startsWith('WRONG'))
            wrong.push(`${verdict}: ${JSON.stringify(damage)}\n${result.lines.join('\n')}`);
        }
        if (SEARCH_MS === 0) expect(wrong).toEqual([]);
        else if (wrong.length > 0)
          process.stdout.write(`${JSON.stringify(history)}\n${wrong.join('\n')}\n\n`);
      },
    );
    const untilMs = performance.now() + SEARCH_MS;
    const numRuns = SEARCH_MS > 0 ? 1 : sized(4, 40);
    let seed = TEST_SEED;
    do await fc.assert(property, { seed: seed++, numRuns, ...ONCE });
    while (performance.now() < untilMs);
    const summary = [...counts].map(([name, times]) => `${name}: ${times}`).sort();
    if (SEARCH_MS > 0) process.stdout.write(`${summary.join('\n')}\n`);
    expect(summary.filter((line) => line.includes('WRONG'))).toEqual([]);
  },
);
