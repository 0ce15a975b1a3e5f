/**
 * Lives through the operator's manual on one installation, with the commands of its pages. Each test continues on the
 * machines that the last one left behind, because that is where recipes fail.
 *
 * @module-tag long
 */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { findTool } from '../../scripts/test/tools.mjs';
import { hasCapability } from '../support/capabilities.ts';
import { canSimulateHosts, Hosts } from './hosts.ts';
import { Operator, WORKSTATION } from './operator.ts';
import { read } from './pages.ts';

const NODES = [1, 2, 3, 4];
/** The hosts of the node that replaces `n2`, and of the standby, which also runs the programs. */
const [SPARE, OTHER] = [5, 6];
const WAIT = { timeout: 120_000, interval: 500 };
const DATA = '/var/lib/tangaroa';
const AS_SERVICE = 'runuser -u tangaroa --';

const canRun = hasCapability('root') && findTool('curl') !== null && canSimulateHosts();
const hosts = new Hosts();
const operator = new Operator(hosts);
const ask = (command: string): Promise<string> => operator.ask(command);
const follow = (page: string, words: string, there?: number): Promise<string> =>
  operator.type(operator.recipe(page, words), there);

async function onEach(machines: readonly number[], recipe: string): Promise<void> {
  for (const at of machines) await operator.typeOn(at, recipe);
}

/** Makes a repository with the tags `first` and `second`, whose newest commit is neither. */
const PUBLISH = `git init --quiet /opt/origin && cd /opt/origin && cp -r /build/examples .
for release in first second newest; do echo $release > release && git add . &&
  git -c user.name=test -c user.email=test@example.org commit --message $release && git tag $release; done`;

/** The commands that set the two variables of the pages. */
async function choose(release: string): Promise<string> {
  const commit = await ask(`git -C /opt/origin rev-parse ${release}`);
  return `REPOSITORY=/hosts/${WORKSTATION}/opt/origin COMMIT=${commit}\n`;
}

const install = async (machines: readonly number[], release: string): Promise<void> =>
  onEach(machines, (await choose(release)) + operator.recipe('tutorial', 'git clone'));

const startService = (machines: readonly number[]): Promise<void> =>
  onEach(machines, operator.recipe('tutorial', 'useradd'));

async function expectNodes(voters: readonly number[], ...others: readonly string[]): Promise<void> {
  const listed = async (): Promise<readonly string[]> => {
    const { nodes } = JSON.parse(await ask('tangaroa member list --json')) as {
      readonly nodes: readonly Record<string, string>[];
    };
    return nodes.map(({ id, standing, health }) => `${id} ${standing} ${health}`).sort();
  };
  await expect.poll(listed, WAIT).toEqual([...voters.map((at) => `n${at} voter up`), ...others]);
}

/** The output of a command that must fail. */
const refusal = (at: number, command: string): Promise<string> =>
  operator.typeOn(at, `! ${command}`);

let hasFailed = false;
beforeEach(({ skip, onTestFailed }) => {
  skip(!canRun, 'needs root, curl, and the right to create namespaces');
  skip(hasFailed, 'an earlier step has failed');
  onTestFailed(() => void (hasFailed = true));
});
beforeAll(async () => {
  if (!canRun) return;
  await hosts.boot(WORKSTATION);
  await operator.typeOn(WORKSTATION, PUBLISH);
  // The commands wait longer than usual, because all hosts share the processors of one machine.
  for (let at = 1; at <= WORKSTATION; at++)
    writeFileSync(hosts.pathOf(at, '/root/.profile'), 'export TANGAROA_TIMEOUT=1m\n');
});
afterAll(() => hosts[Symbol.asyncDispose]());

test('the tutorial', async () => {
  await install([...NODES, OTHER, WORKSTATION], 'first');
  expect(await ask('cat /opt/tangaroa/release')).toBe('first');
  await follow('tutorial', 'tangaroa init');
  await startService(NODES);
  const [, put = '', shown = ''] = /^\$ (.*)\n(.*)/mu.exec(read('docs/tutorial.md')) ?? [];
  expect((await ask(put)).replaceAll(/\d+/gu, '0')).toBe(shown.replaceAll(/\d+/gu, '0'));
  await expectNodes(NODES);
  await follow('operations', 'tangaroa why');
  // The gateway's unit runs the same installation.
  const [, program] = /^ExecStart=\S+ (\S+)/mu.exec(
    read('examples/deploy/tangaroa-gateway.service'),
  )!;
  await ask(`node ${program} gateway --help`);
});

