/** Tests that links between the pages, and names of pages in the source, are valid. */
import { existsSync, readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { inlineLinks, read } from './pages.ts';

const FOLDERS = ['docs', 'src', 'test', 'scripts', 'bench', 'examples', 'keys'];
const files = FOLDERS.flatMap((folder) =>
  readdirSync(path.join(REPO_ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.(?:md|mjs|ts|service)$/u.test(file))
    .map((file) => path.join(folder, file)),
).concat('README.md');

/** The anchors of a page's rules, and those of its headings as GitHub makes them. */
function anchorsOf(page: string): readonly string[] {
  const headings = [...page.matchAll(/^#+ (.*)$/gmu)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\- ]/gu, '')
      .replaceAll(' ', '-'),
  );
  return [...headings, ...(page.match(/(?<=<a id=")[^"]+/gu) ?? [])];
}

function leadsSomewhere(from: string, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? from : path.join(path.dirname(from), file);
  if (!existsSync(path.join(REPO_ROOT, target))) return false;
  return anchor === undefined || anchorsOf(read(target)).includes(anchor);
}

function relativeLinksOf(page: string): readonly string[] {
  return [...read(page).matchAll(/\]\((?!\w+:)([^)\s]+)\)/gu)].map(([, link = '']) => link);
}

const pages = files.filter((file) => file.endsWith('.md'));

test.each(pages)('links of %s', (page) => {
  expect(relativeLinksOf(page).filter((link) => !leadsSomewhere(page, link))).toEqual([]);
});

test('reference links are checked like others', () => {
  const page = '[one][a], [b][] and [three][c]\n\n[a]: a.md\n[b]: b.md#x';
  expect(inlineLinks(page).trim()).toBe('[one](a.md), [b](b.md#x) and [three](undefined)');
});

const manifest = JSON.parse(read('package.json')) as { readonly files: readonly string[] };
/** npm always packs the first three. Pages must not link into `dist`, which a fresh clone lacks. */
const SHIPPED = ['README.md', 'LICENSE', 'package.json', ...manifest.files].filter(
  (name) => name !== 'dist',
);
const isShipped = (file: string): boolean => SHIPPED.includes(file.split(path.sep)[0] ?? '');

test.each(pages.filter(isShipped))('links of %s work in the installed package', (page) => {
  const targets = relativeLinksOf(page)
    .filter((link) => !link.startsWith('#'))
    .map((link) => path.join(path.dirname(page), link.replace(/#.*/u, '')));
  // The README's list of mechanisms is for readers of the source, which only a clone has.
  const isSource = (file: string) =>
    page === 'README.md' && /^(?:src|scripts)\/.*\.ts$/u.test(file);
  expect(targets.filter((target) => !isShipped(target) && !isSource(target))).toEqual([]);
});

test('pages that the source names', () => {
  const named = files.flatMap((file) => read(file).match(/\bdocs\/[\w/-]+\.md/gu) ?? []);
  expect(named.length).toBeGreaterThan(10);
  expect([...new Set(named)].filter((page) => !existsSync(path.join(REPO_ROOT, page)))).toEqual([]);
});

/** Paths in backticks: files with a folder, and all below a folder of the repository's top level. */
const NAMED_PATH =
  /(?<=`)(?:(?:src|test|scripts|bench|examples)\/[\w./-]*|[\w-]+\/[\w./-]+\.ts)(?=`)/gu;

test('files and folders that the manual names exist, in the repository or in src', () => {
  const manual = pages.filter((page) => page === 'README.md' || page.startsWith('docs'));
  const named = manual.flatMap((page) => read(page).match(NAMED_PATH) ?? []);
  expect(named).toContain('consensus/tangaroa/core.ts');
  const exists = (file: string): boolean =>
    ['', 'src'].some((folder) => existsSync(path.join(REPO_ROOT, folder, file)));
  expect(named.filter((file) => !exists(file))).toEqual([]);
});
