/** B7: compares the rows of a replay with those of the simulator's model, on logs that traitors have helped to make. */
import { expect, test } from 'vitest';
import { memoryDatabase } from '../../scripts/lib/fixtures/machine.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { KeyValueModel } from '../../scripts/sim/simulator/checkers/model.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import { ChangeReplay } from '../../src/backup/history/replay.ts';
import { toHex } from '../../src/base/bytes.ts';
import type { Configuration } from '../../src/consensus/model/configuration.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import { decodeCommand } from '../../src/key-value/command.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import type { ExpiringValue } from '../../src/key-value/value.ts';
import { toEntryToExecute } from '../../src/replica/machine-entry.ts';

const ALL = { start: new Uint8Array(), end: null };

const text = (stored: ExpiringValue | null | undefined): string =>
  !stored ? 'none' : typeof stored.value === 'bigint' ? `#${stored.value}` : toHex(stored.value);

async function committedLog(seed: number): Promise<readonly Entry[]> {
  const entries: Entry[] = [];
  const attacks = ['old-requests', 'equivocate'];
  const fixed = {
    ...NO_PLAN_OVERRIDES,
    nodes: 4,
    traitors: 1,
    attacks,
    watches: true,
    changes: true,
  };
  await runSeed(seed, NODE_RUNTIME, { ...fixed, without: ['etcd'] }, (world: SimCluster) => {
    entries[0] = world.genesis.entry;
    world.checkers.add({
      name: 'agreement',
      committed: (_, all) => {
        for (const entry of all) entries[entry.header.index - 1] = entry;
      },
    });
  });
  return entries;
}

/** Returns what the log has shown. */
async function compare(entries: readonly Entry[]) {
  const configurations = entries.flatMap(({ content }): Configuration[] =>
    content.kind === 'configuration' ? [content.configuration] : [],
  );
  const epochs = { configurationOf: (epoch: number) => configurations[epoch]! };
  const database = memoryDatabase();
  await database.open();
  const replay = new ChangeReplay({
    database,
    machine: keyValueMachine(),
    service: 'key-value',
    epochs,
  });
  const model = new KeyValueModel();
  const seen = { rows: 0, expiries: 0, repeats: 0 };
  for (const entry of entries) {
    const { requests, forgotten, index, timestamp } = toEntryToExecute(
      entry,
      epochs.configurationOf(entry.header.epoch),
    );
    const values = new Map<string, ExpiringValue | null>(model.cells);
    model.applyEntry([], [], index, timestamp);
    const present = new Set(model.cells.keys());
    // The model reads the commands of a request just before it runs them, which shows where its writes begin.
    const firstWrites: number[] = [];
    const decoded = requests.map((request, at) => ({
      ...request,
      get commands() {
        firstWrites[at] = model.written.length;
        return request.commands
          .map((bytes) => decodeCommand(bytes))
          .map((one) => (one.ok ? one.value : null));
      },
    }));
    const outcomes = model.applyEntry(decoded, forgotten, index, timestamp);
    seen.repeats += outcomes.filter((outcome) => outcome.index > 0 && outcome.index < index).length;
    const expected = model.written.flatMap(([key, cell], at) => {
      // The model also lists the deletion of a key that does not exist, which changes nothing.
      if (cell === null && !present.delete(key)) return [];
      if (cell !== null) present.add(key);
      const { client } = requests[firstWrites.findLastIndex((first) => first <= at)]!;
      return [`${client} ${key} ${text(cell)}`];
    });
    const changes = await replay.apply(entry, ALL);
    for (const { key, before, after } of changes) {
      expect(text(before)).toBe(text(values.get(toHex(key))));
      values.set(toHex(key), after);
    }
    const written = changes.filter(({ cause }) => cause === 'write');
    expect(
      written.map(
        ({ author, key, after }) => `${author?.request.client} ${toHex(key)} ${text(after)}`,
      ),
    ).toEqual(expected);
    // No expiry is left out either.
    expect(new Set([...values].flatMap(([key, value]) => (value ? [key] : [])))).toEqual(
      new Set(model.cells.keys()),
    );
    seen.rows += changes.length;
    seen.expiries += changes.length - written.length;
  }
  return seen;
}

test(
  'B7: the rows are those of the committed log, also if a leader orders requests again',
  { tags: 'long' },
  async () => {
    const total = { rows: 0, expiries: 0, repeats: 0 };
    for (let seed = 1; seed <= 6; seed++) {
      const seen = await compare(await committedLog(seed));
      for (const name of ['rows', 'expiries', 'repeats'] as const) total[name] += seen[name];
    }
    expect(Math.min(...Object.values(total))).toBeGreaterThan(0);
  },
);
