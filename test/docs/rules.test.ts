/** Tests that each rule has an anchor, a title and a place in the index, and that all cited rules exist. */
import { readdirSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { read } from './pages.ts';
import { RULE_DEFINITIONS, RULE_PAGES, RULES } from './rules.ts';

const filesIn = (folder: string, pattern: RegExp): readonly string[] =>
  readdirSync(path.join(REPO_ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => pattern.test(file))
    .map((file) => path.join(folder, file));

/** Skips Node's engine V8, the percentile P99, ranges in patterns, and lines with SVG paths such as 'M12 3l-6 5'. */
function citedIn(text: string): readonly string[] {
  const prose = text.replaceAll(/^.*'M-?\d+ -?\d.*$/gmu, '');
  return prose.match(/\b(?!V8|P99|Z0)[A-Z]\d{1,2}\b/gu) ?? [];
}

test('each rule is defined once, with a title and its number as the anchor', () => {
  const numbered = RULE_PAGES.flatMap(
    (page) => read(`docs/specification/${page}`).match(/(?<=\*\*)[A-Z]\d+(?=\.)/gu) ?? [],
  );
  expect(numbered).toEqual([...new Set(RULES)]);
  expect(
    RULE_DEFINITIONS.filter(({ rule, link }) => !link.endsWith(`#${rule.toLowerCase()}`)),
  ).toEqual([]);
});

test('the index lists each rule with its title, in the row of its letter', () => {
  const rows = [
    ...read('docs/specification/rules.md').matchAll(/^\| ([A-Z]) \| \w[^|]+\| (.*) \|$/gmu),
  ];
  const listed = rows.flatMap(([, letter, cell = '']) =>
    cell.split(', ').map((link) => `${letter} ${link}`),
  );
  const defined = RULE_DEFINITIONS.toSorted((a, b) =>
    a.rule.localeCompare(b.rule, 'en', { numeric: true }),
  ).map(({ rule, title, link }) => `${rule[0]} [${rule} ${title}](${link})`);
  expect(listed).toEqual(defined);
});

test.each(['src', 'test', 'scripts', 'bench', 'docs'])(
  'each rule that %s cites exists',
  (folder) => {
    const cited = filesIn(folder, /\.(?:ts|md|scenario)$/u).flatMap((file) =>
      citedIn(read(file)).map((rule) => ({ file, rule })),
    );
    expect(cited.length).toBeGreaterThan(0);
    expect(cited.filter(({ rule }) => !RULES.includes(rule))).toEqual([]);
  },
);

test('a page for users links to each rule that it cites', () => {
  const pages = ['README.md', ...filesIn('docs', /\.md$/u)].filter(
    (page) => !/^docs.(?:specification|measurements)/u.test(page),
  );
  const bare = pages.flatMap((page) => {
    const text = read(page).replaceAll(/```.*?```|`[^`]*`|\[[^\]]*\]\([^)]*\)/gsu, '');
    return citedIn(text).map((rule) => `${page}: ${rule}`);
  });
  expect(bare).toEqual([]);
});

test('each link to a rule leads to the page that defines it', () => {
  const links = ['README.md', ...filesIn('docs', /\.md$/u)].flatMap((page) =>
    [...read(page).matchAll(/\]\((?:docs\/)?(?:specification\/)?([\w-]+\.md)?(#[a-z]\d+)\)/gu)].map(
      ([, target = path.basename(page), anchor]) => ({ page, link: `${target}${anchor}` }),
    ),
  );
  expect(links.length).toBeGreaterThan(RULES.length);
  const defined = new Set(RULE_DEFINITIONS.map(({ link }) => link));
  expect(links.filter(({ link }) => !defined.has(link))).toEqual([]);
});

test('the table of queries has each byte that a node answers itself', () => {
  const listed = read('docs/specification/client-protocol.md').match(/(?<=`)0x[\da-f]{2}/gu) ?? [];
  expect(listed.map(Number)).toEqual(Object.values(NODE_OPCODES));
});
