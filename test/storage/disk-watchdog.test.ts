import { expect, test } from 'vitest';
import { DiskWatchdog } from '../../src/storage/disk-watchdog.ts';

function watch() {
  const pending: Record<'log' | 'state', number | null> = { log: null, state: null };
  const codes: string[] = [];
  let check = (): void => undefined;
  const every = (_: number, callback: () => void) => {
    check = callback;
    return () => undefined;
  };
  const watchdog = new DiskWatchdog(
    { path: 'n1', pendingWrite: (database) => pending[database] },
    { clock: { every }, log: (_, code) => void codes.push(code) },
  );
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) check();
  };
  return { pending, codes, watchdog, pass };
}

test.each(['log', 'state'] as const)(
  'a write to the %s that hangs is logged once, and so is its end',
  (database) => {
    const { pending, codes, watchdog, pass } = watch();
    pending[database] = 0;
    pass(61);
    expect(watchdog.stall).toEqual({ database, forMs: 60_000 });
    expect(codes).toEqual(['disk-stalled']);
    pending[database] = 1;
    pass(1);
    expect(watchdog.stall).toBeNull();
    expect(codes).toEqual(['disk-stalled', 'disk-resumed']);
  },
);

test('an idle disk, and a slow one that is always busy, raise no alarm', () => {
  const { pending, codes, watchdog, pass } = watch();
  pass(60);
  for (pending.log = 0; pending.log < 20; pending.log++) {
    pass(8);
    expect(watchdog.stall).toBeNull();
  }
  expect(codes).toEqual([]);
});
