/**
 * Performs an operator's tasks of the first week, with the documented commands, on separate hosts and over TLS. Each
 * task is a test, which continues where the last one ended. `--reporter=verbose` prints the time of each.
 *
 * @module-tag long
 */
import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { NamespaceHosts, whyNoNamespaces } from './namespace-hosts.ts';

const NODES = [1, 2, 3, 4] as const;
/** The host that replaces the second one. */
const NEW = 5;
/** The administrator's host, with the directory that `init` created. */
const OFFICE = 6;
const RECORDS = 2_000;
const reason = whyNoNamespaces();

describe.skipIf(reason !== null)(`day one${reason === null ? '' : ` (${reason})`}`, () => {
  let machines: NamespaceHosts;
  const office = (lines: string): Promise<string> => machines.run(OFFICE, lines);

  beforeAll(async () => {
    machines = await NamespaceHosts.make(OFFICE);
  });
  afterAll(() => machines[Symbol.asyncDispose]());

  /** Copies a node's directory from the administrator's host, as `scp` would. */
  const bring = (at: number, directory: string): Promise<string> =>
    machines.run(at, `cp -r ../${OFFICE}/${directory} .`);

  function start(at: number, directory: string): void {
    machines.serve(at, `tangaroa start ${directory} --admin 0.0.0.0:8101`);
  }

  async function isReady(at: number): Promise<void> {
    await machines.run(
      at,
      'until curl --fail --silent http://127.0.0.1:8101/readyz; do sleep 0.2; done',
    );
  }

  test('set up a cluster', async () => {
    await office(`tangaroa init cluster --tls --address n1=10.0.0.1:7101 --address n2=10.0.0.2:7101 \\
      --address n3=10.0.0.3:7101 --address n4=10.0.0.4:7101`);
    for (const at of NODES) {
      await bring(at, `cluster/n${at}`);
      start(at, `n${at}`);
    }
    await office("tangaroa put greeting 'kia ora' --cluster cluster --timeout 1m");
    expect(await office('tangaroa get greeting --cluster cluster')).toBe('kia ora\n');
  });

  test('import records', async () => {
    const lines = Array.from({ length: RECORDS }, (_, at) => `{"key":"r${at}","value":"${at}"}\n`);
    appendFileSync(path.join(machines.home(OFFICE), 'records.jsonl'), lines.join(''));
    await office('tangaroa import records.jsonl --cluster cluster');
  });

  test('add a client', async () => {
    await office('tangaroa client add shop --cluster cluster');
    expect(await office('tangaroa increment sold --cluster cluster --key shop')).toBe('1\n');
    // A program on another host creates its own keys.
    await machines.run(NEW, 'tangaroa join kv --client till > till.json');
    await office(`tangaroa client add ../${NEW}/till.json --cluster cluster`);
    await machines.run(
      NEW,
      `cd ../${OFFICE}/cluster && cp genesis.json epochs.json till.answer ../../${NEW}/kv`,
    );
    expect(await machines.run(NEW, 'tangaroa increment sold --cluster kv')).toBe('2\n');
  });

  test('replace a node that is permanently lost', async () => {
    await machines.stop(2, 'SIGKILL');
    await machines.run(NEW, 'tangaroa join n5 --address 10.0.0.5:7101 > n5.json');
    await office(`tangaroa member replace n2 ../${NEW}/n5.json --wait 0 --cluster cluster`);
    await machines.run(
      NEW,
      `cd ../${OFFICE}/cluster && cp genesis.json epochs.json n5.answer ../../${NEW}/n5`,
    );
    start(NEW, 'n5');
    await office('tangaroa change show --wait 2m --cluster cluster');
    const members = await office('tangaroa member list --cluster cluster');
    expect(members).toMatch(/^n5 .* voter /mu);
    expect(members).not.toMatch(/^n2 /mu);
  });

  test('upgrade node by node, while clients write', async () => {
    let isOver = false;
    const count = async (): Promise<number> => {
      for (let sum = 1; ; sum++) {
        expect(await office('tangaroa increment visits --cluster cluster')).toBe(`${sum}\n`);
        if (isOver) return sum;
      }
    };
    const upgrade = async (): Promise<void> => {
      for (const at of [1, NEW, 3, 4]) {
        expect(await machines.stop(at)).toBe(0);
        start(at, `n${at}`);
        await isReady(at);
      }
    };
    const [sum] = await Promise.all([count(), upgrade().finally(() => (isOver = true))]);
    expect(sum).toBeGreaterThan(NODES.length);
  });

  test('export everything, and import it into a new cluster', async () => {
    await office('tangaroa export --cluster cluster | gzip > backup.jsonl.gz');
    for (const at of [1, NEW, 3, 4]) await machines.stop(at);
    await office(`tangaroa init restored --tls --address n1=n1:7101 --address n2=n2:7101 \\
      --address n3=n3:7101 --address n4=n4:7101`);
    for (const at of NODES) {
      await machines.run(at, `rm -r n${at}`);
      await bring(at, `restored/n${at}`);
      start(at, `n${at}`);
    }
    await office('zcat backup.jsonl.gz | tangaroa import - --cluster restored');
    await office('zcat backup.jsonl.gz > all; tangaroa export --cluster restored | cmp - all');
    // The export also has the key of the greeting, and two counters.
    expect(Number(await office('wc -l < all'))).toBe(RECORDS + 3);
  });

  test('change the address of a host, but not its name', async () => {
    await machines.stop(4);
    await machines.move(4, '10.0.0.44');
    start(4, 'n4');
    await isReady(4);
    // Reads the metrics like Prometheus.
    expect(await office('curl --fail --silent http://n4:8101/metrics')).toContain('tangaroa_ready');
    // Without n1, the others are a quorum only with n4.
    await machines.stop(1);
    await office("tangaroa put greeting 'kia ora' --cluster restored --timeout 1m");
  });
});
