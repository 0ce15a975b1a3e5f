/** Tests that only a few connections to one address are opened at a time. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { DialLimiter } from '../../src/network/web-socket.ts';

it('few dials begin at once, in the order of arrival, and one that is cancelled while it waits never begins', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat({ max: 40 }), { maxLength: 80 }), (ends) => {
      const turns = new DialLimiter();
      const begun: number[] = [];
      const ended = new Set<number>();
      const end = Array.from({ length: 30 }, (_, i) => turns.acquire('a:1', () => begun.push(i)));
      const open = (): number => begun.filter((i) => !ended.has(i)).length;
      expect(begun).toEqual([0, 1, 2, 3]);
      for (const i of ends) {
        const hadBegun = begun.includes(i);
        end[i]?.();
        ended.add(i);
        if (!hadBegun) expect(begun).not.toContain(i);
        expect(begun).toEqual(begun.toSorted((one, other) => one - other));
        const waiting = end.filter((_, at) => !ended.has(at) && !begun.includes(at)).length;
        expect(open()).toBe(waiting > 0 ? 4 : open());
        expect(open()).toBeLessThanOrEqual(4);
      }
    }),
  );
});

it('an address that does not answer delays no other one', () => {
  const turns = new DialLimiter();
  for (let i = 0; i < 9; i++) turns.acquire('silent:1', () => undefined);
  let hasBegun = false;
  turns.acquire('other:1', () => (hasBegun = true));
  expect(hasBegun).toBe(true);
});
