/**
 * Tests `tangaroa member`, `client`, `leader`, `change` and `join`, on a cluster of fake nodes.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { writeKeyFile } from '../../src/storage/key-files.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { AdminCommandFixture } from './fake-cluster.ts';

let stage: AdminCommandFixture;
beforeEach(async () => {
  stage = await AdminCommandFixture.make();
});
afterEach(() => stage[Symbol.dispose]());

/** The request of the fake node n5, in a file. */
async function requestOfFifth(): Promise<string> {
  const directory = stage.path('n5');
  mkdirSync(directory);
  const key = { kind: 'node', name: 'n5', secretKey: testSecretKey(4) } as const;
  await writeKeyFile(stage.path('n5/node.key'), key);
  const file = stage.path('n5.json');
  writeFileSync(file, await stage.out('join', directory, '--address', '127.0.0.1:7005'));
  return file;
}

const FOUR = 'n1, n2, n3 and n4';
const WEAKER =
  'it would leave 3 voters: the tolerated faults fall from 1 to 0; add one first, or pass --allow-faults 0';

describe('client', () => {
  test('add creates a working key on this host; role and remove change the list', async () => {
    const added = await stage.run('client', 'add', '--role=writer', 'shop');
    expect(added).toEqual({
      code: 0,
      out: 'epoch 1: client shop is writer\n',
      err: 'its key: c/clients/shop.key\n',
    });
    expect(await stage.out('put', 'a', 'b', '--key', 'shop')).toMatch(/^\d+\.0\n$/u);
    const role = await stage.out('client', 'role', 'shop', 'reader');
    expect(role).toBe('epoch 2: client shop is reader\n');
    expect(await stage.out('client', 'list')).toMatch(/^shop {4}reader {7}1 {2}[0-9a-f]{16}$/mu);
    expect(await stage.out('client', 'remove', 'shop')).toBe('epoch 3: client shop is removed\n');
    expect(stage.cluster.present.clients.map(({ name }) => name)).toEqual(['alice', 'root']);
    const { err } = await stage.run('client', 'add', '--role=writer', 'shop');
    expect(err).toContain('this key is new, because the earlier one was removed');
  });

  test('a client with a key from another host asks to join, and learns which files it needs', async () => {
    const asked = await stage.run('join', stage.path('far'), '--client', 'shop');
    expect(asked.out).not.toContain(
      readFileSync(stage.path('far/clients/shop.key'), 'utf8').slice(30, 60),
    );
    writeFileSync(stage.path('shop.json'), asked.out);
    const added = await stage.run('client', 'add', stage.path('shop.json'), '--role', 'reader');
    expect(added.out).toBe('epoch 1: client shop is reader\n');
    expect(added.err).toBe(
      'shop may begin: copy c/genesis.json and c/epochs.json into its cluster directory first, unless it uses c\n',
    );
    // A user who has lost the request gets one with the same key again.
    const [, key = ''] = /"publicKey":"([0-9a-f]+)"/u.exec(asked.out) ?? [];
    expect(await stage.out('join', stage.path('far'), '--client', 'shop')).toContain(key);
    for (const name of ['genesis.json', 'epochs.json'])
      writeFileSync(stage.path(`far/${name}`), readFileSync(stage.path(`c/${name}`)));
    const far = ['--cluster', stage.path('far')];
    expect(await stage.run('get', 'nothing', ...far)).toMatchObject({ code: 4 });
  });

  test('its key file gets a folder if the cluster has none', async () => {
    const admin = stage.path('root.key');
    renameSync(stage.path('c/clients/root.key'), admin);
    rmSync(stage.path('c/clients'), { recursive: true });
    const { err } = await stage.run('client', 'add', '--role=writer', 'shop', '--key', admin);
    expect(err).toBe('its key: c/clients/shop.key\n');
    expect(existsSync(stage.path('c/clients/shop.key'))).toBe(true);
  });

  test('a client that returns with another key keeps its role', async () => {
    await stage.run('client', 'add', 'shop', '--role', 'reader');
    const file = stage.path('shop.json');
    writeFileSync(file, await stage.out('join', stage.path('far'), '--client', 'shop'));
    const refused = await stage.run('client', 'add', '--role=writer', file);
    expect(refused.err).toMatch(/tangaroa client replace --cluster \S+ shop REQUEST/u);
    const replaced = await stage.run('client', 'replace', 'shop', file);
    expect(replaced.out).toBe('epoch 2: client shop has another key, and is reader\n');
    expect(replaced.err).toContain('shop may begin: copy c/genesis.json and c/epochs.json');
    await stage.out('client', 'remove', 'shop');
    expect((await stage.run('client', 'add', '--role=reader', file)).code).toBe(3);
    writeFileSync(file, await stage.out('join', stage.path('farther'), '--client', 'shop'));
    const written = await stage.out('client', 'add', file, '--role', 'writer');
    expect(written).toBe('epoch 4: client shop is writer\n');
  });

  test('P1: add refuses without a role, also for a former client, and makes no key', async () => {
    await stage.out('client', 'remove', 'alice');
    for (const name of ['shop', 'alice']) {
      const { code, err } = await stage.run('client', 'add', name);
      expect([code, err]).toEqual([2, expect.stringContaining('--role')]);
    }
    expect(existsSync(stage.path('c/clients/shop.key'))).toBe(false);
  });

  test('a client that is listed already is refused, and gets no key', async () => {
    await stage.run('client', 'add', '--role=writer', 'shop');
    const again = await stage.run('client', 'add', '--role=writer', 'shop');
    expect(again).toMatchObject({ code: 3, out: '' });
    expect(again.err).toContain("client 'shop' is listed already with this key, as writer");
    rmSync(stage.path('c/clients/shop.key'));
    const other = await stage.run('client', 'add', '--role=writer', 'shop');
    expect(other.err).toContain("there is already a client 'shop': choose another name");
    const last = await stage.run('client', 'remove', 'root');
    expect(last.err).toContain('no administrator would remain');
    const dry = await stage.run('client', 'add', '--role=writer', 'other', '--dry-run');
    expect(dry.out).toBe('would make epoch 2: client other is writer\n');
    expect(existsSync(stage.path('c/clients/other.key'))).toBe(false);
  });
});