test('monitoring', async () => {
  const recipe = operator.recipe('monitoring', 'TANGAROA_ADMIN');
  for (const at of NODES) {
    await operator.typeOn(at, recipe.replace('10.0.0.1', `10.0.0.${at}`));
    const metrics = await ask(`curl --fail --silent http://10.0.0.${at}:8101/metrics`);
    expect(metrics).toContain(`node="n${at}"`);
  }
});

test('new clients', async () => {
  await follow('operations', 'client add shop');
  await follow('operations', '--client till', OTHER);
  expect(await operator.typeOn(OTHER, 'tangaroa get greeting --cluster kv')).toBe('kia ora\n');
  // With a client of this name, the lines for etcd also work in a cluster of the key-value service.
  await ask('tangaroa client add n2');
});

test('a backup, and the restore of a few keys', async () => {
  await ask('tangaroa put fruit/apple good');
  await follow('backups', '--role backup');
  await follow('backups', 'tangaroa backup');
  await follow('operations', '/backup/scratch');
  await follow('backups', 'tangaroa audit');
  await ask('tangaroa put fruit/apple ruined');
  await follow('backups', 'export --backup');
  expect(await ask('tangaroa get fruit/apple')).toBe('good');
});

test("a node's state is emptied, and rebuilt", async () => {
  await operator.typeOn(1, `${AS_SERVICE} touch ${DATA}/state/old`);
  await operator.typeOn(1, operator.recipe('operations', 'state/ -mindepth'));
  await operator.typeOn(1, `test ! -e ${DATA}/state/old`);
  await expectNodes(NODES);
});

test('key rotation', async () => {
  await follow('operations', 'rotate-key');
  await follow('operations', 'client replace shop', OTHER);
  expect(await operator.typeOn(OTHER, 'tangaroa increment sold --cluster new')).toBe('1\n');
});

test('the replacement of a machine', async () => {
  await install([SPARE], 'first');
  await follow('operations', 'member replace n2', SPARE);
  await startService([SPARE]);
  await ask('tangaroa change show --wait 1h');
  await expectNodes([1, 3, 4, SPARE]);
  await expect.poll(() => refusal(2, 'systemctl is-active tangaroa'), WAIT).toBe('');
});

test('an upgrade, with either form of the admin address', async () => {
  const recipe = operator.recipe('upgrading', 'git clone');
  const running = (at: number): Promise<string> =>
    operator.typeOn(at, 'cat /opt/tangaroa/release /run/tangaroa/pid');
  const before = await running(1);
  for (const wrong of ['', 'f'.repeat(40)]) {
    const typed = `${await choose('second')}COMMIT=${wrong}\n${recipe}`;
    await expect(operator.typeOn(1, typed)).rejects.toThrow(/ended with \d/u);
    expect(await running(1)).toBe(before);
  }
  for (const [done, at] of [1, 3, 4, SPARE].entries()) {
    const [, pid] = (await running(at)).split('\n');
    await operator.typeOn(at, (await choose('second')) + recipe);
    expect(await running(at)).toMatch(new RegExp(`^second\n(?!${pid}\n)`, 'u'));
    expect(await ask('tangaroa increment upgraded')).toBe(`${done + 1}`);
  }
});

test('the restore of everything, onto the same machines', async () => {
  await ask('tangaroa put fruit/apple ruined');
  expect(await follow('backups', 'restore /backup')).toContain('stop all old nodes');
  // A machine that has a node gets no second key.
  await expect(follow('backups', 'scp -rp new/')).rejects.toThrow('File exists');
  await onEach([...NODES, SPARE], operator.recipe('backups', 'systemctl disable'));
  await follow('backups', 'scp -rp new/');
  await onEach(NODES, operator.recipe('backups', 'systemctl enable'));
  expect(await ask('tangaroa get fruit/apple')).toBe('good');
  await expectNodes(NODES);
  await operator.type('tangaroa join kv --from 10.0.0.1:7101/FINGERPRINT     # there', OTHER);
  expect(await operator.typeOn(OTHER, 'tangaroa get fruit/apple --cluster kv')).toBe('good\n');
});

