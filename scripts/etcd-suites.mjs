/**
 * `npm run etcd-suites`: runs the tests of programs that use etcd on clusters of this checkout. Their packages come
 * from npm, PyPI and the Go module proxy. Needs npm, python3, go and openssl. Names of suites as arguments select them. With
 * `--gateway` the programs reach the cluster through a gateway, and with `--sealed` the values of all keys are sealed.
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { apiserverSuite } from './etcd-suites/apiserver.mjs';
import { h2specSuite } from './etcd-suites/h2spec.mjs';
import { nodeClientSuite } from './etcd-suites/node-client.mjs';
import { pythonClientSuite } from './etcd-suites/python-client.mjs';
import { suiteOptions } from './etcd-suites/suite.mjs';

/** @typedef {import('./etcd-suites/suite.mjs').Suite} Suite */

const suites = [h2specSuite, nodeClientSuite, pythonClientSuite, apiserverSuite];
const [GATEWAY, SEALED] = ['--gateway', '--sealed'];
suiteOptions.usesGateway = process.argv.includes(GATEWAY);
suiteOptions.seals = process.argv.includes(SEALED);
const wanted = process.argv.slice(2).filter((argument) => ![GATEWAY, SEALED].includes(argument));
const unknown = wanted.find((name) => !suites.some((suite) => suite.name === name));
if (unknown !== undefined) {
  const names = suites.map(({ name }) => name).join(', ');
  process.stderr.write(`tangaroa: there is no suite '${unknown}': ${names}\n`);
  process.exit(2);
}

const folder = mkdtempSync(join(tmpdir(), 'tangaroa-etcd-suites-'));
process.on('exit', () => rmSync(folder, { recursive: true, force: true }));

/** @param {Suite} suite @returns {Promise<boolean>} whether all is as expected */
async function judge({ name, expected, run }) {
  const own = join(folder, name);
  mkdirSync(own);
  try {
    const { passed, failed } = await run(own);
    const wrong = failed.filter((test) => !expected.test(test));
    const known = failed.filter((test) => expected.test(test));
    const parts = [
      `${passed} passed`,
      `${wrong.length} failed${wrong.length > 0 ? `: ${wrong.join(', ')}` : ''}`,
      `${known.length} failed as expected${known.length > 0 ? `: ${known.join(', ')}` : ''}`,
    ];
    process.stdout.write(`${name}: ${parts.join('; ')}\n`);
    return passed > 0 && wrong.length === 0;
  } catch (error) {
    process.stdout.write(`${name}: ${error instanceof Error ? error.message : String(error)}\n`);
    return false;
  }
}

let isGood = true;
for (const suite of suites)
  if (wanted.length === 0 || wanted.includes(suite.name)) isGood = (await judge(suite)) && isGood;
process.exitCode = isGood ? 0 : 1;
