import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { DEFAULT_INVOCATION } from '../../src/base/hint.ts';
import { formatAge, groupDigits, pluralize } from '../../src/base/text.ts';
import { WarningQueue } from '../../src/cli/output/warnings.ts';
import { ChangeProgressPrinter } from '../../src/cli/output/change-progress.ts';
import { displayBytes, toJson } from '../../src/cli/output/encode.ts';
import { perSecondRate } from '../../src/cli/output/text.ts';
import { RecordProgressBar } from '../../src/cli/output/progress.ts';
import { plainStyle, chooseTextStyler, visibleLength } from '../../src/cli/output/style.ts';
import { formatTable, leftAlignedColumn, rightAlignedColumn } from '../../src/cli/output/table.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { fakeSink, fakeEnvironment } from './fake-world.ts';

describe('tables', () => {
  test('columns are as wide as their widest cell without colours, and lines have no space at the end', () => {
    const table = formatTable(
      [leftAlignedColumn('node'), rightAlignedColumn('index'), leftAlignedColumn('digest')],
      [
        ['\u001b[31mn1\u001b[39m', '7', 'abc'],
        ['node-22', '63,666', ''],
      ],
      plainStyle,
    );
    expect(table).toBe(
      'node      index  digest\n\u001b[31mn1\u001b[39m            7  abc\nnode-22  63,666\n',
    );
  });
});

describe('style', () => {
  test('colours appear only on a terminal, and never with NO_COLOR or TERM=dumb', () => {
    const red = chooseTextStyler(true, {})('red', 'x');
    expect(red).toBe('\u001b[31mx\u001b[39m');
    expect(visibleLength(red)).toBe(1);
    expect(chooseTextStyler(true, { NO_COLOR: '1' })('red', 'x')).toBe('x');
    expect(chooseTextStyler(true, { NO_COLOR: '' })('red', 'x')).toBe(red);
    expect(chooseTextStyler(true, { TERM: 'dumb' })('red', 'x')).toBe('x');
    expect(chooseTextStyler(false, {})('red', 'x')).toBe('x');
  });
});

describe('numbers', () => {
  test('digits are grouped in threes, for any size and sign', () => {
    expect(groupDigits(0)).toBe('0');
    expect(groupDigits(63666)).toBe('63,666');
    expect(groupDigits(-1234567n)).toBe('-1,234,567');
    expect(groupDigits(-123)).toBe('-123');
    expect(pluralize(1, 'record')).toBe('1 record');
    expect(pluralize(1000, 'record')).toBe('1,000 records');
    expect(perSecondRate(5, 0)).toBe(0);
    expect(formatAge(349.6)).toBe('350 ms');
    expect(formatAge(61_000)).toBe('1 min');
  });
});

describe('bytes', () => {
  test('text shows control characters and invalid UTF-8 as escapes', () => {
    expect(displayBytes(Buffer.from('tāne\n\u0007'), 'text')).toBe('tāne\\n\\u0007');
    expect(displayBytes(Uint8Array.of(0x61, 0xff, 0x00), 'text')).toBe('a\\xff\\x00');
    expect(displayBytes(Uint8Array.of(0x61, 0xff), 'hex')).toBe('61ff');
    expect(displayBytes(Uint8Array.of(0x61, 0xff), 'base64')).toBe('Yf8=');
  });

  test('JSON contains 64-bit numbers as exact strings', async () => {
    await fc.assert(
      fc.property(fc.bigInt(-(1n << 63n), (1n << 64n) - 1n), (value) => {
        const parsed = JSON.parse(toJson({ value })) as { value: string };
        expect(BigInt(parsed.value)).toBe(value);
      }),
    );
  });
});

describe('progress', () => {
  test('shows nothing without a terminal', async () => {
    const sink = fakeSink();
    const progress = new RecordProgressBar(sink);
    await progress.update(1, 0.5);
    await progress.clear();
    expect(sink.text()).toBe('');
  });

  test('draws at most ten times a second on a terminal and leaves it clean', async () => {
    const sink = fakeSink({ isTerminal: true });
    let nowMs = 0;
    const progress = new RecordProgressBar(sink, () => nowMs);
    await progress.update(1);
    nowMs = 99;
    await progress.update(2);
    nowMs = 1000;
    await progress.update(3, 0.5);
    await progress.clear();
    expect(sink.text().match(/records/gu)).toHaveLength(2);
    expect(sink.text()).toContain(' 50 %  3 records  3/s  1.0 s');
    expect(sink.text().endsWith('\r\u001b[2K')).toBe(true);
  });

  test('a line never wraps', async () => {
    const sink = fakeSink({ isTerminal: true, columns: 20 });
    await new RecordProgressBar(sink).update(10, 0.3);
    expect(visibleLength(sink.text().replace('\r', ''))).toBe(19);
  });
});

test('a log gets the message that a node is ready only once, even while the node still catches up', async () => {
  const { world, err } = fakeEnvironment({});
  const steps = new ChangeProgressPrinter(
    { ...world, ...DEFAULT_INVOCATION, flags: {}, warnings: new WarningQueue(err, false) },
    () => [],
  );
  const node = 'n5' as NodeId;
  for (const [caughtUp, lacks] of [
    [50, '70 entries are missing'],
    [55, '60 entries are missing'],
    [60, null],
    [90, null],
    [100, null],
  ] as const)
    await steps.printStep({ type: 'joining', nodes: [{ node, caughtUp, lacks }] });
  expect(err.text()).toBe('n5 has caught up 50 %: 70 entries are missing\nn5 is ready\n');
});
