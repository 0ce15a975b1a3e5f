/**
 * A mutant is the source with one rule of the protocol removed or changed, as a reader might misunderstand it. The more
 * mutants the simulator detects, the better it tests the protocol.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimPlanOverrides } from '../sim/simulator/plan.ts';
import { parseScenario } from '../sim/scenario/language.ts';

/**
 * A text that occurs once in one file, and its replacement. The text may move to another file, or be wrapped
 * differently.
 */
export type SourceEdit = readonly [find: string, replace: string];

export interface Mutant {
  readonly name: string;
  /**
   * The broken rules by number (docs/specification/rules.md), or a section of docs/specification/protocol.md or of the
   * paper on Raft.
   */
  readonly rule: string;
  /** The purpose of the rule. */
  readonly why: string;
  readonly edits: readonly SourceEdit[];
  /** How many seeds from the first on detect the mutant. Without this, the scenarios that name it do. */
  readonly seeds?: number;
  /** The first of these seeds; by default 1. */
  readonly firstSeed?: number;
  /** The test file that detects the mutant, if neither seeds nor scenarios can. */
  readonly test?: string;
  /** Selects tests of that file by a part of their title. */
  readonly title?: string;
  /** Why nothing detects this mutant yet. Other runs leave it out. */
  readonly open?: string;
  /** Fixed features of the seeds, if random ones rarely detect the mutant. */
  readonly fixed?: Partial<SimPlanOverrides>;
}

/** An error in a mutant, or a source that it no longer fits. */
export class MutantError extends Error {
  override readonly name = 'MutantError';
}

/** The text of each file, by its path below src. */
export type SourceFiles = ReadonlyMap<string, string>;

export function readSources(src: string): SourceFiles {
  const paths = readdirSync(src, { recursive: true, encoding: 'utf8' });
  const files = paths
    .filter((path) => path.endsWith('.ts'))
    .map((path) => path.replaceAll('\\', '/'));
  return new Map(files.map((file) => [file, readFileSync(join(src, file), 'utf8')]));
}

/** The files that a mutant changes, by their path below src. */
export function mutate({ name, edits }: Mutant, sources: SourceFiles): SourceFiles {
  const changed = new Map<string, string>();
  for (const [find, replace] of edits) {
    const pattern = patternOf(find);
    const found = [...sources].flatMap(([file, source]) => {
      const text = changed.get(file) ?? source;
      return [...text.matchAll(pattern)].map(() => ({ file, text }));
    });
    const [only] = found;
    if (only === undefined || found.length > 1) {
      const places = found.map(({ file }) => `src/${file}`).join(', ');
      throw new MutantError(
        `mutant ${name} no longer applies: this text must occur exactly once, but is in ${places || 'no file'}:\n${find}`,
      );
    }
    changed.set(
      only.file,
      only.text.replace(pattern, () => replace),
    );
  }
  return changed;
}

/** Finds a text with any line breaks within brackets, and at spaces. */
function patternOf(find: string): RegExp {
  const source = find
    .replace(/[$()*+.?[\\\]^{|}]/gu, '\\$&')
    .replace(/(\\[([{])\s*/gu, '$1\\s*')
    .replace(/,?\s*(\\[)\]}])/gu, ',?\\s*$1')
    .replace(/\s+/gu, '\\s+');
  return new RegExp(source, 'gu');
}

export interface ScenarioScript {
  readonly name: string;
  readonly text: string;
  /** The names of the mutants that the scenario detects. */
  readonly breaks: readonly string[];
}

/** All scenarios. `root` is the repository. */
export function readScenarios(root: string): readonly ScenarioScript[] {
  const directory = join(root, 'test/scenario/files');
  const files = readdirSync(directory).filter((file) => file.endsWith('.scenario'));
  return files.sort().map((file) => {
    const text = readFileSync(join(directory, file), 'utf8');
    const name = file.replace('.scenario', '');
    return { name, text, breaks: parseScenario(text, name).breaks };
  });
}
