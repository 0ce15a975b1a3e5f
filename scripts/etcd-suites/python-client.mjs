/** The tests of PyPI's etcd3. They also call etcdctl, which is built from its Go module. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { run } from '../lib/run.mjs';
import { runOrThrow, suiteOptions, withCluster } from './suite.mjs';

const CLIENT = 'etcd3==0.12.0';
/** The newest versions that work with the tests. */
const TOOLS = ['hypothesis==6.179.0', 'mock==5.2.0', 'pytest==9.2.0', 'tenacity==6.3.1'];
const ETCDCTL = 'go.etcd.io/etcd/etcdctl/v3';
const ETCD_VERSION = 'v3.6.1';

/** These tests always use 127.0.0.1:2379. If another etcd runs there, they would compact it, and set alarms and passwords. */
const LEFT_OUT = ['TestAlarms', 'TestClient::test_compact', 'TestClient::test_user_pwd_auth'];

/** @type {import('./suite.mjs').Suite} */
export const pythonClientSuite = {
  name: 'python-client',
  // These tests need the Snapshot and Hash calls, which the service lacks, or expect three members called pifpaf.
  expected: /test_(?:hash|snapshot|member_list)$/u,
  async run(folder) {
    const tools = join(folder, 'bin');
    mkdirSync(tools);
    await runOrThrow('go', ['mod', 'init', 'suites'], { cwd: folder });
    await runOrThrow('go', ['get', `${ETCDCTL}@${ETCD_VERSION}`], { cwd: folder });
    await runOrThrow('go', ['build', '-o', join(tools, 'etcdctl'), ETCDCTL], { cwd: folder });

    const python = join(folder, 'venv/bin/python');
    await runOrThrow('python3', ['-m', 'venv', join(folder, 'venv')], { cwd: folder });
    const pip = ['-m', 'pip', '--disable-pip-version-check'];
    const source = ['download', '--no-deps', '--no-binary', ':all:', CLIENT];
    await runOrThrow(python, [...pip, ...source], { cwd: folder });
    await runOrThrow(python, [...pip, 'install', CLIENT, ...TOOLS], { cwd: folder });
    const archive = `${CLIENT.replace('==', '-')}.tar.gz`;
    await runOrThrow('tar', ['xzf', archive, '--strip-components=1', '--wildcards', '*/tests'], {
      cwd: folder,
    });

    const tests = join('tests', 'test_etcd3.py');
    const leftOut = LEFT_OUT.flatMap((name) => ['--deselect', `${tests}::${name}`]);
    const args = ['-m', 'pytest', '-q', '-rA', '--tb=no', '-p', 'no:warnings', ...leftOut, tests];
    const { output } = await withCluster(folder, (cluster) => {
      writePgrep(join(tools, 'pgrep'), cluster);
      const env = {
        PATH: `${tools}:${process.env.PATH}`,
        PYTHON_ETCD_HTTP_URL: `http://${cluster.endpoint}`,
        // Hypothesis's plugin refuses these tests, because their examples share a fixture.
        PYTEST_DISABLE_PLUGIN_AUTOLOAD: '1',
        PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION: 'python',
        TEST_ETCD_VERSION: ETCD_VERSION,
      };
      return run(python, args, { cwd: folder, env });
    });
    const results = [...output.matchAll(/^(PASSED|FAILED|ERROR) \S+?::(\S+)/gmu)];
    if (results.length === 0) throw new Error(`pytest ran no tests:\n${output}`);
    return {
      passed: results.filter(([, result]) => result === 'PASSED').length,
      failed: results.flatMap(([, result, test = '']) => (result === 'PASSED' ? [] : [test])),
    };
  },
};

/**
 * The tests pause two members, which they find with `pgrep`. This stand-in for it returns two that neither lead nor
 * serve the tests. With a gateway it first waits 200 ms, because the other two must have applied the last write (W19).
 *
 * @param {string} file
 * @param {import('./suite.mjs').Cluster} cluster
 */
function writePgrep(file, { pid, leader }) {
  const paused = ['node2', 'node3', 'node4'].filter((name) => name !== leader).slice(0, 2);
  const wait = suiteOptions.usesGateway ? 'sleep 0.2\n' : '';
  const find = `exec /usr/bin/pgrep -P ${pid} -f '/(${paused.join('|')}) '\n`;
  writeFileSync(file, `#!/bin/sh\n${wait}${find}`);
  chmodSync(file, 0o755);
}
