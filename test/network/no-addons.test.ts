/** @module-tag long */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { expect, it, onTestFinished } from 'vitest';

const DIST = path.resolve(import.meta.dirname, '../../dist');

/** Installs `ws` beside stand-ins for its native helpers, and returns its URL. */
function installWithHelpers(): string {
  const folder = mkdtempSync(path.join(tmpdir(), 'tangaroa-addons-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const modules = path.join(folder, 'node_modules');
  const ws = fileURLToPath(import.meta.resolve('ws'));
  cpSync(path.dirname(ws), path.join(modules, 'ws'), { recursive: true });
  for (const name of ['bufferutil', 'utf-8-validate']) {
    mkdirSync(path.join(modules, name));
    writeFileSync(path.join(modules, name, 'index.js'), `console.log('loaded ${name}');`);
  }
  return pathToFileURL(path.join(modules, 'ws', path.basename(ws))).href;
}

/** Imports a module in a program that finds `ws` at this URL, and returns its output about the helpers. */
function loadedBy(module: string, ws: string): string {
  const script = `
    import { registerHooks } from 'node:module';
    registerHooks({ resolve: (name, context, next) => next(name === 'ws' ? '${ws}' : name, context) });
    // ws prefers these functions, which not every runtime has.
    const builtin = process.getBuiltinModule('node:http');
    delete builtin.websocketMask;
    delete builtin.websocketUnmask;
    await import('${module}');`;
  // Resets the variables that switch the helpers off, because a link in this process may have set them.
  const env = { ...process.env, WS_NO_BUFFER_UTIL: '', WS_NO_UTF_8_VALIDATE: '' };
  return execFileSync(process.execPath, ['--input-type=module', '-e', script], {
    env,
    encoding: 'utf8',
  });
}

it('the links load no native helper of ws, even if it is installed', () => {
  const ws = installWithHelpers();
  expect(loadedBy('ws', ws)).toContain('loaded bufferutil');
  for (const file of [
    'network/server',
    'network/dialer',
    'network/client-transport',
    'library/index',
  ])
    expect(loadedBy(path.join(DIST, `${file}.js`), ws)).toBe('');
});