describe('a prefix that looks like a pattern', () => {
  const doubt =
    'acme/* is taken literally, not as a pattern: for all keys that begin with acme/, write acme/';

  test.each([
    ['client', 'add', 'shop', '--role', 'writer:acme/*'],
    ['client', 'role', 'alice', 'reader:acme/*'],
    ['change', 'set', '--limit', 'acme/*=1MiB'],
    ['change', 'set', '--limit', 'acme/*=1MiB', '--dry-run'],
    ['change', 'set', '--limit', 'acme/*=1MiB', '--json'],
  ])('%s %s is accepted with a warning', async (...args) => {
    const { code, out, err } = await stage.run(...args);
    expect(code).toBe(0);
    expect(args.includes('--json') ? out : err).toContain(`warning: ${doubt}`);
    // Later changes do not repeat the warning.
    const { err: later } = await stage.run('client', 'add', '--role=writer', 'other');
    expect(later).not.toContain(args.includes('--dry-run') ? 'warning' : doubt);
  });

  test('commands explain a prefix without keys, and a key that looks like a pattern', async () => {
    const { err } = await stage.run('scan', '--prefix', 'acme/*', '--key', 'root');
    expect(err).toBe(`no keys match: ${doubt}\n`);
    expect((await stage.run('export', '--prefix', 'acme/*', '--key', 'root')).err).toContain(doubt);
    for (const command of ['get', 'delete'])
      expect((await stage.run(command, 'acme/*', '--key', 'root')).err).toContain('--prefix acme/');
  });

  test('commands warn about a limit or a role that ends within a word', async () => {
    const { err } = await stage.run('change', 'set', '--limit', 'acme=1MiB');
    expect(err).toContain('warning: acme also covers acme2');
    const shop = await stage.run('client', 'add', 'shop', '--role', 'writer:acme');
    expect(shop.err).toContain('warning: acme also covers acme2');
    const made = await stage.run('init', stage.path('new'), '--client', 'a:writer:b*,o:admin');
    expect(made.err).toContain('warning: b* is taken literally');
  });
});

