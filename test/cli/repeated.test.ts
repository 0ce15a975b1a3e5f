/**
 * Kills each command that changes something at one step after another, repeats it, and repeats it with a corrected
 * flag. Each run must do what it was last told, or refuse and change nothing. The rows share a cluster, in order.
 *
 * @module-tag long
 */
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import type { Command } from 'commander';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { buildCliParser } from '../../src/cli/program.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { memberOf } from '../../src/consensus/model/configuration.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { hasEmptyLog } from '../../src/server/startup/empty-log.ts';
import { readKeysAndGenesis } from '../../src/storage/data-directory.ts';
import { openSealer, readSealingKeyFiles } from '../../src/storage/sealing-files.ts';
import { BackupFixture } from '../backup/backup-fixture.ts';
import { until } from '../support/wait.ts';
import { fakeEnvironment } from './fake-world.ts';
import { runAndKill } from './killed.ts';

let stage: BackupFixture;
let admin: TangaroaClient;
/** The words that stand for values which are known only later, such as `$A` for a free address. */
const variables: Record<string, string> = {};

/** `@name` is a file in the test's directory. */
const wordsOf = (line: string): string[] =>
  line
    .replaceAll(/\$(\w+)/gu, (_, name: string) => variables[name]!)
    .split(' ')
    .map((word) => (word.startsWith('@') ? stage.path(word.slice(1)) : word));
const type = (line: string): Promise<string> => stage.do(...wordsOf(line));
const save = async (file: string, line: string): Promise<void> =>
  writeFileSync(stage.path(file), await type(line));
const read = (file: string): string => readFileSync(stage.path(file), 'utf8');
const json = (file: string) => JSON.parse(read(file)) as Record<'name' | 'publicKey', string>;
const field = async (line: string, name: string): Promise<string> =>
  String((JSON.parse(await type(`${line} --json`)) as Record<string, unknown>)[name]);
const present = () => admin.configuration();
const client = async (name: string) => (await present()).clients.find((each) => each.name === name);
const member = async (id: string) => memberOf(await present(), id);
const keyOf = (request: string): Uint8Array =>
  Uint8Array.from(Buffer.from(json(request).publicKey, 'hex'));
const value = async (key: string): Promise<string> =>
  (await stage.run('get', key)).out.trim() || 'none';

beforeAll(async () => {
  stage = await BackupFixture.make();
  await stage.start('old');
  admin = await stage.client('old', 'admin');
  const ports = await findFreePorts('127.0.0.1', 3);
  for (const [at, name] of ['A', 'B', 'C'].entries()) variables[name] = `127.0.0.1:${ports[at]}`;
});
afterAll(() => stage[Symbol.asyncDispose]());

/** The files that running nodes and all clients write by themselves. */
const BUSY = /^old\/(?:node\d\/(?:log|state|snapshots|promised)|(?:node\d\/)?epochs\.json)/u;

async function everything(): Promise<unknown> {
  const names = readdirSync(stage.cwd, { recursive: true, encoding: 'utf8' }).filter(
    (name) => !BUSY.test(name) && statSync(stage.path(name)).isFile(),
  );
  const { epoch } = await present();
  return { epoch, files: Object.fromEntries(names.map((name) => [name, read(name)])) };
}

interface Row {
  readonly line: string;
  readonly before?: () => Promise<unknown>;
  /** Observes the effect of the command, which must be `first` after the first line and its repetition. */
  readonly effect: () => unknown;
  readonly first: unknown;
  readonly repeated: 'succeeds' | 'is refused';
  /** The line with a corrected flag or argument, and its effect. Without one, it must be refused. */
  readonly corrected?: readonly [line: string, effect?: unknown];
}

const RESTORE = 'restore @backup --to @party --request @party.json --allow-faults 0';