test('the advice of messages leaves a node that starts', async () => {
  const restart = 'systemctl start tangaroa && systemctl stop tangaroa';
  await operator.typeOn(2, 'systemctl stop tangaroa');
  for (const command of ['doctor', 'start']) {
    const said = await refusal(2, `tangaroa ${command} ${DATA}`);
    expect(said).not.toContain('chown');
    const [prefix] = /runuser .* --/u.exec(said) ?? [];
    expect(await operator.typeOn(2, `${prefix} id -nu`)).toBe('tangaroa\n');
  }
  for (const owner of ['tangaroa', 'root']) {
    await operator.typeOn(2, `chmod 644 ${DATA}/node.key && chown ${owner}: ${DATA}/node.key`);
    const said = await refusal(2, `${AS_SERVICE} tangaroa doctor ${DATA}`);
    const [, asRoot, fix] = /; run( as root)?: (.*node\.key)/u.exec(said) ?? [];
    await operator.typeOn(2, `${asRoot === undefined ? AS_SERVICE : ''} ${fix} && ${restart}`);
  }
  // Messages advise deleting these files when they are damaged.
  await operator.typeOn(2, `${AS_SERVICE} rm -r ${DATA}/epochs.json ${DATA}/state && ${restart}`);
  await operator.typeOn(2, `rm -r ${DATA}/state ${DATA}/snapshots && systemctl start tangaroa`);
  // A slow disk or a busy machine is a finding, too.
  const doctor = operator.recipe('operations', 'tangaroa doctor').replace('#', '|| true #');
  expect(await operator.type(doctor, 2)).toMatch(/^ok +files +n2,/mu);
  await expectNodes(NODES);
});

test('a copy into an existing directory is reported at the start', async () => {
  const inner = `${DATA}/n1`;
  const copy = `mkdir ${inner} && touch ${inner}/node.key`;
  await operator.typeOn(1, `${copy} && systemctl restart tangaroa && rm -r ${inner}`);
  const warning = await operator.typeOn(1, 'grep nested-directory /var/log/journal');
  expect(warning).toContain(`the data directory ${inner} is inside ${DATA},`);
});

test('a node that lost its disk', async () => {
  await operator.typeOn(3, `systemctl stop tangaroa && find ${DATA} -mindepth 1 -delete`);
  await follow('operations', 'member replace n3', 3);
  await expectNodes(NODES);
});

test('a standby, other timeouts, and a move', async () => {
  const standby = operator.recipe('operations', '--standby').trim();
  const joining = operator
    .recipe('operations', 'member replace n2')
    .replaceAll('n5', 'n6')
    .replace('10.0.0.5', '10.0.0.6')
    .replace(/^tangaroa member replace.*\n.*/mu, () => standby);
  await operator.type(joining, OTHER);
  await startService([OTHER]);
  await follow('operations', '--election-timeout');
  await follow('operations', 'leader transfer');
  await operator.typeOn(
    4,
    `systemctl stop tangaroa
    ip address flush dev eth0 && ip address add 10.0.1.4/16 dev eth0
    sed --in-place s/10.0.0.4/10.0.1.4/ /etc/default/tangaroa`,
  );
  await follow('operations', 'member move', 4);
  await operator.typeOn(4, 'systemctl start tangaroa');
  await expectNodes(NODES, 'n6 standby up');
});

test('a cancelled change, and one that two administrators sign', async () => {
  await ask('tangaroa join n9 --address 10.0.0.9:7101 > n9.json');
  await ask('tangaroa member add n9.json --wait 0');
  await follow('operations', 'change cancel');
  await expectNodes(NODES, 'n6 standby up');

  await operator.type(`tangaroa client add second --role admin
    tangaroa change set --administrators 2 --key admin
    tangaroa client remove till --key admin`);
  const recipe = operator
    .recipe('operations', 'change sign')
    .replaceAll('change-7.json', await ask('ls change-*.json'));
  await operator.typeOn(WORKSTATION, `export TANGAROA_KEY=second\n${recipe}`);
  expect(await ask('tangaroa client list')).not.toContain('till');
});

test('the recovery from a lost quorum', async () => {
  await onEach([...NODES, OTHER], 'systemctl stop tangaroa');
  await operator.typeOn(4, `cd ${DATA} && mv log ../log && ln --symbolic ../log log`);
  for (const at of [3, 4]) {
    await operator.typeOn(WORKSTATION, `n=${at}\n${operator.recipe('backups', 'tar --create')}`);
    expect(await ask(`tangaroa audit n${at}`)).toContain(`of n${at}`);
  }
  expect(await ask("find n3 n4 -name '*.key' -o -name '*.pem'")).toBe('');
  expect(await follow('backups', '--dry-run')).toMatch(/entries up to \d+ are certified/u);
});

test('every recipe of these pages has run', () => {
  expect(operator.unusedRecipes).toEqual([]);
});
