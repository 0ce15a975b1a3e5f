import { expect, test } from 'vitest';
import { nodeRolesKeptByRestore } from '../../../src/server/restore/old-cluster.ts';

test.for([
  ['10.0.0.1:7101', ['writer:acme/', 'writer', null, undefined]],
  ['127.0.0.1:7101', ['writer:acme/', undefined, null, undefined]],
] as const)(
  'W1: after a restore from %s, a node keeps only rights that it was given',
  ([address, roles]) => {
    const configuration = {
      members: ['n1', 'n2', 'n3'].map((id) => ({ id, address })),
      clients: [
        { name: 'n1', role: 'writer:acme/' },
        { name: 'n2', role: 'writer' },
      ],
    };
    const roleOf = nodeRolesKeptByRestore({ configuration } as never);
    expect(['n1', 'n2', 'n3', 'n4'].map(roleOf)).toEqual(roles);
  },
);
