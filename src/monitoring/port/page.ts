/** The files of the dashboard: the page, its style sheet, and the modules that its script imports. */
import { readFile } from 'node:fs/promises';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorCodes } from '../../platform/error-code.ts';
import { DASHBOARD_HTML, DASHBOARD_SCRIPT } from './document.ts';
import { DASHBOARD_CSS } from './style.ts';

export interface DashboardFile {
  readonly type: string;
  readonly content: string;
}

// Avoids a relative `new URL`, which bundlers would treat as an asset to bundle.
const DIST = join(dirname(fileURLToPath(import.meta.url)), '../../../dist');

/** Matches a static import or re-export of a relative path. The compiler writes each on one line. */
const IMPORT = /^(?:import|(?:import|export) .* from) ['"](\.[^'"]+)['"];/gmu;

/** Returns the files by their paths in URLs. Modules have the same paths as in `dist`, so that their imports work. */
export async function loadDashboardFiles(): Promise<ReadonlyMap<string, DashboardFile>> {
  const files = new Map<string, DashboardFile>([
    ['/', { type: 'text/html; charset=utf-8', content: DASHBOARD_HTML }],
    ['/dashboard.css', { type: 'text/css; charset=utf-8', content: DASHBOARD_CSS }],
  ]);
  const modules = new Set([`/${DASHBOARD_SCRIPT}`]);
  // The loop also visits the modules that it adds.
  for (const path of modules) {
    const content = await readModule(path);
    if (content === null) continue;
    files.set(path, { type: 'text/javascript; charset=utf-8', content });
    for (const [, specifier = ''] of content.matchAll(IMPORT))
      modules.add(posix.join(posix.dirname(path), specifier));
  }
  return files;
}

/** Returns null if the file is missing, as in a program that bundles the library. */
async function readModule(path: string): Promise<string | null> {
  try {
    return await readFile(join(DIST, path), 'utf8');
  } catch (error) {
    if (errorCodes(error).includes('ENOENT')) return null;
    throw error;
  }
}
