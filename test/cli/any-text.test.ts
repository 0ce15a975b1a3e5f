/** Keys and values are any text, also text that looks like a flag. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { buildCliParser } from '../../src/cli/program.ts';
import { describeCommandFailure } from '../../src/cli/report-error.ts';
import { fakeEnvironment, run } from './fake-world.ts';

/** Parses a command line. Returns what the command would run with, or the exit code if it would not run. */
async function parse(...args: readonly string[]) {
  const { world } = fakeEnvironment({});
  const program = await buildCliParser(world, '1.2.3', args[0]);
  const command = program.commands.find((each) => each.name() === args[0]);
  command?.action(() => undefined);
  try {
    await program.parseAsync(args, { from: 'user' });
    return { args: command?.args, flags: command?.opts() };
  } catch (error) {
    return describeCommandFailure(error, world, args).exitCode;
  }
}

const TEXT = fc
  .tuple(
    fc.constantFrom('', '-', '--', '-V', '-h', '-x', '--version', '--help'),
    fc.string({ maxLength: 2 }),
  )
  .map((parts) => parts.join(''));

/** Without `--` before it, this text is a flag. */
const FLAG = /^(?:--help$|--version$|--$|-[cfk])/u;

test('after --, a command gets any key and value', async () => {
  await fc.assert(
    fc.property(TEXT, TEXT, async (key, value) => {
      expect(await parse('put', '--json', '--', key, value)).toMatchObject({ args: [key, value] });
      expect(await parse('get', '--', key)).toMatchObject({ args: [key] });
    }),
  );
});

test('without --, a command gets its key and value, or fails', async () => {
  const text = TEXT.filter((each) => !FLAG.test(each));
  const name = fc.constantFrom('put', 'get', 'delete', 'increment', 'watch');
  await fc.assert(
    fc.property(name, text, text, async (command, key, value) => {
      fc.pre(command === 'put' || key !== '-h');
      const args = command === 'put' ? [key, value] : [key];
      const parsed = await parse(command, ...args);
      expect(typeof parsed === 'number' ? parsed : parsed.args).toBeOneOf([2, args]);
    }),
    {
      examples: [
        ['put', 'token', '-Vx3k'],
        ['put', 'token', '-V'],
        ['put', 'token', '-h'],
        ['put', '-h', 'value'],
        ['delete', '-V', ''],
      ],
    },
  );
});

test.each(['-Vx3k', '-V', '--version', '--help'])(
  'the value of a flag may be %s',
  async (prefix) => {
    expect(await parse('scan', '--prefix', prefix)).toMatchObject({ flags: { prefix } });
  },
);

test.each([
  '-V',
  '--version put',
  'put --version',
  'put a b -V',
  'status -V',
  'member --version',
  'member add x --version',
])('%s prints the version', async (line) => {
  expect(await run(line.split(' '))).toEqual({ code: 0, out: '1.2.3\n', err: '' });
});

test.each([
  '--help put',
  'help put',
  'put -h',
  'get -h',
  'put a --help',
  'put a b -h',
  'increment a -h',
  'member add -h',
])('%s prints help', async (line) => {
  expect(await run(line.split(' '))).toMatchObject({
    code: 0,
    out: expect.stringContaining('Usage:') as string,
  });
});