const TABLE: readonly Row[] = [
  {
    line: 'init @one --address a=$A',
    effect: () => [json('one/genesis.json').name, existsSync(stage.path('one/a/node.key'))],
    first: ['tangaroa', true],
    repeated: 'is refused',
    corrected: ['init @one --address a=$A --name shop'],
  },
  {
    line: 'keys generate @x.key --name x',
    effect: () => field('keys show @x.key', 'name'),
    first: 'x',
    repeated: 'is refused',
    corrected: ['keys generate @x.key --name y'],
  },
  {
    line: 'cert create -c @one --trust-domain one',
    effect: () =>
      ['ca.pem', 'ca.key', 'a/tls/issuer.pem', 'clients/admin.pem'].filter(
        (file) => !existsSync(stage.path('one', file)),
      ),
    first: [],
    repeated: 'succeeds',
    corrected: ['cert create -c @one --trust-domain two'],
  },
  {
    before: async () => {
      await save('a.request', 'cert request @one/a');
      await save('a.answer', 'cert issue @a.request -c @one');
    },
    line: 'cert accept @one/a @a.answer',
    effect: () => read('one/a/tls/issuer.pem').includes(read('a.answer').split('\n')[1]!),
    first: true,
    repeated: 'succeeds',
    corrected: ['cert accept @one/a @a.request'],
  },
  {
    line: 'join @n5 --name n5 --address $A',
    effect: async () => /"name":"(\w+)/u.exec(await type('join @n5 --address $A'))?.[1],
    first: 'n5',
    repeated: 'succeeds',
    corrected: ['join @n5 --name n6 --address $A'],
  },
  {
    line: 'join @n5 --client till',
    effect: () => readdirSync(stage.path('n5/clients')).filter((name) => name.endsWith('.key')),
    first: ['till.key'],
    repeated: 'succeeds',
    corrected: ['join @n5 --client till:reader'],
  },
  {
    line: 'cert request @n5 --host a.example',
    effect: () => read('n5/tls/issuer.pem').match(/BEGIN PRIVATE KEY/gu)?.length,
    first: 1,
    repeated: 'succeeds',
    corrected: ['cert request @n5 --host b.example', 1],
  },
  {
    before: async () => {
      await save('n5.json', 'join @n5 --address $A');
      await save('n6.json', 'join @n6 --address $B');
      await type('init @n5 @n5.json @n6.json --name early');
      await stage.start('', ['n5']);
      await stage.stop('', ['n5']);
    },
    line: 'init @n5 @n5.json @n6.json --name first',
    effect: () => [json('n5/genesis.json').name, existsSync(stage.path('n5/log'))],
    first: ['first', false],
    repeated: 'succeeds',
    corrected: ['init @n5 @n5.json @n6.json --name second', ['second', false]],
  },
  {
    before: async () => (variables['FROM'] = await field('change show', 'from')),
    line: 'join @n5 --from $FROM',
    effect: () => read('n5/genesis.json') === read('old/genesis.json'),
    first: true,
    repeated: 'succeeds',
    corrected: [`join @n5 --from $C/${'0'.repeat(64)}`],
  },
  {
    line: 'put acme/a 1',
    effect: () => value('acme/a'),
    first: '1',
    repeated: 'succeeds',
    corrected: ['put acme/a 32 --hex', '2'],
  },
  {
    before: async () => writeFileSync(stage.path('records'), '{"key":"b","value":"1"}\n'),
    line: 'import @records',
    effect: () => value('b'),
    first: '1',
    repeated: 'succeeds',
  },
  { line: 'delete b', effect: () => value('b'), first: 'none', repeated: 'succeeds' },
  {
    line: 'seal new acme/',
    effect: () => readSealingKeyFiles(stage.path('old')).length,
    first: 1,
    repeated: 'is refused',
    corrected: ['seal new acme/ --lost'],
  },
  {
    line: 'seal values acme/',
    effect: async () => [await value('acme/a'), await type('seal values acme/')],
    first: ['2', 'sealed 0 of 1 value\n'],
    repeated: 'succeeds',
  },
  {
    before: async () => (variables['SEALS'] = sealingKeyInUse()),
    line: 'seal rotate acme/',
    effect: () => sealingKeyInUse() === variables['SEALS'],
    first: true,
    repeated: 'succeeds',
    corrected: ['seal rotate acme/ --now', false],
  },
  {
    line: 'backup @backup',
    effect: async () => (await stage.run(...wordsOf('audit @backup'))).code,
    first: 0,
    repeated: 'succeeds',
    corrected: ['backup @backup --key reader'],
  },
  {
    line: 'restore @backup --to @new --address a=$C --allow-faults 0',
    effect: async () => [json('new/genesis.json').name, await hasEmptyLog(stage.path('new/a'))],
    first: ['tangaroa', false],
    repeated: 'is refused',
    corrected: ['restore @backup --to @new --address a=$C --allow-faults 0 --name shop'],
  },
  {
    before: () => save('party.json', 'join @party --address $C'),
    line: RESTORE,
    effect: async () => [
      existsSync(stage.path('party/log')) && !(await hasEmptyLog(stage.path('party'))),
      readSealingKeyFiles(stage.path('party')).length ===
        readSealingKeyFiles(stage.path('old')).length,
    ],
    first: [true, true],
    repeated: 'succeeds',
    corrected: [`${RESTORE} --name shop`],
  },
  {
    line: 'client add shop --role reader',
    effect: () => field('keys check @old/clients/shop.key -c @old', 'listed'),
    first: 'client shop, reader',
    repeated: 'is refused',
    corrected: ['client add shop --role writer'],
  },
  {
    line: 'client role shop writer:a/',
    effect: async () => (await client('shop'))?.role,
    first: 'writer:a/',
    repeated: 'is refused',
    corrected: ['client role shop writer:b/', 'writer:b/'],
  },
  {
    before: () => save('shop.json', 'join @far --client shop'),
    line: 'client replace shop @shop.json',
    effect: async () => String((await client('shop'))?.publicKey) === String(keyOf('shop.json')),
    first: true,
    repeated: 'is refused',
    corrected: ['client replace reader @shop.json'],
  },
  {
    line: 'client remove shop',
    effect: async () => (await client('shop')) === undefined,
    first: true,
    repeated: 'is refused',
    corrected: ['client add other --role reader --key reader'],
  },
  {
    line: 'change set --limit acme/=1MiB',
    effect: async () => (await present()).limits[0]?.bytes,
    first: 2 ** 20,
    repeated: 'is refused',
    corrected: ['change set --limit acme/=2MiB', 2 ** 21],
  },
  {
    line: 'leader transfer node2',
    effect: async () => (await present()).first,
    first: 'node2',
    repeated: 'succeeds',
    corrected: ['leader transfer node3', 'node3'],
  },
  {
    line: 'member add @n6.json --standby --dead-after 1h',
    effect: async () => (await present()).deadAfterMs,
    first: 3_600_000,
    repeated: 'is refused',
    corrected: ['member add @n6.json --standby --dead-after 2h'],
  },
  {
    line: 'member move n6 $C',
    effect: async () => (await member('n6'))?.address === variables['C'],
    first: true,
    repeated: 'is refused',
    corrected: ['member add @n6.json --wait 0'],
  },
  { line: 'member remove n6', effect: () => member('n6'), first: null, repeated: 'is refused' },
  {
    line: 'member replace node4 @n5.json --wait 0',
    effect: async () => (await present()).target,
    first: ['n5', 'node1', 'node2', 'node3'],
    repeated: 'is refused',
    corrected: ['member rotate-key node1'],
  },
  {
    line: 'change cancel',
    effect: async () => (await present()).target,
    first: null,
    repeated: 'is refused',
  },
  {
    before: async () => {
      await type('client add second --role signer');
      await type('change set --administrators 2');
    },
    line: 'client add late --role reader --output @late.json',
    effect: () => type('change show @late.json').then((text) => text.split(': ')[1]),
    first: 'client late is reader\n',
    repeated: 'is refused',
    corrected: ['client add later --role reader --output @late.json'],
  },
  {
    line: 'member rotate-key node2 --output @rotate.json',
    effect: () => holdsNextKeyOf('rotate.json'),
    first: true,
    repeated: 'is refused',
    corrected: ['member rotate-key node2 --output @other.json', true],
  },
  {
    line: 'change sign @rotate.json --key second',
    effect: () => field('change show @rotate.json', 'missing'),
    first: '0',
    repeated: 'succeeds',
    corrected: ['change sign @rotate.json --key reader'],
  },
  {
    before: async () => (variables['KEY'] = String((await member('node2'))?.publicKey)),
    line: 'change submit @rotate.json',
    effect: async () => {
      await type('change show --wait 1m');
      const hasNewKey = async (): Promise<boolean> => {
        await present();
        return String((await nodeKeys()).present.publicKey) !== variables['KEY'];
      };
      await until(hasNewKey, { what: 'node2 to use its new key' });
      return (await present()).target;
    },
    first: null,
    repeated: 'is refused',
    corrected: ['change submit @other.json'],
  },
];

