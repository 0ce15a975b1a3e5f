import { describe, expect, test } from 'vitest';
import { UsageError } from '../../scripts/lib/flags.ts';
import {
  DEFAULT_ROUND_OPTIONS,
  parseLabArguments,
  type RunAttacksCommand,
} from '../../scripts/attack/arguments.ts';
import { formatRunCommand, formatRoundCommand } from '../../scripts/attack/report/command.ts';
import { LAB_RUN_OPTIONS } from './reports.ts';

const read = (...args: string[]) => parseLabArguments(args);

describe('requests', () => {
  test('a name alone runs the attack with the defaults', () => {
    expect(read('equivocate')).toEqual({
      type: 'play',
      name: 'equivocate',
      scripts: [],
      seed: null,
      json: null,
      html: null,
      verbose: false,
      table: false,
      evidence: null,
      ...DEFAULT_ROUND_OPTIONS,
      protocol: undefined,
      variants: [{ protocol: 'tangaroa' }],
    });
  });

  test('numbers and flags may come in any position', () => {
    const asked =
      '--rounds 3 --seconds 0.5 equivocate --nodes=7 --rogues 2 --in-flight 8 --clients 2';
    const more =
      '--minutes 5 --seed 4294967295 exhaustion --protocol raft --verbose --table --html x.html';
    expect(read(...asked.split(' '), ...more.split(' '))).toMatchObject({
      type: 'play',
      name: 'equivocate exhaustion',
      scripts: [],
      rounds: 3,
      seconds: 0.5,
      nodes: 7,
      rogues: 2,
      inFlight: 8,
      clients: 2,
      minutes: 5,
      seed: 4_294_967_295,
      variants: [{ protocol: 'raft' }],
      verbose: true,
      table: true,
      html: 'x.html',
    });
  });

  test('each protocol runs as it is, and without each named defence that it has', () => {
    const flags = ['--protocol', 'raft,tangaroa,raft', '--without', 'signatures, handshake'];
    expect((read('all', ...flags) as RunAttacksCommand).variants).toEqual([
      { protocol: 'raft' },
      { protocol: 'raft', without: 'handshake' },
      { protocol: 'tangaroa' },
      { protocol: 'tangaroa', without: 'signatures' },
      { protocol: 'tangaroa', without: 'handshake' },
    ]);
  });

  test('--json alone means standard output', () => {
    expect(read('all', '--json')).toMatchObject({ json: '-' });
    expect(read('--json', '--verbose', 'all')).toMatchObject({ json: '-', name: 'all' });
    expect(read('--json', 'file', 'all')).toMatchObject({ json: 'file', name: 'all' });
  });

  test('--list, --help and --from run no attack', () => {
    expect(read('--list')).toEqual({ type: 'list', isJson: false });
    expect(read('--list', '--json')).toEqual({ type: 'list', isJson: true });
    expect(read('-h', 'whatever')).toEqual({ type: 'help' });
    expect(read('--from', 'a.json,b.json', '--html', 'x')).toMatchObject({
      type: 'from',
      files: ['a.json', 'b.json'],
      html: 'x',
    });
  });
});

describe('errors name the wrong argument', () => {
  test.each([
    [[], /name an attack, a group of attacks, all, or the file of a script/u],
    [['all', '--nonsense'], /--nonsense/u],
    [['all', '--protocol', 'paxos'], /--protocol is tangaroa or raft, not 'paxos'/u],
    [['all', '--nodes', '3'], /--nodes takes whole numbers from 4 to 64, not '3'/u],
    [['all', '--rogues', '4'], /--rogues takes whole numbers from 1 to 3/u],
    [['all', '--rogues', '0'], /--rogues/u],
    [['all', '--standbys', '9'], /--standbys takes whole numbers from 0 to 8, not '9'/u],
    [['all', '--protocol', 'raft,'], /--protocol is tangaroa or raft, not ''/u],
    [['all', '--protocol', 'raft,tangaroa', '--nodes', '3'], /--nodes/u],
    [['all', '--protocol', 'tangaroa,raft', '--standbys', '1'], /--standbys is for tangaroa/u],
    [
      ['all', '--without', 'toString'],
      /--without takes signatures, .*reply-quorum, not 'toString'/u,
    ],
    [
      ['all', '--without', 'signatures', '--protocol', 'raft'],
      /plain Raft always lacks signatures/u,
    ],
    [['all', '--standbys', '1', '--protocol', 'raft'], /--standbys is for tangaroa/u],
    [['all', '--seconds', '0'], /--seconds takes a number above 0/u],
    [['all', '--seconds', '1e2'], /--seconds/u],
    [['all', '--rounds', '1.5'], /--rounds/u],
    [['all', '--minutes', ''], /--minutes/u],
    [['all', '--in-flight', '0'], /--in-flight/u],
    [['all', '--clients', '65'], /--clients/u],
    [['all', '--seed', '4294967296'], /--seed/u],
    [['--list', 'all'], /--list takes no name: 'all'/u],
    [['--from', 'a.json', 'all'], /--from only shows saved results/u],
    [['--from', ','], /--from takes one file/u],
    [['--from', 'a,b,c'], /--from takes one file/u],
    [['--from', 'a,b', '--json', 'c'], /--json writes one result/u],
  ])('%j', (args, message) => {
    expect(() => read(...args)).toThrow(UsageError);
    expect(() => read(...args)).toThrow(message);
  });
});

test('the reported command repeats the run', () => {
  const options = {
    ...LAB_RUN_OPTIONS,
    protocol: 'raft',
    links: 'encrypted',
    nodes: 7,
    rogues: 2,
    seconds: 2.5,
    rounds: 3,
    minutes: 9,
    inFlight: 64,
    clients: 8,
  } as const;
  const asked = (command: string) => {
    const parsed = read(...command.replace('npm run attack -- ', '').split(' '));
    return { ...parsed, ...(parsed as RunAttacksCommand).variants.at(-1) };
  };
  const weakened = { ...options, without: 'handshake' } as const;
  expect(asked(formatRunCommand(weakened))).toMatchObject(weakened);
  expect(asked(formatRunCommand(options))).toMatchObject(options);
  expect(formatRunCommand(LAB_RUN_OPTIONS)).toBe('npm run attack -- all --seed 42');
  expect(formatRunCommand({ ...LAB_RUN_OPTIONS, standbys: 1 })).toContain(' --standbys 1');
  expect(asked(formatRoundCommand(options, { name: 'liar' }, 43))).toMatchObject({
    ...options,
    name: 'liar',
    seed: 43,
    rounds: 1,
    minutes: null,
  });
});

test('plain Raft may have three nodes, and --traitors means --rogues', () => {
  const args = ['nobody', '--protocol', 'raft', '--nodes', '3', '--traitors', '2'];
  expect(parseLabArguments(args)).toMatchObject({ nodes: 3, rogues: 2 });
  expect(() => parseLabArguments([...args, '--rogues', '1'])).toThrow('mean the same');
});
