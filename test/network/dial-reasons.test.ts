import dns from 'node:dns';
import { afterEach, expect, test, vi } from 'vitest';
import { until } from '../support/wait.ts';
import { NetworkFixture } from './harness.ts';

afterEach(() => vi.restoreAllMocks());

test('if both addresses of a name fail, the log gives both reasons', async () => {
  const found = [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ];
  await using stage = new NetworkFixture();
  const alpha = await stage.node('alpha');
  const lookup = (_name: string, _options: object, done: (error: null, all: object) => void) =>
    done(null, found);
  vi.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup);
  // No node listens on port 1.
  stage.knows('beta', { host: 'two-addresses', port: 1 });
  const failures = (): string[] => alpha.log.filter((line) => line.includes('dial-failed'));
  await until(() =>
    failures().some((line) => !line.endsWith(': connect ECONNREFUSED 127.0.0.1:1')),
  );
  expect(failures().at(-1)).toMatch(/: connect \w+ 127\.0\.0\.1:1.*, connect \w+ ::1:1/u);
});
