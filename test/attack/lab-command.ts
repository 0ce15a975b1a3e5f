/** Runs the lab's command under a light load, by default with the shortest full rounds. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { readLabReports } from '../../scripts/attack/result.ts';
import { root, run } from '../../scripts/lib/run.mjs';

/** A light load leaves the cores to other tests. */
const ROUND = ['--clients', '2', '--in-flight', '4'];

/** `results` are those of each variant in turn, and `left` the temporary files that the lab did not remove. */
export async function playInLab(args: readonly string[], seconds = 1) {
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-lab-'));
  try {
    const json = path.join(directory, 'result.json');
    const { status, output } = await run(
      process.execPath,
      [
        path.join(root, 'scripts/attack.mjs'),
        ...args,
        ...ROUND,
        `--seconds=${seconds}`,
        '--json',
        json,
      ],
      { env: { TMPDIR: directory }, timeoutMs: 290_000 },
    );
    const left = readdirSync(directory).filter((name) => name !== 'result.json');
    return {
      status,
      output,
      left,
      results: readLabReports(json).flatMap(({ results }) => results),
    };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
