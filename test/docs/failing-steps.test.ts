/**
 * Pastes recipes into a shell, and lets one step fail. No later step may then delete, overwrite, restore or switch
 * anything. The files are real, in a temporary folder. Programs that need nodes, root or other machines only record
 * their calls.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { Folder } from '../examples/folder.ts';
import { recipeOf } from './blocks.ts';

const RECORDED =
  'tangaroa npx runuser systemctl useradd chown chmod ssh scp git npm ln timeout curl docker kubectl install etcdctl';
/** These do their work, unless they are the step that fails. */
const REAL = '. printf sed cp tar mkdir mv';

/** A call fails if it contains `$FAILING`. Calls are recorded on file descriptor 3. */
const PROFILE = `
step() { echo "$*" >&3; [[ -z $FAILING || $* != *"$FAILING"* ]]; }
for name in ${RECORDED}; do eval "$name() { cat > /dev/null; step $name \\"\\$@\\"; }"; done
for name in ${REAL}; do eval "$name() { step $name \\"\\$@\\" && command $name \\"\\$@\\"; }"; done
COMMIT=second ME=acme TANGAROA_CLUSTER=cluster`;

/** What an earlier installation or rehearsal has left behind. */
const FILES: readonly string[] = [
  'etc/default/tangaroa',
  'etc/default/tangaroa-gateway',
  'etc/systemd/system/tangaroa.service',
  'etc/systemd/system/tangaroa-gateway.service',
  'opt/tangaroa/examples/deploy/tangaroa.service',
  'opt/tangaroa/examples/deploy/tangaroa-gateway.service',
  'var/lib/tangaroa/state/CURRENT',
  'var/lib/tangaroa/tls/node.pem',
  'n4-client/clients/n4.key',
  'company-ca.pem',
  ...['ca.pem', 'ca.key', 'clients/app.pem', 'n1/tls/node.pem'].map((name) => `cluster/${name}`),
  ...[1, 2, 3, 4].flatMap((n) => [`cluster/n${n}/node.key`, `new/n${n}/node.key`]),
  ...[0, 1, 2, 3].map((n) => `cluster/tangaroa-${n}/node.key`),
];

interface Recipe {
  readonly page: string;
  /** Text that only this block of the page has. */
  readonly words: string;
  /** The steps that fail, one in each test. */
  readonly failing: readonly string[];
  /** The calls, changed files and variables that must follow only if no step has failed. */
  readonly guarded: readonly string[];
}

const DEPLOY = 'examples/deploy/README.md';
const SWITCHED = 'changed TANGAROA_CLUSTER';

