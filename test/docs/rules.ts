/** The rules of the protocol, by the pages that define them. */
import { readFileSync } from 'node:fs';

export const RULE_PAGES: readonly string[] = [
  'protocol.md',
  'client-protocol.md',
  'links.md',
  'state-machines.md',
  'storage.md',
  'etcd-service.md',
];

export interface RuleDefinition {
  /** `N3` */
  readonly rule: string;
  readonly title: string;
  /** `protocol.md#n3` */
  readonly link: string;
}

const DEFINITION = /^<a id="(\w+)"><\/a>\*\*([A-Z]\d+)\. ([^*]+)\.\*\*/gmu;

/** All rules, in the order of the pages. A rule that two pages define is listed twice. */
export const RULE_DEFINITIONS: readonly RuleDefinition[] = RULE_PAGES.flatMap((page) => {
  const text = readFileSync(new URL(`../../docs/specification/${page}`, import.meta.url), 'utf8');
  return [...text.matchAll(DEFINITION)].map(([, anchor = '', rule = '', title = '']) => ({
    rule,
    title,
    link: `${page}#${anchor}`,
  }));
});

export const RULES: readonly string[] = RULE_DEFINITIONS.map(({ rule }) => rule);
