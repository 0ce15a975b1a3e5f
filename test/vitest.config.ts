import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { defineConfig } from 'vitest/config';
import { BUILT_FILES, builtSource } from './checks/built-source.ts';
import { ResultsFileReporter } from './checks/results-file.ts';
import { WAIT_MS_MAX } from './support/wait.ts';

const resultsFile = process.env['TEST_RESULTS'];
const requiredTest = process.env['TEST_REQUIRED'] ?? '';

export default defineConfig(({ mode }) => ({
  root: fileURLToPath(new URL('..', import.meta.url)),
  // Only the npm scripts name a file, and they build first. Otherwise the build may be out of date.
  plugins: resultsFile === undefined ? [] : [builtSource],
  test: {
    server: { deps: { external: [BUILT_FILES] } },
    include: ['test/**/*.test.ts'],
    setupFiles: ['test/checks/setup.ts'],
    tags: [{ name: 'long', description: 'only `npm run check` runs it' }],
    reporters: [
      'default',
      ...(resultsFile === undefined
        ? []
        : [new ResultsFileReporter(resultsFile, { runsLongTests: mode === 'long', requiredTest })]),
    ],
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      reporter: ['text-summary', 'html', 'json'],
      reportsDirectory: 'dist/coverage',
      reportOnFailure: true,
    },
    expect: { poll: { timeout: WAIT_MS_MAX, interval: 10 } },
    // Ends a test that hangs outside a wait with a deadline of its own. It is long enough for slow machines.
    testTimeout: 300_000,
    hookTimeout: 300_000,
    teardownTimeout: 10_000,
    // A third worker keeps two cores busy while tests wait for disks and timers. The parts of the check choose their own.
    maxWorkers: mode === 'long' ? 2 : 3,
    // Test files share a worker with its loaded modules, because no module keeps state, and a new worker needs half a
    // second to start.
    isolate: false,
    restoreMocks: true,
    // Only failed tests print their logs.
    silent: 'passed-only',
    slowTestThreshold: 2_000,
  },
}));
