/** W4, W6: `status` warns if no running node compacts the history, or ends leases. */
import { expect, test } from 'vitest';
import { DEFAULT_INVOCATION } from '../../src/base/hint.ts';
import { etcdMaintenanceWarnings } from '../../src/cli/output/etcd-maintenance.ts';
import { configurationWithVoters } from './status-fixtures.ts';

const COMPACTS = 'no running node compacts the history';
const ENDS = 'no running node ends leases and locks,';
const ROLES = { n1: 'compactor,writer:acme/', n2: 'writer:beta/', n3: 'writer', admin: 'admin' };
const YES = { maintainsEtcd: true };

test.for<[string, Record<string, object>, string[]]>([
  ['a node that may write all keys runs', { n3: YES }, []],
  ['each prefix has its node', { n1: YES, n2: YES }, []],
  ['no node answers', {}, []],
  ['a node is still starting', { n3: {} }, [COMPACTS, ENDS]],
  ['the node cannot use its client', { n3: { maintainsEtcd: false } }, [COMPACTS, ENDS]],
  ['the node of a prefix is down', { n1: YES }, ['locks below "beta/",']],
  ['the compactors are down', { n2: YES }, [COMPACTS, 'locks below "acme/",']],
])('%s', ([, reports, expected]) => {
  const clients = Object.entries(ROLES).map(([name, role]) => ({ name, role }));
  const configuration = { ...configurationWithVoters(['n1', 'n2', 'n3']), clients };
  const view = { configuration, reports: new Map(Object.entries(reports)) };
  expect(etcdMaintenanceWarnings(view as never, DEFAULT_INVOCATION)).toEqual(
    expected.map((part) => expect.stringContaining(part) as string),
  );
});

test.for<[string, string[], string[], string[]]>([
  ['three readers run', ['n1', 'n2', 'n3'], ['n1', 'n2', 'n3'], []],
  [
    'two voters have a client',
    ['n1', 'n2'],
    ['n1', 'n2'],
    ['after 1 more failure. Give n3 and n4 a client'],
  ],
  [
    'two of four readers run',
    ['n1', 'n2', 'n3', 'n4'],
    ['n1', 'n2'],
    ['after 1 more failure. Start more voters'],
  ],
  ['one reader runs', ['n1', 'n2'], ['n1'], [COMPACTS, ENDS]],
  ['the second one is no voter', ['n1', 'n2', 'n5'], ['n1', 'n5'], [COMPACTS, ENDS]],
  ['one voter has a client', ['n1'], ['n1'], ['fewer than 2 voters have a client', ENDS]],
])('W27: %s', ([, listed, running, expected]) => {
  const clients = [
    ...listed.map((name) => ({ name, role: 'reader' })),
    { name: 'app', role: 'writer' },
  ];
  const configuration = { ...configurationWithVoters(['n1', 'n2', 'n3', 'n4']), clients };
  const view = { configuration, reports: new Map(running.map((id) => [id, YES])) };
  expect(etcdMaintenanceWarnings(view as never, DEFAULT_INVOCATION, true)).toEqual(
    expected.map((part) => expect.stringContaining(part) as string),
  );
});
