/** Starts a headless Firefox on one page. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import type { RunningBrowser } from './browser.ts';

/** Without names and proxies, the browser cannot contact its maker's servers. The tests use IP addresses. */
const PREFERENCES = {
  'network.dns.disabled': true,
  'network.proxy.type': 0,
  'network.trr.mode': 5,
  'network.captive-portal-service.enabled': false,
  'network.connectivity-service.enabled': false,
  'datareporting.policy.dataSubmissionEnabled': false,
};

export async function startFirefox(program: string, url: string): Promise<RunningBrowser> {
  const profile = await mkdtemp(path.join(tmpdir(), 'tangaroa-firefox-'));
  const lines = Object.entries(PREFERENCES).map(
    ([name, value]) => `user_pref("${name}", ${value});\n`,
  );
  await writeFile(path.join(profile, 'user.js'), lines.join(''));
  const running = spawn(program, ['--headless', '--no-remote', '--profile', profile, url], {
    stdio: 'ignore',
    env: { ...process.env, HOME: profile, MOZ_CRASHREPORTER_DISABLE: '1' },
  });
  const ended = once(running, 'exit');
  return {
    ended,
    async [Symbol.asyncDispose](): Promise<void> {
      running.kill();
      await ended;
      // The browser's child processes may still write.
      await rm(profile, { recursive: true, force: true, maxRetries: 10 });
    },
  };
}