// prettier-ignore
const RECIPES: readonly Recipe[] = [
  { page: 'docs/tutorial.md', words: 'tangaroa init', failing: ['tangaroa init', 'ssh root@10.0.0.1', 'scp -rp cluster/n1'], guarded: ['changed cluster/n1/node.key', 'changed cluster/n4/node.key', SWITCHED] },
  { page: 'docs/tutorial.md', words: 'useradd', failing: ['useradd', 'chown', 'cp '], guarded: ['changed etc/systemd/system/tangaroa.service', 'changed etc/default/tangaroa', 'systemctl enable'] },
  { page: 'docs/monitoring.md', words: 'sed', failing: ['sed'], guarded: ['systemctl restart'] },
  { page: 'docs/command-line.md', words: 'import records', failing: ['printf'], guarded: ['tangaroa import'] },
  { page: 'docs/upgrading.md', words: 'git clone', failing: ['. ', 'git clone', 'npm ci'], guarded: ['ln --symbolic', 'systemctl restart'] },
  { page: 'docs/embedding.md', words: 'backup last', failing: ['tangaroa backup'], guarded: ['tangaroa restore'] },
  { page: 'docs/backups.md', words: 'scp -rp', failing: ['ssh root@10.0.0.2', 'scp -rp new/n2'], guarded: ['changed new/n2/node.key', SWITCHED] },
  { page: 'docs/operations.md', words: 'state/', failing: ['systemctl stop', 'tangaroa audit'], guarded: ['changed var/lib/tangaroa/state/CURRENT'] },
  { page: 'docs/operations.md', words: 'member replace n3', failing: ['--from'], guarded: ['chown', 'systemctl start'] },
  { page: 'docs/operations.md', words: '--standby', failing: ['member add'], guarded: ['client add'] },
  { page: 'docs/operations.md', words: 'change cancel', failing: ['change show'], guarded: ['change cancel'] },
  { page: 'docs/operations.md', words: 'change sign', failing: ['change sign'], guarded: ['change submit'] },
  { page: 'docs/operations.md', words: 'member replace n3', failing: ['member replace'], guarded: ['client replace'] },
  { page: 'docs/operations.md', words: 'tangaroa.lost', failing: ['systemctl stop', 'mkdir'], guarded: ['changed var/lib/tangaroa/state/CURRENT'] },
  { page: 'docs/operations.md', words: 'rm -r n4-client', failing: ['install', '--from'], guarded: ['systemctl restart', 'changed n4-client/clients/n4.key'] },
  { page: 'docs/operations.md', words: 'member add n7', failing: ['member add'], guarded: ['client add'] },
  { page: 'docs/etcd.md', words: 'client add app', failing: ['client add', 'tangaroa join'], guarded: ['scp'] },
  { page: 'docs/etcd.md', words: 'nodes.pem', failing: ['ssh root@10.0.0.2'], guarded: ['scp nodes.pem'] },
  { page: 'docs/tls.md', words: '--encrypted yes', failing: ['change set'], guarded: ['scp'] },
  { page: 'docs/tls.md', words: 'scp -rp', failing: ['scp'], guarded: ['changed cluster/n1/tls/node.pem'] },
  { page: 'docs/tls.md', words: 'company.key', failing: ['install'], guarded: ['changed etc/default/tangaroa', 'systemctl restart'] },
  { page: 'docs/tls.md', words: 'cp company-ca.pem', failing: ['mkdir', 'mv '], guarded: ['changed cluster/ca.pem'] },
  { page: 'docs/tls.md', words: 'cat old-root', failing: ['mkdir', 'mv '], guarded: ['changed cluster/ca.key', 'cert create'] },
  { page: 'docs/sharing.md', words: 'start new', failing: ['tangaroa restore'], guarded: ['tangaroa start'] },
  { page: DEPLOY, words: 'useradd', failing: ['useradd', 'chown', 'cp '], guarded: ['changed etc/systemd/system/tangaroa-gateway.service', 'changed etc/default/tangaroa-gateway', 'systemctl enable'] },
  { page: DEPLOY, words: 'compose up', failing: ['compose build', 'compose up'], guarded: ['tangaroa put'] },
  { page: DEPLOY, words: 'tangaroa init', failing: ['tangaroa init', 'kubectl apply', 'tar -C cluster/tangaroa-1', 'exec -i tangaroa-1'], guarded: ['exec -i tangaroa-2', 'changed cluster/tangaroa-1/node.key'] },
  { page: DEPLOY, words: 'create secret', failing: ['create secret', 'kubectl apply', 'kubectl wait'], guarded: ['tangaroa put'] },
  { page: DEPLOY, words: 'set image', failing: ['set image', 'kubectl get'], guarded: ['/eviction'] },
];

function contentsOf(root: string): ReadonlyMap<string, string> {
  const names = readdirSync(root, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(path.join(root, name)).isFile());
  return new Map(files.map((name) => [name, readFileSync(path.join(root, name), 'utf8')]));
}

/** Returns the calls that a recipe has made, and the files and variables that it has changed. */
function paste(recipe: string, failing: string): readonly string[] {
  using folder = new Folder();
  const root = folder.of('root');
  for (const file of FILES) {
    mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
    writeFileSync(path.join(root, file), `TANGAROA_ADMIN=8102 # ${file}\n`);
  }
  const before = contentsOf(root);
  const local = recipe.replaceAll(/(?<=[ "])\/(?=etc\/|opt\/|var\/)/gu, './');
  const end = `[ "$TANGAROA_CLUSTER" = cluster ] || echo '${SWITCHED}' >&3; echo ended >&3`;
  const { output } = spawnSync('bash', ['-c', [PROFILE, local, end].join('\n')], {
    cwd: root,
    env: { PATH: process.env['PATH'], FAILING: failing },
    stdio: ['ignore', 'ignore', 'ignore', 'pipe'],
    timeout: 30_000,
  });
  const after = contentsOf(root);
  const changed = FILES.filter((file) => after.get(file) !== before.get(file));
  return [...String(output[3]).split('\n'), ...changed.map((file) => `changed ${file}`)];
}

describe.for(RECIPES)('$page, the recipe with $words', ({ page, words, failing, guarded }) => {
  const recipe = recipeOf(page, words);
  const reached = (events: readonly string[]): readonly string[] =>
    guarded.filter((text) => events.some((event) => event.includes(text)));

  test('does all its work if nothing fails', () => {
    expect(reached(paste(recipe, ''))).toEqual(guarded);
  });

  test.for(failing)('loses nothing if %s fails, and leaves the shell open', (step) => {
    const events = paste(recipe, step);
    expect(events).toEqual(expect.arrayContaining([expect.stringContaining(step), 'ended']));
    expect(reached(events)).toEqual([]);
  });
});
