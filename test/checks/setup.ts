/** Runs before each test file. */
import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import process from 'node:process';
import fc from 'fast-check';
import { afterAll, afterEach } from 'vitest';
import { failOnUntakenBugs } from '../support/bugs.ts';
import { cancelDeadlines } from '../support/wait.ts';
import './byte-equality.ts';

afterAll(failOnUntakenBugs);
afterEach(failOnUntakenBugs);
afterEach(cancelDeadlines);

// In `npm test` the seed is fixed, so that a new failure comes from a change of the code. `npm run check` draws one.
fc.configureGlobal({ seed: Number(process.env['TANGAROA_PROPERTY_SEED'] ?? 20_261) });

// On macOS, a symbolic link leads to this directory. Child processes would report other paths than the tests gave them.
process.env['TMPDIR'] = realpathSync(tmpdir());

// Vitest records 100 frames for each error, and many tests provoke thousands of errors.
Error.stackTraceLimit = 15;
