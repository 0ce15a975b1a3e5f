/** Tests that each item of the README's list of mechanisms leads to its rule, its source and an attack of the lab. */
import { expect, test } from 'vitest';
import { LAB_ATTACKS } from '../../scripts/attack/catalogue.ts';
import { read } from './pages.ts';

const [, section = ''] = /^## How it works\n(.*?)^## /msu.exec(read('README.md')) ?? [];

const items = section.split('\n- ').slice(1);

test('the README lists mechanisms', () => expect(items).not.toEqual([]));

test.for(items)('mechanism %# has a rule, a source and an attack', (item) => {
  const [rule, source, attack] = [...item.matchAll(/\[`?([^\]`]+)`?\]\(([^)#]+)#?([^)]*)\)/gu)].map(
    ([, text = '', file = '', anchor = '']) => ({ text, anchor, content: read(file) }),
  );
  expect(rule?.content).toContain(`<a id="${rule?.anchor}"></a>**${rule?.text}.`);
  expect(source?.text).toMatch(/\.ts$/u);
  expect(attack?.content).toContain(`name: '${attack?.text}'`);
  expect(LAB_ATTACKS.map(({ name }) => name)).toContain(attack?.text);
});
