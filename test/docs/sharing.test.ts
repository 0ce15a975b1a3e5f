/**
 * Types the commands of docs/sharing.md that name who runs them. Each company has a folder, and a relay in front of its
 * node records all traffic.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { connect, createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeEach, expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { readKeyFile } from '../../src/storage/key-files.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { BLOCKS } from './blocks.ts';
import { appliesTo, commandsOf, companiesOf, type Feature } from './marks.ts';

const COMPANIES = ['acme', 'beta', 'gamma', 'delta', 'omega'];
let nodes: RealCluster;
/** The newest assignment to a variable, which all companies have made in their shells. */
let assignment: string;
const folderOf = (company: string): string => path.join(nodes.cwd, company);
const ports = await findFreePorts('127.0.0.1', 2 * COMPANIES.length);
const portOf = (company: string): number => ports[COMPANIES.indexOf(company)] ?? 0;
const etcdPortOf = (company: string): number => ports.at(-1 - COMPANIES.indexOf(company)) ?? 0;

/** What was sent in each direction of each connection. */
const streams: Buffer[][] = [];
const relays = COMPANIES.map((company) =>
  createServer((near) => {
    const far = connect(portOf(company), '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      const chunks: Buffer[] = [];
      streams.push(chunks);
      from.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => to.destroy());
      from.pipe(to);
    }
  }).listen(0, '127.0.0.1'),
);
const addressOf = (company: string): string =>
  `127.0.0.1:${(relays[COMPANIES.indexOf(company)]!.address() as AddressInfo).port}`;

beforeEach(() => {
  nodes = new RealCluster(mkdtempSync(path.join(tmpdir(), 'tangaroa-sharing-')));
  assignment = '';
  streams.length = 0;
});
afterEach(() => nodes[Symbol.asyncDispose]());
afterAll(() => {
  for (const relay of relays) relay.close();
});

async function shell(company: string, line: string): Promise<string> {
  const script = `${assignment}\n${line}`
    .replace(/^tangaroa/mu, `'${process.execPath}' '${CLI_MAIN_PATH}'`)
    .replace(/^etcdctl/mu, `$& --command-timeout=1m --endpoints=127.0.0.1:${etcdPortOf(company)}`);
  const env = { ...process.env, ME: company, TANGAROA_CLUSTER: 'kv', TANGAROA_TIMEOUT: '1m' };
  return (await promisify(execFile)('bash', ['-c', script], { cwd: folderOf(company), env }))
    .stdout;
}

/** Runs a line at a company, which then sends the others the file that it has written. */
async function type(company: string, line: string): Promise<string> {
  if (/^\w+=/u.test(line)) assignment = line;
  const [, directory, rest] = /^tangaroa start (\w+)(.*)$/u.exec(line) ?? [];
  if (directory !== undefined) {
    const expanded = await shell(company, `echo ${rest} --listen 127.0.0.1:${portOf(company)}`);
    const flags = expanded
      .replace('--etcd 2379', `--etcd ${etcdPortOf(company)}`)
      .trim()
      .split(' ');
    await nodes.spawn(company, path.join(folderOf(company), directory), flags).ready;
    return '';
  }
  let typed = line.replace('$ME.example:7101', addressOf(company));
  if (line.includes('FINGERPRINT')) {
    const { from } = JSON.parse(await shell('beta', 'tangaroa change show --json')) as {
      from: string;
    };
    typed = line.replace(/\S+FINGERPRINT/u, from);
  }
  const out = await shell(company, typed);
  const [, file] =
    /(?:>|--output|change sign|tangaroa backup) (\S+)$/u.exec(line.replaceAll('$ME', company)) ??
    [];
  for (const other of COMPANIES)
    if (file !== undefined && other !== company)
      cpSync(path.join(folderOf(company), file), path.join(folderOf(other), file), {
        recursive: true,
      });
  return out;
}

function filesOf(company: string): readonly string[] {
  return readdirSync(folderOf(company), { recursive: true, encoding: 'utf8' })
    .map((name) => path.join(folderOf(company), name))
    .filter((file) => statSync(file).isFile());
}

