/** Reads the repository's files for the tests of its pages. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';

const DEFINITION = /^\[([^\]]+)\]: (\S+)$/gmu;

/** Turns Markdown's reference links into inline links. A label without a definition becomes a link to nowhere. */
export function inlineLinks(page: string): string {
  const targets = new Map(
    [...page.matchAll(DEFINITION)].map(([, label, target]) => [label, target]),
  );
  if (targets.size === 0) return page;
  return page
    .replaceAll(DEFINITION, '')
    .replaceAll(
      /\[([^\]]+)\]\[([^\]]*)\]/gu,
      (_, text: string, label: string) => `[${text}](${targets.get(label || text) ?? 'undefined'})`,
    );
}

export function read(file: string): string {
  const text = readFileSync(path.join(REPO_ROOT, file), 'utf8');
  return file.endsWith('.md') ? inlineLinks(text) : text;
}

/** The text of a section such as `tls#Replace the root`, up to the next heading. */
export function sectionOf(where: string): string {
  const [page, heading] = where.split('#');
  const sections = read(`docs/${page}.md`).split(/^#+ /mu);
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  if (section === undefined) throw new Error(`there is no section ${where}`);
  return section;
}
