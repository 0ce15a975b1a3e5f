import { expect, it } from 'vitest';
import { LOG_RATE_LIMITS, rateLimitedLog } from '../../src/platform/rate-limited-log.ts';

it('L2: for a frequent event, the log has some lines, and then the number of omitted ones', () => {
  const lines: { code: string; detail: unknown }[] = [];
  let now = 0;
  const log = rateLimitedLog((_, code, __, detail) => lines.push({ code, detail }), {
    nowMs: () => now,
  });
  for (let i = 0; i < 10_000; i++) log('info', 'client-closed', 'bad signature', { client: i });
  expect(lines).toHaveLength(LOG_RATE_LIMITS.perMember.max);
  log('error', 'rogue', 'n2 broke the protocol');
  expect(lines.at(-1)).toEqual({ code: 'rogue', detail: undefined });
  now += 1_000 / LOG_RATE_LIMITS.perMember.perSecond;
  for (let i = 0; i < 10; i++) log('info', 'client-closed', 'bad signature', { client: i });
  expect(lines).toHaveLength(LOG_RATE_LIMITS.perMember.max + 2);
  const leftOut = 10_000 - LOG_RATE_LIMITS.perMember.max;
  expect(lines.at(-1)).toEqual({ code: 'client-closed', detail: { client: 0, leftOut } });
  now += 60_000;
  log('info', 'client-closed', 'bad signature', { client: 1 });
  expect(lines.at(-1)?.detail).toEqual({ client: 1, leftOut: 9 });
});

it('L2: many lines about one peer or client hide none about others, and all together cannot fill the log', () => {
  const lines: unknown[] = [];
  const log = rateLimitedLog((_, __, text) => lines.push(text), { nowMs: () => 0 });
  for (let i = 0; i < 1_000; i++) log('info', 'peer-down', 'n1', { peer: 'n1' });
  expect(lines).toHaveLength(LOG_RATE_LIMITS.perMember.max);
  log('info', 'peer-down', 'n2', { peer: 'n2' });
  expect(lines.at(-1)).toBe('n2');
  for (let i = 0; i < 1_000; i++) log('info', 'client-closed', 'c1', { client: 'c1' });
  log('info', 'client-closed', 'c2', { client: 'c2' });
  expect(lines.at(-1)).toBe('c2');
  for (let i = 0; i < 100 * LOG_RATE_LIMITS.perMember.max; i++)
    log('info', 'client-closed', 'flood', { client: `c${i % 1_000}` });
  expect(lines.filter((text) => text !== 'n1' && text !== 'n2')).toHaveLength(
    LOG_RATE_LIMITS.total.max,
  );
});