/** The secret keys in a folder, in the forms in which a file could hold them. */
async function secretsOf(company: string): Promise<readonly Buffer[]> {
  const secrets: Buffer[] = [];
  for (const file of filesOf(company)) {
    const [, pem] = /PRIVATE KEY-----\n.*\n(.*)/u.exec(readFileSync(file, 'latin1')) ?? [];
    if (pem !== undefined) secrets.push(Buffer.from(pem));
    if (!file.endsWith('.key')) continue;
    const { secretKey } = await readKeyFile(file, file.includes('/clients/') ? 'client' : 'node');
    secrets.push(Buffer.from(secretKey), Buffer.from(Buffer.from(secretKey).toString('hex')));
  }
  return secrets;
}

/** Checks that only these companies have clients, that each has a limit, and that the total has room for all limits. */
async function expectOnlyMembers(members: readonly string[]): Promise<void> {
  const { clients, limits } = (
    JSON.parse(await shell('acme', 'tangaroa change show --json')) as {
      configuration: { clients: { name: string }[]; limits: { prefix: string; bytes: number }[] };
    }
  ).configuration;
  expect(new Set(clients.map(({ name }) => name.split('-')[0]))).toEqual(new Set(members));
  const [total, ...shares] = limits;
  expect(shares.map(({ prefix }) => prefix)).toEqual(COMPANIES.map((each) => `${each}/`).sort());
  expect(shares.reduce((sum, { bytes }) => sum + bytes, 0)).toBeLessThan(total!.bytes);
}

test.for(['key-value', 'etcd'])(
  'B3, G5, L1: companies found, change and restore a cluster of the %s service, and share no secret',
  { timeout: 600_000 },
  async (service, { skip }) => {
    const isEtcd = service === 'etcd';
    skip(isEtcd && findTool('etcdctl') === null, 'needs etcdctl');
    const features = new Set<Feature>(isEtcd ? ['etcd'] : []);
    for (const company of COMPANIES) mkdirSync(folderOf(company));
    const steps = BLOCKS.filter(({ place }) => place.startsWith('docs/sharing.md'))
      .flatMap(({ text }) => commandsOf(text))
      .filter((command) => appliesTo(features, command))
      .flatMap((command) => {
        const who = companiesOf(command);
        const chain = command.replaceAll(/\\\n *| +# .*/gu, '').split(/ &&\n +/u);
        return who === null ? [] : chain.map((line) => ({ line, who }));
      });
    let members = COMPANIES.filter((company) => company !== 'omega');
    let printed: string[] = [];
    for (const { line, who } of steps) {
      if (line.includes('join new --name')) {
        if (isEtcd)
          await expect.poll(() => shell('omega', 'etcdctl put omega/early 1')).toBe('OK\n');
        else await shell('omega', 'tangaroa put omega/early 1');
        await expectOnlyMembers(COMPANIES.filter((company) => company !== 'delta'));
        expect(await nodes.exited('delta'), 'the replaced node stops').toMatchObject({ code: 0 });
        await nodes.end('SIGTERM');
        members = COMPANIES.filter((company) => company !== 'delta');
      }
      printed = [];
      for (const company of who.includes('each') ? members : who)
        printed.push(await type(company, line));
      if (line.includes(' init '))
        expect(new Set(printed.map((out) => /^fingerprint \w{64}$/mu.exec(out)![0])).size).toBe(1);
    }
    expect(printed).toEqual(['kia ora\n']);
    if (isEtcd) {
      for (const company of members) await shell(company, 'etcdctl put $ME/later 1');
      await expect(shell('beta', 'etcdctl put acme/later 2')).rejects.toThrow('permission denied');
    } else {
      for (const company of members) await shell(company, 'tangaroa put $ME/later 1 --cluster new');
      await expect(shell('beta', 'tangaroa put acme/later 2 --cluster new')).rejects.toThrow(
        'forbidden',
      );
    }
    await nodes.end('SIGTERM');

    const wire = streams.map((chunks) => Buffer.concat(chunks));
    expect(Buffer.concat(wire).length).toBeGreaterThan(100_000);
    for (const plain of ['kia ora', 'acme/greeting', 'acme-admin', 'websocket'])
      expect(
        wire.some((bytes) => bytes.includes(plain)),
        plain,
      ).toBe(false);
    for (const company of COMPANIES) {
      const secrets = await secretsOf(company);
      expect(secrets.length).toBeGreaterThan(3);
      const elsewhere = COMPANIES.filter((other) => other !== company).flatMap(filesOf);
      const leaks = elsewhere.filter((file) =>
        secrets.some((secret) => readFileSync(file).includes(secret)),
      );
      expect(leaks, `files with a secret of ${company}`).toEqual([]);
    }
  },
);
