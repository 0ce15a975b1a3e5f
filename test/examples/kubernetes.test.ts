/**
 * Runs the commands for Kubernetes in examples/deploy in a shell. A script replaces `kubectl`: it runs commands in one
 * folder for each pod. Like a real pod, each is ready only after a while.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { Folder } from './folder.ts';

const page = readFileSync(path.join(REPO_ROOT, 'examples/deploy/README.md'), 'utf8');
const [first = '', program = '', lost = ''] = [
  ...page.slice(page.indexOf('## Kubernetes')).matchAll(/^```sh\n(.*?)^```$/gmsu),
].map(([, text = '']) => text);

/** The script replaces `/data`, `/tmp` and `/cluster` of a pod by folders. */
const KUBECTL = `#!/bin/bash
set -e
verb=$1; shift
case $verb in
  apply) ;;
  run) mkdir -p "pods/$1/tmp" ;;
  delete) mv "pods/$2" deleted ;;
  create)
    mkdir -p pods/office/cluster/clients pods/office/tmp
    for option in "\${@:4}"; do cp "\${option#--from-file=}" "pods/office/\${option#--from-file=}"; done ;;
  wait)
    [ "$2" = pod/tangaroa-0 ] || exit 0
    touch rollout
    while [ -e rollout ]; do sleep 0.1; done ;;
  exec)
    [ "$1" = -i ] && shift
    pod=pods/$1; shift
    [ "$1" = -c ] && shift 2
    shift
    if [ ! -e "$pod" ]; then mkdir -p "$pod/data" && exit 1; fi
    here=$PWD/$pod
    set -- "\${@//\\/tmp/$here/tmp}"
    set -- "\${@//\\/data/$here/data}"
    exec env TANGAROA_CLUSTER="$here/cluster" "$@" ;;
esac
`;

async function shell(folder: Folder, script: string): Promise<string> {
  const env = { ...process.env, PATH: `${folder.of('bin')}:${process.env['PATH']}` };
  const options = { cwd: folder.path, env };
  const { stdout } = await promisify(execFile)('bash', ['-euo', 'pipefail', '-c', script], options);
  return stdout;
}

test('a new image restarts no pod, so that upgrades go through the disruption budget', () => {
  const manifest = readFileSync(path.join(REPO_ROOT, 'examples/deploy/kubernetes.yaml'), 'utf8');
  expect(manifest).toContain('updateStrategy: { type: OnDelete }');
  // This command fails with that strategy.
  expect(page).not.toContain('kubectl rollout');
});

test('the commands make a cluster, a client, and a new node in place of a lost one', async () => {
  using folder = new Folder();
  mkdirSync(folder.of('bin'));
  const programs = {
    kubectl: KUBECTL,
    npx: '#!/bin/sh\nexec "$@"\n',
    tangaroa: `#!/bin/sh\nexec '${process.execPath}' '${CLI_MAIN_PATH}' "$@"\n`,
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(folder.of(`bin/${name}`), text, { mode: 0o755 });
  const ports = await findFreePorts('127.0.0.1', 4);
  const local = (text: string): string =>
    text.replaceAll(/tangaroa-(\d)\.tangaroa:7101/gu, (_, n) => `127.0.0.1:${ports[Number(n)]}`);
  const start = (n: number): Promise<unknown> =>
    folder.start(/"listening"/u, [
      CLI_MAIN_PATH,
      'start',
      folder.of(`pods/tangaroa-${n}/data/node`),
    ]);

  const made = shell(folder, local(first));
  await expect.poll(() => existsSync(folder.of('rollout')), { timeout: 120_000 }).toBe(true);
  expect(existsSync(folder.of('cluster/tangaroa-3/node.key')), 'until all nodes serve').toBe(true);
  await Promise.all([0, 1, 3].map(start));
  rmSync(folder.of('rollout'));
  await made;
  expect(existsSync(folder.of('cluster/tangaroa-3'))).toBe(false);
  expect(existsSync(folder.of('cluster/clients/admin.key'))).toBe(true);

  await shell(folder, program);
  expect(await shell(folder, 'kubectl exec office -- tangaroa get office/greeting')).toBe(
    'kia ora\n',
  );

  rmSync(folder.of('pods/tangaroa-2/data/node'), { recursive: true });
  await shell(folder, local(lost));
  expect(await shell(folder, "find deleted pods/office -name '*.key'")).toBe(
    'deleted/tmp/cluster/clients/admin.key\npods/office/cluster/clients/office.key\n',
  );
  await start(2);
  const list = (): Promise<string> => shell(folder, 'tangaroa member list --cluster cluster');
  await expect.poll(list, { timeout: 120_000 }).toMatch(/tangaroa-2 .*voter.* up/u);
  await folder.stop();
});
