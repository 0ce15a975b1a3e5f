/** Splits a recipe into commands, and reads the marks that limit a command to a kind of cluster. */

/** What a mark can name, as in `# only with an authority` or `# there, only without etcd`. */
const FEATURES = ['etcd', 'an authority', 'encryption'] as const;
export type Feature = (typeof FEATURES)[number];

/** Splits at the ends of lines that do not continue. */
export function commandsOf(recipe: string): readonly string[] {
  return recipe
    .trim()
    .split(/(?<![\\|]|&&|; do)\n/u)
    .map((command) => command.trim());
}

export function appliesTo(features: ReadonlySet<Feature>, command: string): boolean {
  return [...command.matchAll(/[#,] only (with|without) ([^,]+)/gu)].every(([, word, name]) => {
    const feature = FEATURES.find((each) => each === name);
    if (feature === undefined) throw new Error(`unknown mark: ${command}`);
    return features.has(feature) === (word === 'with');
  });
}

/** The companies that run a command of docs/sharing.md in `sharing.test.ts`; null if its comment says anything else. */
export function companiesOf(command: string): readonly string[] | null {
  const marks = /# (.*)$/u.exec(command)?.[1]?.split(', ') ?? [];
  const names = marks.filter((mark) => !mark.startsWith('only '));
  const isNamed = names.every((name) => /^(?:each|acme|beta|gamma|omega)$/u.test(name));
  return isNamed && names.length > 0 ? names : null;
}