const sealingKeyInUse = (): string =>
  openSealer(stage.path('old')).keyFor(Buffer.from('acme/a'))!.id;
const nodeKeys = async () => (await readKeysAndGenesis(stage.path('old/node2'))).keys;

async function holdsNextKeyOf(file: string): Promise<boolean> {
  const { configuration } = await admin.readChange(read(file));
  return (await nodeKeys()).pairOf(memberOf(configuration, 'node2')?.nextKey) !== null;
}

/** Runs a line, and checks that a refusal changes nothing. */
async function outcomeOf(line: string): Promise<Row['repeated']> {
  const before = await everything();
  const { code, err } = await stage.run(...wordsOf(line));
  if (code === 0) return 'succeeds';
  expect(code, err).not.toBe(1);
  expect(await everything(), err).toEqual(before);
  return 'is refused';
}

test.each(TABLE)('$line', async ({ before, line, effect, first, repeated, corrected }) => {
  await before?.();
  const env = { TANGAROA_CLUSTER: stage.path('old'), TANGAROA_TIMEOUT: '1m' };
  let steps = 0;
  while (await runAndKill(wordsOf(line), steps, { env })) steps += 1 + (steps >> 4);
  expect(steps, 'the kills').toBeGreaterThan(0);
  expect(await effect(), 'after the kills').toEqual(first);
  expect(await outcomeOf(line)).toBe(repeated);
  expect(await effect(), 'after the repetition').toEqual(first);
  if (corrected === undefined) return;
  expect(await outcomeOf(corrected[0])).toBe(corrected.length > 1 ? 'succeeds' : 'is refused');
  expect(await effect(), 'after the correction').toEqual(corrected[1] ?? first);
});

