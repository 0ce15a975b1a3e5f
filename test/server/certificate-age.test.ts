/** W1: a node and its client outlive their certificates, which are valid for 90 days. */
import { mkdirSync, cpSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { systemClock } from '../../src/platform/clock.ts';
import { startNode } from '../../src/server/node.ts';
import { BackupFixture, freeAddressFlags } from '../backup/backup-fixture.ts';

const DAY_MS = 86_400_000;
/** Reloads certificates without the usual pauses. */
const HURRIED_CLOCK = {
  ...systemClock,
  every: (ms: number, callback: () => void) => systemClock.every(Math.min(ms, 100), callback),
};

afterEach(() => void vi.useRealTimers());

test.for([100, 5 * 365])(
  'a client that a node opened %i days ago can still connect',
  { tags: 'long' },
  async (days) => {
    // OpenSSL reads the system's clock, so the past is faked, and the present is real.
    vi.useFakeTimers({ toFake: ['Date'], now: Date.now() - days * DAY_MS });
    await using stage = new BackupFixture();
    const [cluster, store] = [stage.path('c'), stage.path('c/node1')];
    await stage.do(
      'init',
      cluster,
      '--tls',
      '--client',
      'node1:writer',
      ...(await freeAddressFlags(1)),
    );
    mkdirSync(`${store}/clients`, { recursive: true });
    cpSync(`${cluster}/clients/node1.key`, `${store}/clients/node1.key`);
    const deps = { clock: HURRIED_CLOCK, log: () => undefined };
    await using node = await startNode({ store, tls: { wantsCertificates: true } }, deps);
    await using client = await node.client();
    vi.useRealTimers();
    await client.put('a', 'b', { timeoutMs: 30_000 });
    expect((await client.get('a')).text()).toBe('b');
  },
);
