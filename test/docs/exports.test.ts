/** Tests that docs/exports.md names every export of both entry points, types too, and nothing else. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { parseSync } from 'rolldown/utils';
import { expect, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

/** The names that a module exports, also through `export *`. */
function exportsOf(file: string): readonly string[] {
  const { staticExports } = parseSync(file, readFileSync(file, 'utf8')).module;
  return staticExports
    .flatMap(({ entries }) => entries)
    .flatMap(
      ({ exportName, moduleRequest }) =>
        exportName.name ?? exportsOf(path.join(path.dirname(file), moduleRequest?.value ?? '')),
    );
}

const forBrowsers = exportsOf(path.join(REPO_ROOT, 'src/client/index.ts'));
const forNode = exportsOf(path.join(REPO_ROOT, 'src/library/index.ts'));
const page = readFileSync(path.join(REPO_ROOT, 'docs/exports.md'), 'utf8');
const [, both = '', onlyNode = ''] = page.split(/^## .*$/mu);

/** Every piece of code in a section is an export, perhaps with its parameters. */
function differences(section: string, exported: readonly string[]) {
  const named = [...section.matchAll(/`([^`(]+)[^`]*`/gu)].map(([, name = '']) => name);
  return {
    missing: exported.filter((name) => !named.includes(name)),
    stale: named.filter((name) => !exported.includes(name)),
  };
}

test('the page lists the exports of each entry point', () => {
  const none = { missing: [], stale: [] };
  expect(differences(both, forBrowsers)).toEqual(none);
  expect(differences(both + onlyNode, forNode)).toEqual(none);
});

test('each signature on the page is that of the built declarations', () => {
  const dist = path.join(REPO_ROOT, 'dist');
  const declared = ['client', 'library', 'network', 'storage']
    .flatMap((folder) =>
      readdirSync(path.join(dist, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith('.d.ts'))
        .map((file) => readFileSync(path.join(dist, folder, file), 'utf8')),
    )
    .join('')
    .replaceAll('Api.', '');
  const signatures = page.replaceAll('\n  ', ' ').match(/^function .*$/gmu) ?? [];
  expect(signatures.length).toBeGreaterThan(20);
  expect(signatures.filter((signature) => !declared.includes(signature))).toEqual([]);
});

test('the package has no other entry point', () => {
  const manifest = readFileSync(path.join(REPO_ROOT, 'package.json'), 'utf8');
  const { exports } = JSON.parse(manifest) as { readonly exports: object };
  expect(Object.keys(exports)).toEqual(['.', './client', './package.json']);
});

test('a renamed function, and a type behind `export *`, are found missing and stale', () => {
  const outdated = both.replace('`revisionOrder(', '`revisionRank(').replace('`Int64`', '');
  expect(differences(outdated, forBrowsers)).toEqual({
    missing: ['Int64', 'revisionOrder'],
    stale: ['revisionRank'],
  });
});
