/**
 * Writes resume in time after every outage of seven honest voters.
 *
 * @module-tag long
 */
import { test } from 'vitest';
import { expectTimelyFailover, outagesOf, titled } from './table.ts';

test.for(titled(outagesOf(7)))('%s', expectTimelyFailover);
