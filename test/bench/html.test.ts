/** @module-tag long */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  linearTicks,
  logTicks,
  makeAxisScale,
  roundTickStep,
} from '../../scripts/lib/html/scale.ts';
import { element, escapeHtml } from '../../scripts/lib/html/svg.ts';

describe('text', () => {
  test('is escaped in contents and attributes', () => {
    expect(escapeHtml(`<a href="x">'&`)).toBe('&lt;a href=&quot;x&quot;&gt;&#39;&amp;');
    const { markup } = element('p', { title: '"><script>' }, ['<b>', element('i', {}, '&')]);
    expect(markup).toBe('<p title="&quot;&gt;&lt;script&gt;">&lt;b&gt;<i>&amp;</i></p>');
  });
});

describe('scales', () => {
  test('a scale maps both ends, and the middle of a logarithmic one is the geometric mean', () => {
    const linear = makeAxisScale({ type: 'linear', from: 0, to: 10 }, 100, 0);
    expect([0, 5, 10].map(linear)).toEqual([100, 50, 0]);
    const log = makeAxisScale({ type: 'log', from: 1, to: 100 }, 0, 200);
    expect(log(10)).toBeCloseTo(100);
  });

  test('an axis without length, or a logarithmic one from zero, is refused', () => {
    expect(() => makeAxisScale({ type: 'linear', from: 1, to: 1 }, 0, 1)).toThrow(RangeError);
    expect(() => makeAxisScale({ type: 'log', from: 0, to: 1 }, 0, 1)).toThrow(RangeError);
  });

  test('ticks are round numbers', () => {
    expect(linearTicks(12_345)).toEqual([0, 2_500, 5_000, 7_500, 10_000, 12_500]);
    expect(linearTicks(10)).toEqual([0, 2, 4, 6, 8, 10]);
    expect(linearTicks(0.3, 3)).toEqual([0, 0.1, 0.2, 0.3]);
    expect(linearTicks(0).length).toBeGreaterThan(1);
    expect(logTicks(3, 70)).toEqual([2, 5, 10, 20, 50, 100]);
    expect(logTicks(1, 50_000)).toEqual([1, 10, 100, 1_000, 10_000, 100_000]);
    expect(logTicks(1, 1)).toEqual([1, 10]);
    expect(roundTickStep(0.03)).toBeCloseTo(0.05);
  });

  test('the ticks cover all values', async () => {
    const positive = fc.double({ min: 1e-3, max: 1e9, noNaN: true });
    await fc.assert(
      fc.property(positive, positive, (a, b) => {
        const [min, max] = [Math.min(a, b), Math.max(a, b)];
        const log = logTicks(min, max);
        expect(log[0]).toBeLessThanOrEqual(min * (1 + 1e-6));
        expect(log.at(-1)).toBeGreaterThanOrEqual(max * (1 - 1e-6));
        expect(log.length).toBeGreaterThan(1);
        const linear = linearTicks(max);
        expect(linear.at(-1)).toBeGreaterThanOrEqual(max * (1 - 1e-6));
        expect(linear.length).toBeLessThan(12);
      }),
    );
  });
});
