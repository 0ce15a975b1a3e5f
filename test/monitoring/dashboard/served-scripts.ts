/** Follows the dashboard's imports over HTTP. A bundler parses them, so this shares no code with the admin port. */
import { rolldown } from 'rolldown';
import { expect } from 'vitest';

async function download(url: string, type: string): Promise<string> {
  const response = await fetch(url);
  expect(response.status, url).toBe(200);
  expect(response.headers.get('content-type'), url).toContain(type);
  return response.text();
}

/** Returns the paths of the scripts that a page needs. Fails if one of them, or a style sheet, is not served. */
export async function followImports(page: string): Promise<readonly string[]> {
  const html = await download(page, 'text/html');
  const urlsOf = (pattern: RegExp): string[] =>
    [...html.matchAll(pattern)].map(([, link = '']) => new URL(link, page).href);
  for (const url of urlsOf(/rel="stylesheet" href="([^"]+)"/gu)) await download(url, 'text/css');
  const paths: string[] = [];
  await using bundle = await rolldown({
    input: urlsOf(/<script [^>]*src="([^"]+)"/gu),
    plugins: {
      name: 'http',
      resolveId: (specifier, importer) => new URL(specifier, importer).href,
      load(url) {
        paths.push(new URL(url).pathname);
        return download(url, 'text/javascript');
      },
    },
  });
  await bundle.generate();
  return paths;
}
