/** @module-tag long */
import { describe, expect, test } from 'vitest';
import { parseBenchArguments } from '../../bench/arguments.ts';
import { parseSubject } from '../../bench/cluster/subjects.ts';
import { UsageError } from '../../scripts/lib/flags.ts';

const REPORTS = ['workloads', 'overhead'];
const read = (...args: string[]) => parseBenchArguments(args, REPORTS);

test('without arguments, the command runs the first report with its defaults', () => {
  expect(read()).toMatchObject({ report: 'workloads', seconds: null, inFlight: null, json: null });
});

test('lists, numbers and flags', () => {
  expect(
    read('overhead', '--in-flight', '1, 64', '--seconds=0.5', '--subjects', 'raft:3,tangaroa:4'),
  ).toMatchObject({
    report: 'overhead',
    inFlight: [1, 64],
    seconds: 0.5,
    subjects: ['raft:3', 'tangaroa:4'],
  });
});

test('a delay has a unit', () => {
  expect(read('--delay', '40ms').delayMs).toBe(40);
  expect(read('--delay=0.1s').delayMs).toBe(100);
});

describe('errors name the wrong argument', () => {
  test.each([
    [['nothing'], /there is no report 'nothing': workloads, overhead/u],
    [['workloads', 'overhead'], /one report at a time/u],
    [['--nonsense'], /--nonsense/u],
    [['--rounds', '0'], /--rounds takes whole numbers from 1/u],
    [['--rounds', '1.5'], /not '1.5'/u],
    [['--in-flight', '1,x'], /--in-flight/u],
    [['--in-flight', '64,64'], /twice/u],
    [['--subjects', 'raft:3,raft:3'], /twice/u],
    [['--seconds', '-1'], /--seconds/u],
    [['--seconds', '1e9'], /--seconds/u],
    [['--minutes', ''], /--minutes/u],
    [['--delay', 'soon'], /--delay takes a time from 1ms to 1000ms, not 'soon'/u],
    [['--rounds', '2', '--rounds=3'], /--rounds is given twice/u],
    [['--reads', '101'], /--reads/u],
    [['--distribution', 'normal'], /one of sequential, uniform, zipfian/u],
    [['--delay', '1h'], /not '1h'/u],
  ])('%j', (args, message) => {
    expect(() => read(...args)).toThrow(UsageError);
    expect(() => read(...args)).toThrow(message);
  });
});

describe('subjects', () => {
  test('a name and a number of nodes', () => {
    expect(parseSubject('raft:3')).toMatchObject({ id: 'raft:3', nodes: 3 });
    expect(parseSubject('tangaroa:1').label).toBe('Tangaroa, 1 node');
  });

  test.each(['paxos:3', 'raft', 'raft:0', 'raft:65', 'raft:3:4', 'raft:1e1', 'toString:3'])(
    '%s is not a subject',
    (text) => {
      expect(() => parseSubject(text)).toThrow(RangeError);
    },
  );
});
