/** The rules of the protocol, by the pages that define them. */
import { readFileSync } from 'node:fs';

const PAGES = ['protocol', 'storage', 'etcd-service'];

/** The numbers of all rules, such as `N3`, in the order of the pages. A rule that two pages define is listed twice. */
export const RULES: readonly string[] = PAGES.flatMap((page) => {
  const text = readFileSync(new URL(`../../docs/${page}.md`, import.meta.url), 'utf8');
  return [...text.matchAll(/^\*\*([A-Z]\d+)\.\*\*/gmu)].map(([, rule = '']) => rule);
});
