/** @module-tag long */
import { readFileSync } from 'node:fs';
import { isDeepStrictEqual } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { NODE_OPCODES } from '../../src/base/node-codes.ts';
import { STATEMENT_KINDS } from '../../src/consensus/model/statement.ts';
import type { Cluster } from './cluster.ts';
import { Exchange } from './exchange.ts';
import { clusterWithReplacedKeys, newCluster } from './founding.ts';
import { trialOfHandshake } from './handshake.ts';
import { QUERIES, type Kind } from './messages.ts';
import { BETWEEN_NODES } from './table/between-nodes.ts';
import { LINKS } from './table/links.ts';
import type { Row, Table } from './table/row.ts';
import { NEVER_ASKED, TO_CLIENTS } from './table/to-clients.ts';
import { TO_NODES } from './table/to-nodes.ts';
import type { Comparison, Trial } from './trial.ts';
import { trialOfExchange } from './variations.ts';

const TABLE: Table = { ...BETWEEN_NODES, ...TO_NODES, ...TO_CLIENTS, ...LINKS };

let cluster: Cluster;
beforeAll(async () => {
  cluster = await clusterWithReplacedKeys();
});

async function trialOf(kind: Kind, options: Row['exchanges'][string]): Promise<Trial> {
  if (!('story' in options)) return trialOfHandshake(options, cluster);
  const where = options.isRaft
    ? newCluster('raft')
    : { ...cluster, hasLinkFrames: kind === 'link-frame' };
  return trialOfExchange(await Exchange.record(kind, options, where));
}

/** The first of these comparisons in which the receiver does not behave as after a loss. */
async function firstEffect(comparisons: readonly Comparison[]): Promise<readonly unknown[] | null> {
  for (const compare of comparisons) {
    const both = await compare();
    if (!isDeepStrictEqual(...both)) return both;
  }
  return null;
}

describe.each(Object.entries(TABLE) as [Kind, readonly Row[]][])('M1, C12: %s', (kind, rows) => {
  for (const { exchanges, checked, free } of rows)
    for (const [name, options] of Object.entries(exchanges))
      test(`${options.to} receives: ${name}`, async () => {
        const trial = await trialOf(kind, options);
        const { kind: signed, ...values } = trial.statement;
        const fields = Object.keys(values);
        expect(signed).toBe(kind);
        expect(fields.filter((field) => !(field in free)).sort()).toEqual(checked.toSorted());
        for (const control of trial.controls)
          expect(await firstEffect([control]), 'the honest exchange has an effect').not.toBeNull();

        const ofFields = fields.map((field) => [field, trial.withField(field)] as const);
        for (const [column, comparisons] of [...ofFields, ...trial.variations]) {
          expect(comparisons.length, `attempts to change ${column}`).toBeGreaterThan(0);
          const effect = await firstEffect(comparisons);
          if (column in free) expect.soft(effect, `${column} is listed as free`).not.toBeNull();
          else expect.soft(effect?.[0], `with a changed ${column}`).toEqual(effect?.[1]);
        }
      });
});

describe('the table', () => {
  test('has every kind of statement', () => {
    const listed = Object.entries(TABLE).filter(([, rows]) => rows.length > 0);
    expect(listed.map(([kind]) => kind).sort()).toEqual(Object.keys(STATEMENT_KINDS).sort());
  });

  const missingIn = (rows: readonly Row[]): readonly string[] => {
    const exchanges = rows.flatMap((row) => Object.values(row.exchanges));
    const listed = exchanges.flatMap((each) => ('story' in each ? (each.query ?? []) : []));
    return QUERIES.filter((query) => !listed.includes(query));
  };

  test('has every query, for nodes and for clients', () => {
    expect(missingIn(TABLE.read)).toEqual([]);
    expect(missingIn(TABLE['read-reply'])).toEqual(NEVER_ASKED);
  });

  test('knows every opcode of the manual', () => {
    const page = readFileSync(
      new URL('../../docs/specification/client-protocol.md', import.meta.url),
      'utf8',
    );
    const section = page.split('\n## ').find((each) => each.startsWith('Queries'));
    const opcodes = new Set(section?.match(/0x[0-9a-f]{2}/gu)?.map(Number));
    expect(opcodes).toEqual(new Set(Object.values(NODE_OPCODES)));
  });
});
