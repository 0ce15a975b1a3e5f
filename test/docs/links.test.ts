/** Tests that links between the pages, and names of pages in the source, are valid. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../../scripts/cluster/real-cluster.ts';

const FOLDERS = ['docs', 'src', 'test', 'scripts', 'bench', 'examples', 'keys'];
const files = FOLDERS.flatMap((folder) =>
  readdirSync(path.join(ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.(?:md|mjs|ts|service)$/u.test(file))
    .map((file) => path.join(folder, file)),
).concat('README.md');
const read = (file: string): string => readFileSync(path.join(ROOT, file), 'utf8');

/** The anchors of a page's headings, as GitHub makes them. */
function anchorsOf(page: string): readonly string[] {
  return [...page.matchAll(/^#+ (.*)$/gmu)].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}\- ]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function leadsSomewhere(from: string, link: string): boolean {
  const [file = '', anchor] = link.split('#');
  const target = file === '' ? from : path.join(path.dirname(from), file);
  if (!existsSync(path.join(ROOT, target))) return false;
  return anchor === undefined || anchorsOf(read(target)).includes(anchor);
}

test.each(files.filter((file) => file.endsWith('.md')))('links of %s', (file) => {
  const links = [...read(file).matchAll(/\]\((?!\w+:)([^)\s]+)\)/gu)].map(([, link = '']) => link);
  expect(links.filter((link) => !leadsSomewhere(file, link))).toEqual([]);
});

test('pages that the source names', () => {
  const named = files.flatMap((file) => read(file).match(/\bdocs\/[\w-]+\.md/gu) ?? []);
  expect(named.length).toBeGreaterThan(10);
  expect([...new Set(named)].filter((page) => !existsSync(path.join(ROOT, page)))).toEqual([]);
});
