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
