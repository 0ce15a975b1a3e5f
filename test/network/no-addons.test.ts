/** @module-tag long */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it } from 'vitest';

const DIST = path.resolve(import.meta.dirname, '../../dist');

/** Runs a program while native helpers for `ws` are installed elsewhere, and returns its output about them. */
function loadedBy(script: string): string {
  const modules = mkdtempSync(path.join(tmpdir(), 'tangaroa-addons-'));
  try {
    for (const name of ['bufferutil', 'utf-8-validate']) {
      mkdirSync(path.join(modules, name));
      writeFileSync(path.join(modules, name, 'index.js'), `console.log('loaded ${name}');`);
    }
    // Resets the variables that switch the helpers off, because a link in this process may have set them.
    const unset = { WS_NO_BUFFER_UTIL: '', WS_NO_UTF_8_VALIDATE: '' };
    const env = { ...process.env, ...unset, NODE_PATH: modules };
    return execFileSync(process.execPath, ['--input-type=module', '-e', script], {
      env,
      encoding: 'utf8',
    });
  } finally {
    rmSync(modules, { recursive: true });
  }
}

it('the links load no native helper of ws, even if it is installed elsewhere', ({ skip }) => {
  const ws = import.meta.resolve('ws');
  const isFound = loadedBy(`await import('${ws}');`).includes('loaded bufferutil');
  skip(!isFound, 'this version of Node does not look for imported packages in NODE_PATH');
  for (const file of [
    'network/server',
    'network/dialer',
    'network/client-transport',
    'library/index',
  ])
    expect(loadedBy(`await import('${path.join(DIST, `${file}.js`)}');`)).toBe('');
});
