/**
 * The tests of npm's etcd3. The newest version that includes them was written for the package grpc, which grpc-js has
 * replaced.
 */
import { existsSync, readFileSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../lib/run.mjs';
import { runOrThrow, withCluster } from './suite.mjs';

const GRPC = 'npm:@grpc/grpc-js@1.14.7';
const PACKAGES = {
  etcd3: '0.2.13',
  grpc: GRPC,
  mocha: '10.8.2',
  chai: '4.5.0',
  'chai-as-promised': '7.1.2',
  'chai-subset': '1.6.0',
  sinon: '7.5.0',
};

/** A leftover from an older version of the package, which does not run with the other tests. */
const STALE = 'kv.test.js';

/** @type {import('./suite.mjs').Suite} */
export const nodeClientSuite = {
  name: 'node-client',
  // These tests need users, roles and passwords, which the service lacks, or expect error texts that grpc-js words
  // differently.
  expected: /^roles and auth |rejects hitting invalid hosts$|errors if the client is invalid$/u,
  async run(folder) {
    const manifest = { private: true, dependencies: PACKAGES, overrides: { grpc: GRPC } };
    writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
    await runOrThrow('npm', ['install', '--ignore-scripts', '--no-audit', '--no-fund'], {
      cwd: folder,
    });
    const setup = join(import.meta.dirname, 'node-client-setup.mjs');
    const tests = join(folder, 'node_modules/etcd3/lib/test');
    const files = readdirSync(tests).filter((name) => name.endsWith('.test.js') && name !== STALE);
    const report = join(folder, 'report.json');
    const args = [
      join(folder, 'node_modules/mocha/bin/mocha.js'),
      ...['--exit', '--timeout', '60000', '--require', setup],
      ...['--reporter', 'json', '--reporter-option', `output=${report}`],
      ...['_setup.js', ...files].map((name) => join(tests, name)),
    ];
    const { output } = await withCluster(folder, ({ endpoint }) =>
      run(process.execPath, args, { cwd: folder, env: { ETCD_ENDPOINT: endpoint } }),
    );
    return readReport(report, output);
  },
};

/** @typedef {{ stats: { passes: number }, failures: { fullTitle: string }[] }} Report */

/** @param {string} file @param {string} output @returns {import('./suite.mjs').Outcome} */
function readReport(file, output) {
  if (!existsSync(file)) throw new Error(`mocha wrote no report:\n${output}`);
  const { stats, failures } = /** @type {Report} */ (JSON.parse(readFileSync(file, 'utf8')));
  return { passed: stats.passes, failed: failures.map((test) => test.fullTitle) };
}
