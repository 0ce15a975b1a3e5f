/** Writes resume in time after every outage of four honest voters. `npm test` runs a sample. */
import { test } from 'vitest';
import { sampled } from '../../support/size.ts';
import { expectTimelyFailover, outagesOf, titled } from './table.ts';

const rows = titled(outagesOf(4));
const sample = sampled(8, rows);

test.for(sample)('%s', expectTimelyFailover);
test.for(rows.filter((row) => !sample.includes(row)))('%s', { tags: 'long' }, expectTimelyFailover);
