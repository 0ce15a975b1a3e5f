import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { run } from './fake-world.ts';
import { skipWithout } from '../support/capabilities.ts';
import { Folder } from '../examples/folder.ts';

/** Command lines, and the suggestions for their last word. */
const SUGGESTIONS = {
  comp: 'completion',
  'completion ': 'bash zsh fish',
  'completion --h': '--help',
  'keys ': 'generate show check',
  'evidence ': 'list show verify export watch',
  'evidence show --e': '--explain',
  'keys generate --k': '--kind',
  'keys generate --kind ': 'client node',
  'init d --protocol ': 'tangaroa raft',
  // Another command has a flag of this name that takes a value.
  'init --encrypted ye': '',
  'get somekey --key-as h': 'hex',
  'set somekey --co': '--counter',
  'evidence ls --ti': '--timeout',
  'start --superv': '',
};

test('bash completes commands, subcommands, flags and the values of flags', async ({ skip }) => {
  skipWithout(skip, 'bash');
  const { out } = await run(['completion', 'bash']);
  const calls = Object.keys(SUGGESTIONS).map((line) => {
    const words = line.split(' ').map((word) => `'${word}'`);
    return `(COMP_WORDS=(tangaroa ${words.join(' ')}); COMP_CWORD=${words.length}; _tangaroa; IFS=,; echo "${line}: \${COMPREPLY[*]}")`;
  });
  const printed = execFileSync('bash', ['-c', [out, ...calls].join('\n')], { encoding: 'utf8' });
  expect(printed).toBe(
    Object.entries(SUGGESTIONS)
      .map(([line, words]) => `${line}: ${words.replaceAll(' ', ',')}\n`)
      .join(''),
  );
});

test.for(['restore', 'status --cluster'])(
  'bash completes whole file names after %s',
  async (line, { skip }) => {
    skipWithout(skip, 'bash');
    using folder = new Folder();
    for (const name of ['my backup', 'my*']) folder.write(name, '');
    const { out } = await run(['completion', 'bash']);
    const call = `COMP_WORDS=(tangaroa ${line} my); COMP_CWORD=${line.split(' ').length + 1}; _tangaroa; printf '%s\\n' "\${COMPREPLY[@]}"`;
    const printed = execFileSync('bash', ['-c', `${out}\n${call}`], { cwd: folder.path });
    expect(String(printed).trim().split('\n').sort()).toEqual(['my backup', 'my*']);
  },
);

test('every known shell has a script, and others are refused', async () => {
  expect((await run(['completion', 'zsh'])).out).toMatch(/^#compdef tangaroa\n/u);
  expect((await run(['completion', 'fish'])).out).toContain("complete -c tangaroa -n '__fish_use");
  expect(await run(['completion', 'tcsh'])).toMatchObject({ code: 2, out: '' });
});
