/**
 * M1, D5: one member sends generated messages. Mutants show that these tests notice a missing check.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { containerSizes } from '../../scripts/fuzz/messages/containers.ts';
import { runEpisode } from '../../scripts/fuzz/messages/episode.ts';
import { ALL_KINDS } from '../../scripts/fuzz/messages/generators.ts';
import { Oracles } from '../../scripts/fuzz/messages/oracles.ts';
import {
  makeCluster,
  SETTINGS,
  startCluster,
  type SettingName,
} from '../../scripts/fuzz/messages/settings.ts';
import { coreOf } from '../../scripts/fuzz/messages/faulty-member.ts';
import {
  batchOf,
  entryOn,
  makeTestCluster,
  requestOf,
  termEntryOn,
} from '../../scripts/lib/fixtures/crypto.ts';
import { Random } from '../../src/base/random.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import { encodeLogRecord } from '../../src/storage/log-records.ts';
import { nextConfiguration, signedChange, signedContent, signedReady } from '../support/changes.ts';

// About one episode in six misses a broken B3, and each change of a node's timing draws the episodes again.
test.for([7, 8, 9])(
  'M1, B3: generated messages do no harm in a restored cluster: seed %i',
  async (seed) => {
    const reached = await runEpisode({ seed, setting: 'restored' });
    expect(reached.size).toBeGreaterThan(ALL_KINDS.length / 2);
  },
);

test('M1: every kind reaches a node, and does no harm in any setting', async () => {
  const settings = Object.keys(SETTINGS) as SettingName[];
  const missing = new Set(ALL_KINDS);
  // Some kinds matter only in rare situations, so the search goes on until they have occurred.
  for (let seed = 0; seed < settings.length || (missing.size > 0 && seed < 50); seed++) {
    const reached = await runEpisode({ seed, setting: settings[seed % settings.length]! });
    for (const kind of reached.keys()) missing.delete(kind);
  }
  expect([...missing]).toEqual([]);
});

test('G8: a removed voter reaches nodes, and does no harm', async () => {
  const setting = 'removed voter';
  const { world } = await makeCluster(SETTINGS[setting], 0, new Random(1));
  await startCluster(world, SETTINGS[setting]);
  const { members } = world.history.configuration;
  expect(members.map(({ id }) => world.isHonest(id))).toEqual([true, true, true, true]);
  expect((await runEpisode({ seed: 9, setting })).size).toBeGreaterThan(0);
});

test('D5: no container grows with a flood', async () => {
  const reached = await runEpisode({ seed: 1, setting: 'standby', floods: 'leader' });
  expect(reached.size).toBeGreaterThan(0);
});

test('the search for containers sees private fields', () => {
  class Holder {
    readonly #lists = new Map([['a', [1, 2, 3]]]);
    has = (key: string) => this.#lists.has(key);
  }
  expect([...containerSizes({ holder: new Holder() }, () => false)]).toEqual([
    ['.holder.#lists', 1],
    ['.holder.#lists[]', 3],
  ]);
});

test('negative control: the oracles notice a short quorum that a node sends, and a false request that it stores', async () => {
  const { world } = await makeCluster({}, 3, new Random(1));
  await startCluster(world, {});
  const [node, oracles] = [world.nodes[0]!, new Oracles(world, [])];
  const { deps, newestCommit, chain } = coreOf(node)!.state;
  const commit = { ...newestCommit!, responses: newestCommit!.responses.slice(0, 2) };
  const message = deps.signBody({ kind: 'proof', body: { term: { type: 'genesis' }, commit } });
  expect(() => oracles.checkSent(node.id, message)).toThrow('rejects');
  expect(() => oracles.checkGenuine(message, 'n1 accepts')).toThrow('a short quorum');

  await oracles.audit(node);
  const entry = entryOn(chain.recent.at(-1)!, batchOf(requestOf(makeTestCluster())));
  const [key, value] = encodeLogRecord({ type: 'entry', entry }, world.context.digest);
  await node.directory.log.level.put(key, value!);
  await expect(oracles.audit(node)).rejects.toThrow(`entry ${entry.header.index}`);
});

test('negative control: the oracles notice genuine signatures in the wrong place', async () => {
  const { world } = await makeCluster({}, 3, new Random(1));
  await startCluster(world, {});
  const oracles = new Oracles(world, []);
  const { deps, newestCommit } = coreOf(world.nodes[0]!)!.state;
  const { entry: genesis, configuration: present } = world.genesis;
  const check =
    (entries: readonly Entry[], commit = newestCommit) =>
    () => {
      const body = { entries, headers: [], leader: null, commit };
      oracles.checkGenuine(deps.signBody({ kind: 'entries', body }), 'n1 accepts');
    };
  expect(check([])).not.toThrow();
  expect(check([], { ...newestCommit!, headers: [genesis.header] })).toThrow('another chain');

  const other = makeTestCluster();
  expect(check([termEntryOn(other, genesis, 1)])).toThrow('votes for another base');
  const configuration = { ...present, epoch: 1 as Epoch, clients: [] };
  const change = signedContent(signedChange(other, nextConfiguration(other), ['alice']));
  expect(check([entryOn(genesis, change)])).toThrow('an ordinary client');
  const reason = { type: 'ready', ready: [signedReady(other, other.nodes[0]!)] } as const;
  expect(check([entryOn(genesis, { kind: 'configuration', configuration, reason })])).toThrow(
    'the reason of another change',
  );
});
