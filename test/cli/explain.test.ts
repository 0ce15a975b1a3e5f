/** Tests that `explain` knows every error code of commands, and every code that `why` names. */
import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { SUSPECT_REASONS } from '../../src/consensus/model/statement.ts';
import { run } from './fake-world.ts';
import { FUZZ_TARGETS } from '../../scripts/fuzz/catalogue.ts';
import { DEFENCE_NAMES } from '../../scripts/mutants/defences.ts';

const files = ['src/cli', 'src/health'].flatMap((folder) =>
  readdirSync(path.join(REPO_ROOT, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts'))
    .map((file) => readFileSync(path.join(REPO_ROOT, folder, file), 'utf8')),
);
const codes = files.flatMap((text) =>
  [...text.matchAll(/\bcode: '([a-z-]+)'/gu)].map(([, code = '']) => code),
);

test('explain lists every code of the source', async () => {
  const { out } = await run(['explain']);
  // Codes of the operating system need no explanation.
  const own = new Set(codes.filter((code) => !['eisdir', 'eexist'].includes(code)));
  expect(own.size).toBeGreaterThan(30);
  expect([...own].filter((code) => !out.includes(`\n  ${code} `))).toEqual([]);
  for (const [name, code] of Object.entries(EXIT_CODES)) expect(out).toContain(`  ${code} ${name}`);
});

/** The text of all files below these folders. */
const sourceOf = (...folders: readonly string[]): string =>
  folders
    .flatMap((folder) =>
      readdirSync(path.join(REPO_ROOT, folder), { recursive: true, encoding: 'utf8' })
        .filter((file) => /\.(?:ts|md|scenario)$/u.test(file))
        .map(
          (file) =>
            `'${path.parse(file).name}' ${readFileSync(path.join(REPO_ROOT, folder, file), 'utf8')}`,
        ),
    )
    .join('\n');

test("explain knows every code in nodes' logs, and every one that a page names", async () => {
  const { out } = await run(['explain']);
  const unknownOf = (words: readonly string[]): readonly string[] =>
    [...new Set(words)].filter((word) => !out.includes(`\n  ${word} `));
  const rooms = ['consensus', 'machine', 'monitoring', 'network', 'platform', 'replica', 'server'];
  const source = sourceOf(...rooms.map((room) => `src/${room}`));
  const logged = [
    ...source.matchAll(/'(?:debug|info|warn|error)',\s*'(?!info|warn|error)([a-z-]+)',\s*[^'\s]/gu),
    ...source.matchAll(/(?:report\(|halt\(s, )'([a-z-]+)'/gu),
    ...source.matchAll(/\.(?:warn|error)\(\{ code: '([a-z-]+)'/gu),
  ].map(([, code = '']) => code);
  expect(new Set(logged).size).toBeGreaterThan(50);
  expect(unknownOf([...logged, ...SUSPECT_REASONS])).toEqual([]);

  const named = [...sourceOf('docs').matchAll(/`([a-z]+(?:-[a-z]+)+)`/gu)];
  // These are names of attacks, reports, changes and C5's reasons. The other exceptions come from RFC 9266, etcdctl,
  // transactions and outcomes.
  const names = sourceOf(
    'scripts/adversary',
    'scripts/sim/simulator',
    'scripts/attack',
    'bench/reports',
    'test/scenario/files',
    'src/client/admin',
    'src/client/reads',
  );
  const others = [
    'tls-exporter',
    'tangaroa-encryption',
    'not-equal',
    'not-applied',
    ...FUZZ_TARGETS.map(({ name }) => name),
    ...DEFENCE_NAMES,
  ];
  const left = named
    .map(([, word = '']) => word)
    .filter((word) => !others.includes(word) && !names.includes(`'${word}'`));
  expect(left.length).toBeGreaterThan(8);
  expect(unknownOf(left)).toEqual([]);
});

test('explain finds the meaning of a code of any kind', async () => {
  expect((await run(['explain', '9'])).out).toMatch(/^exit codes.*\n {2}9 damaged +a file /u);
  expect((await run(['explain', 'overloaded'])).out.match(/overloaded/gu)).toHaveLength(2);
  for (const code of ['EROFS', 'erofs'])
    expect((await run(['explain', code])).out).toContain('  EROFS                  read-only file');
  const unknown = await run(['explain', 'nonsense']);
  expect(unknown.code).toBe(EXIT_CODES['not-found']);
  expect(unknown.err).toContain("no error has the code 'nonsense'");
});