test('a change that names a key which its node has discarded is shown as waiting', async () => {
  const fresh = await field('keys generate @lost.key', 'publicKey');
  const { text } = await admin.prepareChange({ type: 'rotate-key', id: 'node3', publicKey: fresh });
  writeFileSync(stage.path('lost.json'), text);
  await type('change sign @lost.json --key second');
  await type('change submit @lost.json --wait 0');
  expect(await type('why stalled')).toMatch(/waits for node3.*does not hold its next key/u);
  expect(await type('change show')).toMatch(/^node3.*does not hold its next key/mu);
  await stage.stop('old', ['node4']);
  await expect
    .poll(() => type('why stalled'), { timeout: 60_000 })
    .toContain('no other voter may fail');
});

test('the table has every command that changes something', async () => {
  const readers = `doctor,status,why,explain,member list,client list,change show,evidence list,evidence show,\
evidence verify,evidence watch,receipt verify,get,history,scan,read,export,watch,audit,keys show,keys check,cert issue,completion`;
  // Servers have their tests in test/cluster. An increment, transaction, proposal or lock is meant to apply each time (C2 covers
  // retries), and `evidence export` only creates a file that must not exist.
  const others = 'dev,start,gateway,increment,propose,txn,lock,evidence export';
  const namesOf = ({ commands }: Command): string[] =>
    commands.flatMap((each) =>
      each.commands.length === 0
        ? each.name()
        : namesOf(each).map((name) => `${each.name()} ${name}`),
    );
  const all = namesOf(await buildCliParser(fakeEnvironment({}).world, '1.2.3'));
  const missing = all.filter((name) =>
    TABLE.every(({ line }) => !`${line} `.startsWith(`${name} `)),
  );
  expect(missing.sort()).toEqual(`${readers},${others}`.split(',').sort());
});
