/** The subjects that can be measured, by name: `tangaroa:4`, `raft:3`, `etcd:3`. */
import type { BenchSubject } from '../contract.ts';
import { startCometbft } from './cometbft.ts';
import { startEtcd } from './etcd.ts';
import { startEtcdApi, tangaroaStarter } from './tangaroa.ts';

const SYSTEMS: Readonly<Record<string, { label: string; start: BenchSubject['start'] }>> = {
  tangaroa: { label: 'Tangaroa', start: tangaroaStarter({}) },
  tls: { label: 'Tangaroa over TLS', start: tangaroaStarter({ tls: true }) },
  // The load generator uses the same driver as for etcd.
  'etcd-api': { label: 'Tangaroa’s etcd API', start: startEtcdApi },
  raft: { label: 'plain Raft', start: tangaroaStarter({ protocol: 'raft' }) },
  etcd: { label: 'etcd', start: startEtcd },
  cometbft: { label: 'CometBFT', start: startCometbft },
};

const NODES_MAX = 64;

/** Throws a `RangeError` if the text names no subject. */
export function parseSubject(text: string): BenchSubject {
  const [name = '', count = '', ...rest] = text.split(':');
  const system = Object.hasOwn(SYSTEMS, name) ? SYSTEMS[name] : undefined;
  const nodes = Number(count);
  if (system === undefined || rest.length > 0)
    throw new RangeError(
      `'${text}' is not a subject: name:nodes, where name is ${Object.keys(SYSTEMS).join(', ')}`,
    );
  if (!/^\d+$/u.test(count) || nodes < 1 || nodes > NODES_MAX)
    throw new RangeError(`'${text}': between 1 and ${NODES_MAX} nodes`);
  return {
    id: text,
    label: `${system.label}, ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`,
    nodes,
    start: system.start,
  };
}
