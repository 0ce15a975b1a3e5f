/** Writes resume in time after every outage of seven honest voters. `npm test` runs a sample. */
import { test } from 'vitest';
import { sampled } from '../../support/size.ts';
import { expectTimelyFailover, outagesOf, titled } from './table.ts';

const rows = titled(outagesOf(7));
const sample = sampled(4, rows);

test.for(sample)('%s', expectTimelyFailover);
test.for(rows.filter((row) => !sample.includes(row)))('%s', { tags: 'long' }, expectTimelyFailover);