describe('member', () => {
  test('list shows the state of the nodes, and why none can be removed', async () => {
    stage.cluster.node(3).stop();
    const { out, err } = await stage.run('member', 'list');
    expect(out).toMatch(/^n1 {4}127\.0\.0\.1:7001 {2}leader {7}0 {2}[0-9a-f]{16} .* up +no$/mu);
    expect(out).toMatch(/^n3 .* silent +no$/mu);
    expect(err).toBe(
      `n3 does not answer (connection refused)\nno other voter may fail: 3 of 4 are healthy, and all are needed\n${FOUR} cannot be removed: ${WEAKER}\n`,
    );
    // With three of four nodes the cluster works, but `why` still names the missing one.
    const why = await stage.out('why', 'stalled');
    expect(why).toMatch(
      /^nothing is stalled: .*; n3 does not answer \(connection refused\); no other voter may fail/u,
    );
    const json = JSON.parse(await stage.out('member', 'list', '--json')) as { nodes: unknown[] };
    expect(json.nodes[2]).toMatchObject({
      id: 'n3',
      standing: 'voter',
      joined: '0',
      health: 'silent',
      removable: false,
      whyNotRemovable: WEAKER,
    });
  });

  test('add waits until the new node votes, and names the files that the node needs', async () => {
    const file = await requestOfFifth();
    stage.cluster.steps = false;
    const waiting = await stage.run('member', 'add', file, '--wait', '0');
    expect(waiting).toEqual({
      code: 0,
      out: 'epoch 1: n5 is to vote\n',
      err: 'n5 may start: copy c/genesis.json and c/epochs.json into its data directory first\n',
    });
    const silent = await stage.run('change', 'show', '--wait', '5s');
    expect(silent).toMatchObject({ code: 11, out: 'epoch 1: n5 is to vote\n' });
    expect(silent.err).toContain('n5: it does not answer (connection refused)\n');
    expect(silent.err).toMatch(/change cancel --cluster \S+ reverts it\n$/u);
    stage.cluster.join();
    stage.cluster.step();
    const done = await stage.run('change', 'show', '--wait', '1m', '--json');
    const changes = ['n1, n2, n3, n4 and n5 vote; f is 1'];
    const [first = ''] = done.out.split('\n');
    expect(JSON.parse(first)).toEqual({ step: 'epoch', epoch: '2', changes });
  });

  test('cancel ends a change whose new node is gone', async () => {
    await stage.run('member', 'replace', 'n1', await requestOfFifth(), '--wait', '0');
    stage.cluster.node(2).stop();
    const { out, err } = await stage.run('change', 'show');
    expect(out).toMatch(/^epoch 1, since \S+Z: n5 is to vote; n1 is to leave \(by \S+\)\n/u);
    expect(out).toContain('n5: it does not answer');
    // n2 is down, and has all its files.
    expect(err).toMatch(/^n5 may start: copy .*\nothers fetch .* --from \S+\n$/u);
    expect(await stage.out('change', 'cancel')).toBe(`epoch 2: the voters stay: ${FOUR}\n`);
    expect((await stage.run('change', 'cancel')).err).toContain('no change of voters is under way');
  });

  test('a request is refused once its node was removed, also when certificates are issued', async () => {
    const file = await requestOfFifth();
    await stage.out('member', 'add', file, '--standby');
    await stage.out('member', 'remove', 'n5');
    for (const words of [
      ['member', 'add'],
      ['member', 'replace', 'n1'],
      ['cert', 'issue'],
    ]) {
      const { code, err } = await stage.run(...words, file);
      expect(code).toBe(3);
      expect(err).toContain('n5.json is out of date: its key belonged to n5');
      expect(err).toContain('tangaroa join in an empty directory');
    }
  });

  test('remove says that the client with the name of the node can still write', async () => {
    await stage.out('client', 'add', '--role=writer', 'n4');
    const { err } = await stage.run('member', 'remove', 'n4', '--allow-faults', '0');
    expect(err).toContain('client n4 can still write with its key. To revoke it:\n');
    expect(err).toContain('tangaroa client remove --cluster c n4\n');
    expect((await stage.run('client', 'remove', 'n4')).code).toBe(0);
  });

  test('remove refuses to weaken the cluster, names the flag that allows it, and accepts this', async () => {
    const refused = await stage.run('member', 'remove', 'n4');
    expect(refused).toMatchObject({ code: 3, out: '' });
    expect(refused.err).toContain(WEAKER);
    const { out } = await stage.run('member', 'remove', 'n4', '--allow-faults', '0');
    expect(out).toBe('epoch 1: n4 is to leave\nepoch 2: n1, n2 and n3 vote; f is 0\n');
  });

  test('G4: rotate-key lists no key without a proof that the node holds it', async () => {
    const { publicKey } = stage.cluster.present.members[0]!;
    stage.cluster.node(2).nextKeyAnswer = Uint8Array.of(...publicKey, ...new Uint8Array(64));
    const { err } = await stage.run('member', 'rotate-key', 'n2');
    expect(err).toContain('n2 reports a next key, but does not prove that it holds it');
  });

  test('rotate-key needs the node, and gives it the key that it makes', async () => {
    const { out } = await stage.run('member', 'rotate-key', 'n2');
    const [, key] = /^epoch 1: n2 will have the key ([0-9a-f]{16})\n/u.exec(out) ?? [];
    expect(out).toContain(`epoch 2: n2 has the key ${key}\n`);
    stage.cluster.node(3).stop();
    const silent = await stage.run('member', 'rotate-key', 'n3');
    expect(silent).toMatchObject({ code: 6, out: '' });
    expect(silent.err).toContain('tangaroa member replace --cluster c n3 REQUEST');
    expect((await stage.run('member', 'rotate-key', 'n9')).err).toContain("no voter 'n9'");
  });

  test('a standby joins at once, and can become a voter by its name', async () => {
    const file = await requestOfFifth();
    stage.cluster.join();
    const added = await stage.out('member', 'add', file, '--standby', '--dead-after', '3m');
    const takes = 'a standby takes the place of a voter that is silent for 3 min';
    expect(added).toBe(`epoch 1: n5 stands by; ${takes}\n`);
    expect((await stage.run('member', 'list')).err).toContain('n5 may replace');
    expect((await stage.run('member', 'list')).err).not.toContain('convicted');
    const convicted = await stage.out('change', 'set', '--replace-convicted', 'yes');
    expect(convicted).toContain('a standby takes the place of a voter that is convicted');
    expect((await stage.run('member', 'list')).err).toContain('for 3 min, or is convicted');
    expect(await stage.out('change', 'set', '--dead-after', 'never')).toContain('no standby takes');
    const votes = await stage.out('member', 'replace', 'n4', 'n5');
    expect(votes).toContain('epoch 5: n1, n2, n3 and n5 vote; f is 1\n');
    const alone = await stage.run('member', 'add', file, '--dead-after', '3m');
    expect(alone).toMatchObject({ code: 2 });
  });

  test('G10: a suspended node becomes a standby with the key that it has prepared', async () => {
    const { voters } = stage.cluster.present;
    stage.cluster.enter({ voters: voters.slice(0, 3), suspended: voters.slice(3) });
    const shown = await stage.run('change', 'show');
    expect(shown.err).toContain('tangaroa member rotate-key --cluster c n4');
    expect((await stage.run('why', 'stalled')).out).toContain('n4 is convicted');
    expect(await stage.out('member', 'rotate-key', 'n4')).toMatch(
      /^epoch 2: n4 stands by; n4 has the key [0-9a-f]{16}\n$/u,
    );
  });

  test('move notifies all nodes of the new address', async () => {
    const moved = await stage.run('member', 'move', 'n4', 'localhost:7104');
    expect(moved.out).toBe('epoch 1: n4 is at localhost:7104\n');
    expect(moved.err).toContain('n4 may start: copy c/genesis.json and c/epochs.json');
    expect((await stage.run('member', 'move', 'n4', 'nowhere')).code).toBe(2);
  });
});

