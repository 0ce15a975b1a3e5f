/** Tests that each item of the README's list of mechanisms leads to its rule, its source and an attack of the lab. */
import { expect, test } from 'vitest';
import { LAB_ATTACKS } from '../../scripts/attack/catalogue.ts';
import { read } from './pages.ts';

const [, section = ''] = /^## How it works\n(.*?)^## /msu.exec(read('README.md')) ?? [];

test.for([
  'Ed25519 signatures',
  'hash chain',
  'vote bundle',
  'broadcast AppendEntries responses',
  'lazy voting',
  'WebSocket',
])('the README leads to %s', (mechanism) => {
  const term = new RegExp(mechanism, 'iu');
  const row = section.split('\n- ').find((item) => term.test(item)) ?? '';
  const [rule, source, attack] = [...row.matchAll(/\[`?([^\]`]+)`?\]\(([^)#]+)#?([^)]*)\)/gu)].map(
    ([, text = '', file = '', anchor = '']) => ({ text, anchor, content: read(file) }),
  );
  expect(rule?.content).toContain(`<a id="${rule?.anchor}"></a>**${rule?.text}.`);
  expect(rule?.content.match(/^##? .*/gmu)?.join('\n')).toMatch(term);
  expect(source?.content.split('*/')[0]).toMatch(term);
  expect(attack?.content).toContain(`name: '${attack?.text}'`);
  expect(LAB_ATTACKS.map(({ name }) => name)).toContain(attack?.text);
});
