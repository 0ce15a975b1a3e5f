/**
 * Lives through the operator's manual with the commands of its pages, on one installation for each kind of cluster. Each
 * test continues on the machines that the last one left behind, because that is where recipes fail. A test may cause a
 * situation and check the result, but it takes no step that the page does not name.
 *
 * @module-tag long
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { findTool } from '../../scripts/test/tools.mjs';
import { hasCapability } from '../support/capabilities.ts';
import { companyAuthority, companyCertificate } from './company.ts';
import { canSimulateHosts } from './hosts.ts';
import { FOUNDERS, Installation, KEEPS_UMASK, WAIT } from './installation.ts';
import type { Feature } from './marks.ts';
import { PROGRAMS, TypedCommands, WORKSTATION, type Operator } from './operator.ts';
import { read, sectionOf } from './pages.ts';

const DATA = '/var/lib/tangaroa';
const AS_SERVICE = 'runuser -u tangaroa --';

/** The name of each kind, its flags of `init`, and the marks that apply to it. */
const KINDS: readonly (readonly [string, string, readonly Feature[]])[] = [
  ['encrypted key-value', '', ['encryption']],
  ['encrypted etcd', '--service etcd', ['encryption', 'etcd']],
  ['etcd with an authority', '--tls --service etcd', ['an authority', 'etcd']],
];

const hasTools = (['curl', 'etcdctl', 'jq'] as const).every((name) => findTool(name) !== null);
const canRun = hasCapability('root') && hasTools && canSimulateHosts();
const typed = new TypedCommands();
const failedKinds = new Set<string>();

let site: Installation;
let operator: Operator;
const ask = (command: string): Promise<string> => operator.ask(command);

/** The output of a command that must fail. */
const refusal = (at: number, command: string): Promise<string> =>
  operator.typeOn(at, `! ${command}`);

/** Types a recipe whose copy to the second machine breaks off, and continues as its page says. */
async function copyWithFailure(page: string, recipe: string): Promise<void> {
  await operator.typeOn(2, 'touch /run/scp-fails');
  await expect(operator.type(recipe)).rejects.toThrow('Connection closed');
  await site.follow(page, 'test ! -e');
  await operator.type(recipe.slice(recipe.indexOf('(for')).replace('1 2 3 4', '2 3 4'));
}

/** The steps of "Switch to the new cluster" that follow the copy. `replaced` have left the old cluster after its backup. */
async function startRestored(replaced: readonly number[] = []): Promise<void> {
  await site.onEach(FOUNDERS, operator.recipe('backups', 'systemctl enable'));
  site.voters = FOUNDERS;
  await site.expectMembers();
  await site.follow('backups', '--from');
  await site.followEtcdLinks('backups#Switch to the new cluster', replaced);
  await site.onEach(FOUNDERS, `rm -r ${DATA}.old`);
  await expectAllServed();
}

/** Also checks the client `till` on the other machine. */
async function expectAllServed(): Promise<void> {
  await site.expectHealthy();
  await site.expectMembers(PROGRAMS, 'kv');
}

/** Checks that each node shows a certificate of the root in the workstation's file `root`, as browsers need. */
async function expectCertifiedBy(root: string): Promise<void> {
  for (const at of site.voters)
    await ask(`curl --cacert ${root} https://${site.addressOf(at)}:7101/`);
}

beforeEach(({ skip }) => {
  skip(!canRun, 'needs root, curl, etcdctl, jq, and the right to create namespaces');
});

