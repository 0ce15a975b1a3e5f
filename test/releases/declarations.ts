/** Reads built declaration files: what an entry point exports, and which types each declaration mentions. */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { parseSync } from 'rolldown/utils';

export interface Declaration {
  readonly name: string;
  readonly file: string;
  /** The names in its types, except in members that are marked as internal. */
  readonly mentions: string[];
}

/** The fields of a syntax tree's node that are read here. */
interface SyntaxNode {
  readonly type?: string;
  readonly start: number;
  readonly end: number;
  readonly id?: { readonly name: string };
  readonly declaration?: SyntaxNode | null;
  readonly declarations?: readonly SyntaxNode[];
  readonly typeName?: SyntaxNode;
  readonly expression?: SyntaxNode;
  readonly superClass?: SyntaxNode | null;
}

interface DeclarationFile {
  readonly module: ReturnType<typeof parseSync>['module'];
  readonly declared: ReadonlyMap<string, Declaration>;
}

const files = new Map<string, DeclarationFile>();

function mentionsIn(value: unknown, text: string, internal: ReadonlySet<number>): string[] {
  if (typeof value !== 'object' || value === null) return [];
  const node = value as SyntaxNode;
  if (internal.has(node.start)) return [];
  const name =
    node.typeName ?? (node.type === 'TSInterfaceHeritage' ? node.expression : node.superClass);
  return [
    ...(name ? [text.slice(name.start, name.end)] : []),
    ...Object.values(node).flatMap((child) => mentionsIn(child, text, internal)),
  ];
}

function read(file: string): DeclarationFile {
  const known = files.get(file);
  if (known !== undefined) return known;
  const text = readFileSync(file, 'utf8');
  const { program, module, comments } = parseSync(file, text);
  const internal = new Set(
    comments
      .filter(({ value }) => value.includes('@internal'))
      .map(({ end }) => end + text.slice(end).search(/\S/u)),
  );
  const declared = new Map<string, Declaration>();
  for (const statement of program.body as readonly SyntaxNode[]) {
    const node = statement.declaration ?? statement;
    const name = (node.declarations?.[0] ?? node).id?.name;
    if (name === undefined) continue;
    const ofOverloads = declared.get(name)?.mentions ?? [];
    const mentions = [...ofOverloads, ...mentionsIn(statement, text, internal)];
    declared.set(name, { name, file, mentions });
  }
  files.set(file, { module, declared });
  return { module, declared };
}

/** Other packages count as empty, because programs import their types from them. */
function exportsOfImport(file: string, request: string): ReadonlyMap<string, Declaration> {
  if (!request.startsWith('.')) return new Map();
  return exportsOf(path.join(path.dirname(file), request.replace(/\.[jt]s$/u, '.d.ts')));
}

/** Returns undefined for a global name or a type parameter. */
function resolve(file: string, name: string): Declaration | undefined {
  const { module, declared } = read(file);
  const [local, member] = name.split('.');
  for (const { entries, moduleRequest } of module.staticImports)
    for (const { localName, importName } of entries)
      if (localName.value === local)
        return exportsOfImport(file, moduleRequest.value).get(importName.name ?? member ?? '');
  return declared.get(name);
}

export function exportsOf(file: string): ReadonlyMap<string, Declaration> {
  const entries = read(file).module.staticExports.flatMap((each) => each.entries);
  return new Map(
    entries.flatMap(({ exportName, importName, localName, moduleRequest }) => {
      const source = moduleRequest && exportsOfImport(file, moduleRequest.value);
      if (exportName.name === null) return [...(source ?? [])];
      const found = source?.get(importName.name ?? '') ?? resolve(file, localName.name ?? '');
      return found === undefined ? [] : [[exportName.name, found] as const];
    }),
  );
}

export function typesMentionedBy({ file, mentions }: Declaration): readonly Declaration[] {
  return [...new Set(mentions)].flatMap((name) => resolve(file, name) ?? []);
}
