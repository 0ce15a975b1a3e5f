/** Runs before each test file. The modules that it imports run once in each worker. */
import fc from 'fast-check';
import './byte-equality.ts';
import { disablePromiseHooks } from './promise-hooks.ts';

disablePromiseHooks();

// Property tests use a fixed seed, so that a new failure comes from a change of the code, and not from new random
// values.
fc.configureGlobal({ seed: 20_261 });

// Vitest records 100 frames for each error, and many tests provoke thousands of errors.
Error.stackTraceLimit = 15;