describe.for(KINDS)('%s', ([kind, flags, features]) => {
  const isEtcd = features.includes('etcd');
  const hasAuthority = features.includes('an authority');
  /** The cases of a test. Unlike `test.runIf`, an empty list reports no skipped test. */
  const onlyIf = (applies: boolean): readonly string[] => (applies ? [kind] : []);
  /** For what is the same in all kinds, and for plain links, on which no remote etcd port opens. */
  const once = onlyIf(!isEtcd);

  beforeEach(({ skip, onTestFailed }) => {
    skip(failedKinds.has(kind), 'an earlier step has failed');
    onTestFailed(() => void failedKinds.add(kind));
  });
  beforeAll(async () => {
    site = new Installation(features, typed);
    ({ operator } = site);
    if (canRun) await site.boot();
  });
  afterAll(() => site[Symbol.asyncDispose]());

  test('the tutorial, with a copy that fails', async () => {
    await site.install([...FOUNDERS, PROGRAMS, WORKSTATION]);
    expect(await ask('cat /opt/tangaroa/release')).toBe('first');
    const init = operator
      .recipe('tutorial', 'tangaroa init')
      .replace('init cluster', `$& ${flags}`);
    await copyWithFailure('tutorial', init);
    await site.startService(FOUNDERS);
    // The same command deletes nothing of a machine that is done.
    await expect(site.follow('tutorial', 'test ! -e')).rejects.toThrow('ended with 1');
    await site.expectHealthy();
    await site.expectToleratesFault();
    await site.follow('operations', 'tangaroa why');
  });

  test.for(once)("the tutorial's output, and the gateway's unit", async () => {
    const [, put = '', shown = ''] = /^\$ (.*)\n(.*)/mu.exec(read('docs/tutorial.md')) ?? [];
    expect((await ask(put)).replaceAll(/\d+/gu, '0')).toBe(shown.replaceAll(/\d+/gu, '0'));
    const [, program] = /^ExecStart=\S+ (\S+)/mu.exec(
      read('examples/deploy/tangaroa-gateway.service'),
    )!;
    await ask(`node ${program} gateway --help`);
  });

  test.for(once)('monitoring', async () => {
    const recipe = operator.recipe('monitoring', 'TANGAROA_ADMIN');
    for (const at of FOUNDERS) {
      await operator.typeOn(at, recipe.replace('10.0.0.1', `10.0.0.${at}`));
      const metrics = await ask(`curl --fail --silent http://10.0.0.${at}:8101/metrics`);
      expect(metrics).toContain(`node="n${at}"`);
    }
  });

  test.for(onlyIf(isEtcd))('a remote program', async () => {
    await site.connectRemoteProgram();
    await site.expectHealthy();
  });

  test.for(onlyIf(isEtcd && !hasAuthority))("a node's new etcd.crt", async () => {
    const certificate = (): Promise<string> => operator.typeOn(1, `cat ${DATA}/tls/etcd.crt`);
    const before = await certificate();
    await site.follow('etcd', 'tls/etcd.pem', 1);
    expect(await certificate()).not.toBe(before);
    await site.followEtcdLinks("etcd#Open a node's port");
    await site.expectHealthy();
  });

  test.for(once)('a gateway of the trial cluster', async () => {
    const [, trial] = /`npm start -- (.*?)`/u.exec(read('docs/etcd.md')) ?? [];
    await operator.type(`tangaroa dev ${trial}`);
    await site.follow('etcd#Run a gateway');
    expect(await ask('etcdctl get acme/greeting --print-value-only')).toBe('kia ora');
    await operator.interrupt();
  });

  test('new clients', async () => {
    await site.follow('operations', 'client add shop');
    await site.follow('operations', '--client till');
    await expectAllServed();
  });

  test('a backup, free disk space, and the restore of a few keys', async () => {
    await site.put('fruit/apple', 'good');
    await site.follow('backups', '--role backup');
    await site.follow('backups', 'tangaroa backup');
    await site.put('fruit/apple', 'ruined');
    await site.put('fruit/pear', 'later');
    await site.withGateway(() =>
      site.follow('operations#Free disk space', isEtcd ? 'etcdctl' : 'tangaroa put'),
    );
    await site.follow('backups', 'tangaroa audit');
    if (isEtcd) {
      await site.withGateway(async () => {
        expect(await site.follow('backups', 'etcdctl watch')).not.toContain('good');
        await expect(site.follow('backups', 'etcdctl put')).rejects.toThrow('ended with 1');
        await site.follow('backups', '--to scratch');
        await site.follow('backups', 'etcdctl put');
      });
      await site.follow('backups', 'rm -r scratch');
    } else await site.follow('backups', 'export --backup');
    expect(await site.get('fruit/apple')).toBe('good');
    await site.expectHealthy();
  });

  test.for(onlyIf(isEtcd))('the restore of a key from the history', async () => {
    await site.withGateway(async () => {
      await ask('etcdctl del fruit/apple');
      await site.follow('backups', 'etcdctl watch');
      await site.follow('backups', 'etcdctl put');
    });
    expect(await site.get('fruit/apple')).toBe('good');
  });

  test("a node's state is emptied, and rebuilt", async () => {
    await operator.typeOn(1, `${AS_SERVICE} touch ${DATA}/state/old`);
    await operator.typeOn(1, operator.recipe('operations', 'state/ -mindepth'));
    await operator.typeOn(1, `test ! -e ${DATA}/state/old`);
    await site.expectHealthy();
  });

  test('key rotation', async () => {
    await site.follow('operations#The key of a node');
    await site.follow('operations#The key of a client');
    await site.expectMembers(PROGRAMS, 'new');
    if (!isEtcd)
      expect(await operator.typeOn(PROGRAMS, 'tangaroa increment shop/sold --cluster new')).toBe(
        '1\n',
      );
    await site.expectHealthy();
  });

  test.for(onlyIf(isEtcd))('a new client key for a node', async () => {
    await site.follow('operations#The client key of an etcd node', 'client replace', 4);
    await site.follow('operations#The client key of an etcd node', 'restart', 4);
    await site.expectHealthy();
  });

  test('the replacement of a machine', async () => {
    await site.install([5]);
    await site.follow('operations#Replace a machine', '', 5);
    await site.startService([5]);
    await ask('tangaroa change show --wait 1h');
    site.voters = [1, 3, 4, 5];
    await site.followEtcdLinks('operations#Replace a machine', [5]);
    await site.expectHealthy();
    await expect.poll(() => refusal(2, 'systemctl is-active tangaroa'), WAIT).toBe('');
  });

  test.for(once)('an upgrade, with either form of the admin address', async () => {
    const recipe = operator.recipe('upgrading', 'git clone');
    const running = (at: number): Promise<string> =>
      operator.typeOn(at, 'cat /opt/tangaroa/release /run/tangaroa/pid');
    const before = await running(1);
    for (const wrong of ['', 'f'.repeat(40)]) {
      const script = `${await site.choose('second')}COMMIT=${wrong}\n${recipe}`;
      await expect(operator.typeOn(1, script)).rejects.toThrow(/ended with \d/u);
      expect(await running(1)).toBe(before);
    }
    for (const [done, at] of site.voters.entries()) {
      const [, pid] = (await running(at)).split('\n');
      await operator.typeOn(at, `${await site.choose('second')}${recipe}\n${KEEPS_UMASK}`);
      expect(await running(at)).toMatch(new RegExp(`^second\n(?!${pid}\n)`, 'u'));
      expect(await ask('tangaroa increment upgraded')).toBe(`${done + 1}`);
    }
  });

  test('a restore that moves one node keeps the others', async () => {
    const recipe = operator.recipe('backups#Restore everything', '--address');
    const said = await operator.type(recipe.replace('--to new', '--to moved'));
    expect(said).not.toContain('fewer faults');
    expect(await ask('jq -j \'.voters[] | .address + " "\' moved/genesis.json')).toBe(
      '10.0.1.1:7101 10.0.0.2:7101 10.0.0.3:7101 10.0.0.4:7101',
    );
  });

  test('the restore of everything, onto the same machines', async () => {
    await site.put('fruit/apple', 'ruined');
    expect(await site.follow('backups', '--to new\n')).toContain('stop all old nodes');
    // A machine that has a node gets no second key.
    await expect(site.follow('backups', 'scp -rp new/')).rejects.toThrow('File exists');
    await site.onEach([...FOUNDERS, 5], operator.recipe('backups', 'systemctl disable'));
    await copyWithFailure('backups', operator.recipe('backups', 'scp -rp new/'));
    await startRestored([2]);
    expect(await site.get('fruit/apple')).toBe('good');
    await site.expectToleratesFault();
  });

  test.for(once)('the advice of messages leaves a node that starts', async () => {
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
    await site.expectHealthy();
  });

  test.for(once)('a copy into an existing directory is reported at the start', async () => {
    const inner = `${DATA}/n1`;
    const copy = `mkdir ${inner} && touch ${inner}/node.key && chown -R tangaroa: ${DATA}`;
    await operator.typeOn(1, `${copy} && systemctl restart tangaroa && rm -r ${inner}`);
    const warning = await operator.typeOn(1, 'grep nested-directory /var/log/journal');
    expect(warning).toContain(`the data directory ${inner} is inside ${DATA},`);
  });

  test('a node that lost its disk', async () => {
    const where = 'operations#Bring back a node that lost its disk';
    await site.follow(where, 'systemctl stop', 3);
    await site.follow(where, 'member replace', 3);
    await site.followEtcdLinks(where);
    await site.expectHealthy();
  });

  test('the recovery from a lost quorum', async () => {
    await site.put('fruit/apple', 'newest');
    await site.onEach(FOUNDERS, 'systemctl stop tangaroa');
    await operator.typeOn(4, `cd ${DATA} && mv log ../log && ln --symbolic ../log log`);
    for (const at of [3, 4]) {
      await operator.typeOn(WORKSTATION, `n=${at}\n${operator.recipe('backups', 'tar --create')}`);
      expect(await ask(`tangaroa audit n${at}`)).toContain(`of n${at}`);
    }
    expect(await ask("find n3 n4 -name '*.key' -o -name '*.pem'")).toBe('');
    const renamed = (words: string): Promise<string> =>
      operator.type(operator.recipe('backups', words).replaceAll(/\bnew\b/gu, 'newer'));
    expect(await renamed('--dry-run')).toMatch(/entries up to \d+ are certified/u);
    await renamed('--key admin\n');
    await site.onEach(FOUNDERS, operator.recipe('backups', 'systemctl disable'));
    await renamed('scp -rp new/');
    await startRestored();
    expect(await site.get('fruit/apple')).toBe('newest');
  });

  test('a further voter, and its removal', async () => {
    const where = 'operations#Add and remove nodes';
    await site.install([7]);
    await site.follow(where, 'member add', 7);
    await site.startService([7]);
    await ask('tangaroa change show --wait 1h');
    site.voters = [...FOUNDERS, 7];
    await site.followEtcdLinks(where, [7]);
    await site.expectHealthy();
    await site.follow(where, 'member remove');
    site.voters = FOUNDERS;
    await site.expectHealthy();
    expect(await ask('tangaroa client list')).not.toContain('n7');
  });

  test('other settings, another leader, and a move', async () => {
    const where = 'operations#Stop or move a node';
    await site.follow('operations', '--election-timeout');
    await site.follow('operations', '--capacity');
    await site.follow('sharing#What each party may store', '--limit');
    await site.follow(where, 'leader transfer');
    await site.follow(where, 'systemctl stop', 4);
    await operator.typeOn(4, 'ip address flush dev eth0 && ip address add 10.0.1.4/16 dev eth0');
    site.moved.set(4, '10.0.1.4');
    await site.follow(where, 'member move', 4);
    await site.followEtcdLinks(where);
    await site.expectHealthy();
  });

  test('a standby, and its removal', async () => {
    const where = 'operations#Have a standby take over';
    await site.install([6]);
    await site.follow(where, '', 6);
    await site.startService([6]);
    site.standbys = [6];
    await site.expectMembers();
    await site.followEtcdLinks(where, [6]);
    await site.expectHealthy();
    await operator.type(operator.recipe('operations', 'member remove').replaceAll('n7', 'n6'));
    site.standbys = [];
  });

  test.for(onlyIf(hasAuthority))('a certificate from cert issue', async () => {
    await site.follow('tls', 'cert issue till.json');
    await operator.typeOn(PROGRAMS, 'rm kv/ca.pem');
    await operator.type(/^scp .*/mu.exec(operator.recipe('operations', '--client till'))![0]);
    await site.expectMembers(PROGRAMS, 'kv');
  });

  test.for(onlyIf(isEtcd && !hasAuthority))('certificates for an encrypted cluster', async () => {
    const where = 'tls#Add certificates to an encrypted cluster';
    await site.follow(where, 'cert create');
    await site.expectHealthy();
    await site.followForEach(where, 'restart');
    operator.features.add('an authority');
    await expectAllServed();
    await expectCertifiedBy('$TANGAROA_CLUSTER/ca.pem');
  });

  test.for(onlyIf(hasAuthority))('a new root', async () => {
    const where = 'tls#Replace the root';
    await site.follow(where, 'mkdir');
    await site.follow('tls#Distribute the roots');
    await site.followForEach('tls', 'cert accept');
    await site.follow(where, 'till.pem');
    await expectAllServed();
    await site.follow(where, 'sleep');
    await site.follow('tls#Distribute the roots');
    await site.follow(where, 'rm -r');
    await expectAllServed();
    await expectCertifiedBy('new-ca.pem');
  });

  test.for(onlyIf(hasAuthority))("a company's authority", async () => {
    const root = await companyAuthority();
    const app = await companyCertificate(root, 'client/app');
    site.write(WORKSTATION, 'company-ca.pem', root.certificate);
    site.write(WORKSTATION, 'company-app.pem', app.certificate + app.key);
    for (const at of site.voters) {
      const own = await companyCertificate(root, `node/n${at}`, [site.addressOf(at)]);
      site.write(at, 'company.pem', own.certificate);
      site.write(at, 'company.key', own.key);
    }
    const where = 'tls#Change to another authority';
    await site.follow(where, 'cat ');
    await site.follow('tls#Distribute the roots');
    await site.followForEach(where, 'restart');
    await site.follow(where, 'till.pem');
    await site.follow(where, 'mkdir');
    await site.follow('tls#Distribute the roots');
    await expectAllServed();
    await expectCertifiedBy('company-ca.pem');
  });

  test.for(onlyIf(hasAuthority))('the switch to listed keys', async () => {
    const where = 'tls#Switch to listed keys';
    const demand = 'echo TANGAROA_CLIENT_CERTIFICATES=1 >> /etc/default/tangaroa';
    await operator.typeOn(2, `${demand} && systemctl restart tangaroa`);
    await site.follow(where, 'join');
    await site.follow(where, 'change set');
    operator.features.add('encryption');
    await site.followForEach(where, 'restart', [2]);
    await expectAllServed();
  });

  test.for(once)('plain links, and the way back', async () => {
    await ask('tangaroa change set --encrypted no');
    await expectAllServed();
    const doctor = operator.recipe('operations', 'tangaroa doctor').replace('#', '|| true #');
    expect(await operator.type(doctor, 2)).toMatch(/^warning +links .*--encrypted yes$/mu);
    await ask(/`(tangaroa .*?)`/u.exec(sectionOf('tls#Encrypt all links'))![1]!);
    await expectAllServed();
  });

  test.for(once)(
    'certificates below an intermediate authority, which nodes then check',
    async () => {
      const { certificate, key } = await companyAuthority(await companyAuthority());
      site.write(WORKSTATION, 'intermediate.pem', certificate);
      site.write(WORKSTATION, 'intermediate.key', key);
      await site.follow('tls#Use an intermediate authority as the root');
      const where = 'tls#Add certificates to an encrypted cluster';
      await site.follow(where, 'cert create');
      await site.followForEach(where, 'restart');
      await expectAllServed();
      await expectCertifiedBy('intermediate.pem');
      for (const choice of ['no', 'yes']) {
        await ask(`tangaroa change set --encrypted ${choice}`);
        await site.expectHealthy();
      }
    },
  );

  test('sealed values, and a stolen sealing key', async () => {
    const listWithoutKey = async (): Promise<string> => {
      await operator.type('tangaroa gateway --cluster keyless --key reader');
      const listed = await ask('etcdctl get acme/ --prefix');
      await operator.interrupt();
      return listed;
    };
    const stored = (): Promise<string> =>
      isEtcd
        ? listWithoutKey()
        : operator.typeOn(PROGRAMS, 'tangaroa scan --prefix acme/secret --cluster keyless || true');
    const sealingKey = async (): Promise<string> => /sealed1:\w+/u.exec(await stored())![0];
    await operator.typeOn(PROGRAMS, 'cp -a kv keyless');
    await ask('cp -a "$TANGAROA_CLUSTER" keyless');
    await site.put('acme/secret', 'plain');
    await site.follow('sharing', 'seal new');
    await site.follow('sharing#Hide values from the others', 'seal values acme/\n');
    const first = await sealingKey();
    // The hour has not passed, so the thief also has a key that is yet to take effect.
    await expect(site.follow('sharing', 'an hour later')).rejects.toThrow(
      /ended with 7.*again after that time/su,
    );
    for (const words of ['--now', 'scp', 'seal values'])
      await site.follow('sharing#If a sealing key is stolen', words);
    expect(await sealingKey()).not.toBe(first);
    if (!isEtcd)
      expect(await operator.typeOn(PROGRAMS, 'tangaroa get acme/secret --cluster kv')).toBe(
        'plain\n',
      );
    await site.expectHealthy();
  });

  test('a cancelled change', async () => {
    await ask('tangaroa join n9 --address 10.0.0.9:7101 > n9.json');
    await ask('tangaroa member add n9.json --wait 0');
    await site.follow('operations', 'change cancel');
    await site.expectHealthy();
  });

  test('a change that two administrators sign', async () => {
    await operator.type(`tangaroa client add second --role admin
      tangaroa change set --administrators 2 --key admin
      tangaroa client remove till --key admin`);
    const recipe = operator
      .recipe('operations', 'change sign')
      .replaceAll('change-7.json', await ask('ls change-*.json'));
    await operator.typeOn(WORKSTATION, `export TANGAROA_KEY=second\n${recipe}`);
    expect(await ask('tangaroa client list')).not.toContain('till');
    await site.expectMembers();
  });
});

test('every command of these pages has run on some kind of cluster', ({ skip }) => {
  skip(failedKinds.size > 0, 'an earlier step has failed');
  expect(typed.missing).toEqual([]);
});
