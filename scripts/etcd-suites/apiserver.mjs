/** The storage tests of Kubernetes' API server, in a copy of its Go module. */
import { copyFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../lib/run.mjs';
import { runOrThrow, withCluster } from './suite.mjs';

const MODULE = 'k8s.io/apiserver@v0.33.4';
const PACKAGE = 'pkg/storage/etcd3';

/** These tests expect the revisions of a new etcd. Each has its own cluster, and the others share one. */
const NEEDS_NEW_CLUSTER = [
  'TestEtcdWatchSemantics',
  'TestEtcdWatchSemanticsWithConcurrentDecode',
  'TestTooLargeResourceVersionErrorForWatchList',
];

/** @type {import('./suite.mjs').Suite} */
export const apiserverSuite = {
  name: 'apiserver',
  expected: /^$/u,
  async run(folder) {
    const download = await runOrThrow('go', ['mod', 'download', '-json', MODULE], { cwd: folder });
    const source = /"Dir": "(.*)"/u.exec(download)?.[1] ?? '';
    const copy = join(folder, 'apiserver');
    cpSync(source, copy, { recursive: true });
    // Go's module cache is read-only.
    await runOrThrow('chmod', ['-R', 'u+w', copy], { cwd: folder });
    const server = join(import.meta.dirname, 'test_server.go');
    copyFileSync(server, join(copy, PACKAGE, 'testserver/test_server.go'));
    const tests = join(folder, 'storage.test');
    // With `-trimpath`, Go reuses its build cache although each copy has another path.
    await runOrThrow('go', ['test', '-trimpath', '-c', '-o', tests, `./${PACKAGE}`], { cwd: copy });

    const all = `^(${NEEDS_NEW_CLUSTER.join('|')})$`;
    const parts = [
      ...NEEDS_NEW_CLUSTER.map((test) => ['-test.run', `^${test}$`]),
      ['-test.skip', all],
    ];
    const outputs = [];
    for (const part of parts)
      outputs.push(
        await withCluster(folder, async ({ endpoint }) => {
          const args = ['-test.v', '-test.timeout', '60m', ...part];
          const env = { ETCD_ENDPOINT: `http://${endpoint}` };
          return (await run(tests, args, { cwd: join(copy, PACKAGE), env })).output;
        }),
      );
    const results = [...outputs.join('\n').matchAll(/^(?:--- (PASS|FAIL): (\S+)|panic: (.*))/gmu)];
    return {
      passed: results.filter(([, result]) => result === 'PASS').length,
      failed: results.flatMap(([line, result, test]) => (result === 'PASS' ? [] : [test ?? line])),
    };
  },
};
