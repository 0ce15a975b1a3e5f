/** @module-tag long */
import { pbkdf2Sync } from 'node:crypto';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';
import { ETCD_COSTS } from '../../bench/costs/etcd.ts';
import { costRows, operation, type CostService } from '../../bench/costs/growth.ts';
import { KEY_VALUE_COSTS } from '../../bench/costs/key-value.ts';
import { costsReport, measureCosts } from '../../bench/reports/costs.ts';
import type { RawContext } from '../../src/machine/raw.ts';
import { resultOf } from './results.ts';

const burn = (units: number): unknown => pbkdf2Sync('', '', 20_000 * units, 32, 'sha256');
const hold = (units: number, { state }: RawContext): unknown =>
  state.put(Uint8Array.of(1), new Uint8Array(units << 21));

/** A service whose command costs the product of its two dimensions. */
function service(name: string, work: typeof hold, isCharged: boolean): CostService {
  const apply = ([, rows = 0, columns = 0]: Uint8Array, context: RawContext): Uint8Array => {
    context.budget.begin(1, isCharged ? 1_000 * rows * columns : rows + columns);
    work(rows * columns, context);
    return Uint8Array.of(1);
  };
  const fill = operation({ rows: 1, columns: 1 }, ({ rows, columns }, meter) =>
    Promise.resolve(() => meter.order([[Uint8Array.of(1, rows, columns)]])),
  );
  return {
    name,
    machine: () => ({ raw: true, name, apply, query: (bytes) => bytes }),
    operations: { fill },
  };
}

test('the report names the commands whose time or memory outgrows their charge', async () => {
  const services = [
    service('slow', burn, false),
    service('large', hold, false),
    service('charged', burn, true),
  ];
  const data = await measureCosts(services, {
    directory: tmpdir(),
    isLate: () => false,
    log: () => undefined,
  });
  expect(costsReport.lead({ ...resultOf('costs'), ...data })).toMatch(
    /^In 2 of 3 rows, .* \(slow fill: rows × columns; large fill: rows × columns\)\.$/u,
  );
  const held = data.growths?.[1]?.costs.map(({ heldBytes }) => Math.round(heldBytes / 2 ** 21));
  expect(held).toEqual([1, 4, 16]);
});

test.for([KEY_VALUE_COSTS, ETCD_COSTS])(
  'each operation of $name gets its expected result',
  async (costs) => {
    for (const row of new Map(costRows(costs).map((each) => [each.operation, each])).values())
      expect((await row.measure(tmpdir(), [1]))[0]?.chargedUs, row.operation).toBeGreaterThan(0);
  },
);
