/** Runs before each test file. */
import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import process from 'node:process';
import * as fc from 'fast-check';
import { afterAll, afterEach } from 'vitest';
import { failOnUntakenBugs } from '../support/bugs.ts';
import { TEST_SEED } from '../support/size.ts';
import { cancelDeadlines } from '../support/wait.ts';
import './byte-equality.ts';

afterAll(failOnUntakenBugs);
afterEach(failOnUntakenBugs);
afterEach(cancelDeadlines);

fc.configureGlobal({ seed: TEST_SEED });

// On macOS, a symbolic link leads to this directory. Child processes would report other paths than the tests gave them.
process.env['TMPDIR'] = realpathSync(tmpdir());

// Vitest records 100 frames for each error, and many tests provoke thousands of errors.
Error.stackTraceLimit = 15;
