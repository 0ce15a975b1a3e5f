/**
 * Property tests use a fixed seed, so that a new failure comes from a change of the code, and not from new random
 * values.
 */
import fc from 'fast-check';

fc.configureGlobal({ seed: 20_261 });
