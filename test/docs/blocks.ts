/** The examples of README.md and of every page below docs/. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

export interface Block {
  /** `docs/tls.md:7` */
  readonly place: string;
  /** The heading above it. */
  readonly section: string;
  /** `js`, `console` …; empty if the page names none. */
  readonly language: string;
  readonly text: string;
}

const FENCED = /^ *```(\w*)\n(.*?)^ *```$/gmsu;

function blocksOf(page: string): readonly Block[] {
  const text = readFileSync(path.join(REPO_ROOT, page), 'utf8');
  return [...text.matchAll(FENCED)].map(({ index, 1: language = '', 2: code = '' }) => {
    const before = text.slice(0, index);
    const section =
      before
        .replaceAll(FENCED, '')
        .match(/(?<=^#+ ).*/gmu)
        ?.at(-1) ?? '';
    return { place: `${page}:${before.split('\n').length}`, section, language, text: code };
  });
}

/** The only `sh` block of a page that contains `words`. */
export function recipeOf(page: string, words: string): string {
  const [block, ...others] = blocksOf(page).filter(
    ({ language, text }) => language === 'sh' && text.includes(words),
  );
  if (block === undefined || others.length > 0)
    throw new Error(`${page} must have exactly one recipe with "${words}"`);
  return block.text;
}

const pages: readonly string[] = ['README.md', ...readPages()];

function readPages(): readonly string[] {
  return readdirSync(path.join(REPO_ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .sort()
    .map((name) => `docs/${name}`);
}

export const BLOCKS: readonly Block[] = pages.flatMap(blocksOf);

/** Whether an example is for a browser. The others are for Node. */
export function isForPage({ text }: Block): boolean {
  return text.includes('tangaroa/client');
}
