/**
 * Each argument of a call takes stack space, so `f(...list)` throws from about 120,000 items on. Tests with young
 * clusters never get there. So the product spreads only what the source text bounds.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseSync, Visitor, type ESTree } from 'rolldown/utils';
import { expect, test } from 'vitest';

/** Functions that take only tuples, or lists that are written out in the source. */
const BOUNDED_CALLEES = new Set([
  '#evict',
  'agreedHistory',
  'agreedRange',
  'agreedWritesById',
  'flags',
  'openNodeTls',
  'openNodeTlsIfIssued',
  'readEpochsFileLeniently',
  'row',
  'work',
]);

function unboundedSpreads(path: string, text: string): string[] {
  const found: string[] = [];
  // A rest parameter may be passed on, because its items already were arguments.
  const restParameters: (string | null)[] = [];
  const enter = ({ params }: ESTree.Function | ESTree.ArrowFunctionExpression) => {
    const last = params.at(-1);
    const isRest = last?.type === 'RestElement' && last.argument.type === 'Identifier';
    restParameters.push(isRest ? text.slice(last.argument.start, last.argument.end) : null);
  };
  const exit = () => void restParameters.pop();
  const check = ({ callee, arguments: all }: ESTree.CallExpression | ESTree.NewExpression) => {
    const named = callee.type === 'MemberExpression' ? callee.property : callee;
    const name = text.slice(named.start, named.end);
    for (const each of all) {
      if (each.type !== 'SpreadElement' || BOUNDED_CALLEES.has(name)) continue;
      const spread = text.slice(each.argument.start, each.argument.end);
      if (restParameters.includes(spread)) continue;
      found.push(`${path}:${text.slice(0, each.start).split('\n').length}: ${name}(...${spread})`);
    }
  };
  new Visitor({
    FunctionDeclaration: enter,
    FunctionExpression: enter,
    ArrowFunctionExpression: enter,
    'FunctionDeclaration:exit': exit,
    'FunctionExpression:exit': exit,
    'ArrowFunctionExpression:exit': exit,
    CallExpression: check,
    NewExpression: check,
  }).visit(parseSync(path, text).program);
  return found;
}

test('the product spreads no collection of unbounded size into the arguments of a call', () => {
  const source = fileURLToPath(new URL('../../src', import.meta.url));
  const shipped = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((path) =>
    path.endsWith('.ts'),
  );
  expect(shipped).not.toEqual([]);
  const found = shipped.flatMap((path) => {
    const text = readFileSync(join(source, path), 'utf8');
    return text.includes('...') ? unboundedSpreads(`src/${path}`, text) : [];
  });
  const advice =
    'Pass the list (see base/collections.ts), or add a callee of tuples to BOUNDED_CALLEES';
  expect(found, advice).toEqual([]);
});

test('the check finds spreads in calls and constructors, and accepts bounded ones', () => {
  const lines = [
    'Math.max(0, ...certified.keys());',
    'const log = (...parts: string[]) => () => print(...parts);',
    'function add(parts: string[]) { all.push(...parts); }',
    'new Point(...numbers);',
    'command.flags(...clientFlags(), [...copied], { ...fields });',
  ];
  expect(unboundedSpreads('a.ts', lines.join('\n'))).toEqual([
    'a.ts:1: max(...certified.keys())',
    'a.ts:3: push(...parts)',
    'a.ts:4: Point(...numbers)',
  ]);
});