test('leader transfer hands over to the named node, or to the next one', async () => {
  expect(await stage.out('leader', 'transfer', 'n3')).toBe('epoch 1: n3 leads\n');
  expect(await stage.out('leader', 'transfer')).toBe('epoch 2: n4 leads\n');
  expect((await stage.run('leader', 'transfer', 'n9')).err).toContain(
    'choose one of n1, n2, n3, n4',
  );
});

test('leader transfer names the node that really leads, and fails if another one was named', async () => {
  stage.cluster.node(2).stop();
  expect(await stage.out('leader', 'transfer')).toBe('epoch 1: n3 leads\n');
  const { code, out, err } = await stage.run('leader', 'transfer', 'n2');
  expect([code, out]).toEqual([6, '']);
  expect(err).toContain('n2 has not taken over in epoch 2: n3 leads');
  expect(await stage.out('change', 'show', '--wait', '10s')).toContain('epoch 2: n3 leads');
});

describe('join', () => {
  const join = (...args: readonly string[]) => stage.run('join', ...args);

  test.each([
    [['n6'], 2, 'a node needs --address host:port'],
    [['n6', '--address', 'here'], 2, "'here' is not an address"],
    [['N 6', '--address', 'h:1'], 2, 'give one with --name'],
    [['n6', '--client', 'A b'], 2, 'is not a valid name for a client'],
  ])('%j is refused, and creates nothing', async ([name = '', ...args], code, reason) => {
    const ran = await join(stage.path(name), ...args);
    expect(ran).toMatchObject({ code, out: '' });
    expect(ran.err).toContain(reason);
    expect(existsSync(stage.path(name))).toBe(false);
  });

  test('a key that has signed is not reused for another log', async () => {
    mkdirSync(stage.path('n6/log'), { recursive: true });
    const { code, err } = await join(stage.path('n6'), '--address', 'h:1');
    expect([code, err]).toEqual([8, expect.stringContaining('a node has already run in n6')]);
  });

  test('a changed or invalid request is refused with the reason', async () => {
    const file = await requestOfFifth();
    const text = readFileSync(file, 'utf8');
    const add = async (content: string | Uint8Array, ...command: readonly string[]) => {
      writeFileSync(file, content);
      const words = command.length === 0 ? ['member', 'add'] : command;
      return (await stage.run(...words, file, '--dry-run')).err;
    };
    expect(await add(text.replace('7005', '7006'))).toContain('its signature is invalid');
    expect(await add(text.slice(0, 90))).toContain('it ends unexpectedly');
    expect(await add('')).toContain(
      'n5.json is not the join request of a node: not JSON: it is empty',
    );
    expect(await add('x'.repeat(20_000))).toContain('more than 16384 bytes');
    expect(await add(text, 'client', 'add', '--role=reader')).toContain('use tangaroa member add');
    // The file as some editors and shells save it.
    const accepted = /^key of node n5 +- +[0-9a-f]{32}$/mu;
    expect(await add(`\ufeff\r\n${text.replaceAll(',', ',\r\n ')}\r\n`)).toMatch(accepted);
    expect(await add(Buffer.from(`\ufeff${text}`, 'utf16le'))).toMatch(accepted);
  });
});

