/** The files of the dashboard, by path. */
import { readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorCodes } from '../../platform/error-code.ts';
import { DASHBOARD_HTML } from './document.ts';
import { DASHBOARD_CSS } from './style.ts';

export interface DashboardFile {
  readonly type: string;
  readonly content: string;
}

/** Returns null if there is no such file. */
export type DashboardFileLoader = (path: string) => Promise<DashboardFile | null>;

/**
 * Matches the paths of the dashboard's scripts. They are served under the same paths as in `dist`, so that their
 * imports work.
 */
const SCRIPT = /^\/(?:monitoring\/dashboard\/[a-z-]+|base\/text)\.js$/u;
// Avoids a relative `new URL`, which bundlers would treat as an asset to bundle.
const DIST = join(dirname(fileURLToPath(import.meta.url)), '../..');

export const loadDashboardFile: DashboardFileLoader = async (path) => {
  if (path === '/') return { type: 'text/html; charset=utf-8', content: DASHBOARD_HTML };
  if (path === '/dashboard.css') return { type: 'text/css; charset=utf-8', content: DASHBOARD_CSS };
  if (!SCRIPT.test(path)) return null;
  try {
    const content = await readFile(join(DIST, path), 'utf8');
    return { type: 'text/javascript; charset=utf-8', content };
  } catch (error) {
    if (errorCodes(error).includes('ENOENT')) return null;
    throw error;
  }
};
