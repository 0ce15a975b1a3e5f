/** W1: tests how a node monitors its own client, with which it writes for etcd clients. */
import { expect, test, vi } from 'vitest';
import { createOwnClientMonitor } from '../../../src/server/etcd/own-client.ts';
import { createClientTlsReloader } from '../../../src/network/tls/renewal.ts';
import type { ClientDeps } from '../../../src/client/ports.ts';
import type { OwnClientStatus } from '../../../src/wire/report.ts';
import { TestCertificates } from '../../network/certificates.ts';

const VOTERS = ['n1', 'n2', 'n3', 'n4'];
const REASON = 'its certificate has expired';

test('a client that reaches at most f voters for some seconds counts as cut off, and the reasons are logged once', () => {
  const told: OwnClientStatus[] = [];
  let [nowMs, refusing]: [number, readonly string[]] = [0, []];
  const client = {
    known: { voters: VOTERS },
    get missing() {
      return refusing.map((node) => ({ node, address: 'h:1', reason: REASON }));
    },
  } as unknown as Parameters<typeof createOwnClientMonitor>[0]['client'];
  const look = createOwnClientMonitor({
    client,
    tls: () => undefined,
    nowMs: () => nowMs,
    onChange: (status) => told.push(status),
  });
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1_000;
      look();
    }
  };
  pass(2);
  // The node cannot dial its own address, and another is down.
  refusing = ['n1', 'n2'];
  pass(9);
  // A restart of a further node.
  refusing = ['n1', 'n2', 'n3'];
  pass(4);
  refusing = [];
  pass(1);
  expect(told).toEqual([{ cutOff: null, certificateEndMs: null }]);
  refusing = VOTERS;
  pass(9);
  expect(told.slice(1)).toEqual([
    { cutOff: `n1, n2, n3 and n4 (${REASON})`, certificateEndMs: null },
  ]);
  refusing = [];
  pass(1);
  expect(told.at(-1)).toEqual({ cutOff: null, certificateEndMs: null });
});

test('a node or gateway warns once a day, from 30 days before the certificate of its client expires', async () => {
  await using certificates = await TestCertificates.make();
  const { certificate: cert } = await certificates.holder('client/n1', 40);
  const log: string[] = [];
  const renewing = createClientTlsReloader(
    { cert },
    () => Promise.resolve({ cert }),
    () => ({}) as ClientDeps,
    (level, code, text) => log.push(`${level} ${code}: ${text}`),
  );
  const DAY_MS = 86_400_000;
  const now = Date.now();
  try {
    for (const day of [0, 5, 20, 20.5, 21.5, 41]) {
      vi.useFakeTimers({ toFake: ['Date'], now: now + day * DAY_MS });
      await renewing.renew();
    }
  } finally {
    vi.useRealTimers();
  }
  expect(log).toEqual([
    expect.stringContaining("warn certificate-ends: the client's certificate expires in 19 days"),
    expect.stringContaining('expires in 18 days'),
    expect.stringContaining("error certificate-ends: the client's certificate expired 1 day ago"),
  ]);
});