describe('several administrators', () => {
  beforeEach(async () => {
    stage[Symbol.dispose]();
    stage = await AdminCommandFixture.make(2);
  });

  test('sign one file one after another, and the change takes effect only then', async () => {
    const file = stage.path('change.json');
    const first = await stage.out(
      'client',
      'add',
      '--role=writer',
      'shop',
      '--output',
      file,
      '--key',
      'root',
    );
    expect(first).toBe(
      'change.json: client shop is writer\nsigned by root; more signatures are needed (1): tangaroa change sign change.json\n',
    );
    const twice = await stage.run(
      'client',
      'add',
      '--role=writer',
      'till',
      '--output',
      file,
      '--key',
      'root',
    );
    expect(twice.err).toContain(
      'exists already, and is not overwritten; choose another file with --output',
    );
    const early = await stage.run('change', 'submit', file);
    expect(early).toMatchObject({ code: 7, out: '' });
    expect(early.err).toContain('1 more administrator must sign it');
    const shown = await stage.run('change', 'show', file);
    expect(shown.out).toBe('would make epoch 1: client shop is writer\n');
    expect(shown.err).toMatch(/^key of client shop +- +[0-9a-f]{32}$/mu);
    const second = await stage.out('change', 'sign', file, '--key', 'alice');
    expect(second).toContain('signed by alice and root; that is enough');
    expect(await stage.run('change', 'submit', file)).toEqual({
      code: 0,
      out: 'epoch 1: client shop is writer\n',
      err: 'the key of shop: c/clients/shop.key\n',
    });
    const again = await stage.run('change', 'submit', file);
    expect(again.err).toContain('this change already took effect in epoch 1');
  });

  test('see the consequences of a change when the first of them proposes it', async () => {
    const to = (name: string) => ['--output', stage.path(name), '--key', 'root'];
    const moved = await stage.run('member', 'move', 'n4', 'localhost:7104', ...to('a.json'));
    expect(moved.err).toContain(
      'once the change has taken effect:\nn4 may start: copy c/genesis.json',
    );
    const added = await stage.run('client', 'add', '--role=writer', 'shop', ...to('b.json'));
    expect(added.err).toContain('once the change has taken effect:\nits key: c/clients/shop.key\n');
    const set = await stage.run('change', 'set', '--administrators', '1', ...to('c.json'));
    expect(set.err).not.toContain('once the change has taken effect');
  });

  test('see on standard error what they sign in a pipe', async () => {
    const first = await stage.run(
      'client',
      'add',
      '--role=writer',
      'shop',
      '--output',
      '-',
      '--key',
      'root',
    );
    stage.stdin = first.out;
    const sign = ['change', 'sign', '-', '--key', 'alice'];
    const second = await stage.run(...sign);
    await stage.out(...sign, '--output', stage.path('signed.json'));
    const out = readFileSync(stage.path('signed.json'), 'utf8');
    expect(second).toMatchObject({ code: 0, out });
    expect(await stage.run(...sign, '--json')).toEqual({ code: 0, out, err: '' });
    expect(second.err).toContain('signed by alice and root: client shop is writer\n');
    expect(first.err).toContain('signed by root: client shop is writer\n');
    for (const { err } of [first, second])
      expect(err).toMatch(/^key of client shop +- +[0-9a-f]{32}$/mu);
  });

  test('sign through links and pipes, which stay', async () => {
    const [file, link, pipe] = [stage.path('a.json'), stage.path('link'), stage.path('pipe')];
    await stage.out('client', 'add', '--role=writer', 'shop', '--output', file, '--key', 'root');
    const first = readFileSync(file, 'utf8');
    const sign = (...args: string[]) => stage.out('change', 'sign', '--key', 'alice', ...args);
    const signed = await sign(file, '--output', '-');
    symlinkSync('a.json', link);
    await sign(link);
    expect([lstatSync(link).isSymbolicLink(), readFileSync(file, 'utf8')]).toEqual([true, signed]);
    // Like /dev/stdout, which a failing test must not replace.
    symlinkSync('/dev/fd/1', stage.path('stdout'));
    writeFileSync(file, first);
    expect(await sign(file, '--output', stage.path('stdout'))).toBe(signed);
    execFileSync('mkfifo', [pipe]);
    const [printed] = await Promise.all([sign(pipe), writeFile(pipe, first)]);
    expect([lstatSync(pipe).isFIFO(), printed]).toEqual([true, signed]);
    expect(await sign('--help')).toMatch(/default:\s+the\s+file\s+itself/u);
  });

  test('sign separate copies of one file', async () => {
    const [a, b] = [stage.path('a.json'), stage.path('b.json')];
    const late = stage.path('c.json');
    await stage.out('leader', 'transfer', 'n3', '-o', late, '--key', 'root');
    await stage.out('change', 'set', '--administrators', '1', '-o', a, '--key', 'root');
    const signed = await stage.out('change', 'sign', a, '-o', b, '--key', 'alice');
    expect(signed).toContain('b.json');
    const one = 'epoch 1: one administrator is enough for a change\n';
    expect(await stage.out('change', 'submit', a, b)).toBe(one);
    const { err } = await stage.run('change', 'submit', late);
    expect(err).toMatch(
      /it was prepared for epoch 0, but the current epoch is 1.*prepare it again/u,
    );
    expect(await stage.out('client', 'remove', 'alice')).toContain('epoch 2');
  });
});
