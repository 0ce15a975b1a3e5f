/** Finds the programs that some tests need, and that npm does not install. */
import { spawnSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import path from 'node:path';
import process from 'node:process';

/**
 * @typedef {object} Tool
 * @property {string} [debianPackage] without one, npm has the program under its name
 * @property {readonly string[]} [alternatives] other programs that can replace it
 * @property {number} [versionMin] the least first number that `--version` may print
 * @property {boolean} [isLinuxOnly]
 */

/** @satisfies {Record<string, Tool>} */
const TOOLS = {
  chromium: {
    debianPackage: 'chromium',
    alternatives: ['chromium-browser', 'google-chrome', 'chrome', 'microsoft-edge'],
  },
  firefox: { debianPackage: 'firefox-esr', alternatives: ['firefox-esr'] },
  promtool: { debianPackage: 'prometheus' },
  // Earlier versions cannot analyze unit files offline.
  'systemd-analyze': { debianPackage: 'systemd', versionMin: 250, isLinuxOnly: true },
  unshare: { debianPackage: 'util-linux', isLinuxOnly: true },
  ip: { debianPackage: 'iproute2', isLinuxOnly: true },
  curl: { debianPackage: 'curl' },
  cc: { debianPackage: 'gcc', isLinuxOnly: true },
  bash: { debianPackage: 'bash' },
  jq: { debianPackage: 'jq' },
  etcd: { debianPackage: 'etcd-server' },
  etcdctl: { debianPackage: 'etcd-client' },
  bun: {},
  deno: {},
};

/** @param {keyof typeof TOOLS} name @returns {string | null} its path; null if it is not in PATH */
export function findTool(name) {
  return locate(name, TOOLS[name]);
}

/** @returns {string[]} a line for each missing tool, with the command that installs it */
export function describeMissingTools() {
  /** @type {[string, Tool][]} */
  const tools = Object.entries(TOOLS);
  return tools
    .filter(([, { isLinuxOnly }]) => process.platform === 'linux' || isLinuxOnly !== true)
    .filter(([name, tool]) => locate(name, tool) === null)
    .map(([name, { versionMin, debianPackage }]) => {
      const version = versionMin === undefined ? '' : ` ${versionMin} or newer`;
      const install =
        debianPackage === undefined
          ? `run \`npm install --global ${name}\``
          : `on Debian, run \`apt-get install ${debianPackage}\``;
      return `${name}${version} is not in PATH; ${install}`;
    });
}

/** @param {string} name @param {Tool} tool @returns {string | null} */
function locate(name, { alternatives = [], versionMin }) {
  const folders = (process.env['PATH'] ?? '').split(path.delimiter);
  const file = [name, ...alternatives]
    .flatMap((program) => folders.map((folder) => path.join(folder, program)))
    .find(isExecutable);
  if (file === undefined) return null;
  return versionMin === undefined || versionOf(file) >= versionMin ? file : null;
}

/** @param {string} file @returns {number} */
function versionOf(file) {
  return Number(/\d+/u.exec(spawnSync(file, ['--version'], { encoding: 'utf8' }).stdout)?.[0]);
}

/** @param {string} file @returns {boolean} */
function isExecutable(file) {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
