/** The subjects that can be measured, by name: `tangaroa:4`, `raft:3`, `etcd:3`. */
import { pluralize } from '../../src/base/text.ts';
import { faultsTolerated } from '../../src/consensus/model/quorum.ts';
import type { BenchSubject, SubjectInfo } from '../contract.ts';
import { commitOf } from '../../scripts/lib/host/info.ts';
import { cometbftVersion, startCometbft } from './cometbft.ts';
import { etcdVersion, startEtcd } from './etcd.ts';
import { otherBuildStarter, startEtcdApi, tangaroaStarter } from './tangaroa.ts';

/** The client that the load generator uses. */
export type ClientKind = 'library' | 'grpc' | 'cometbft';

interface System {
  label: string;
  /** `before` is the directory of `--before`. */
  starter: (before: string | null) => BenchSubject['start'];
  client: ClientKind;
  isEncrypted?: true;
  /** Whether the system tolerates only crashes, and so needs 2f+1 nodes instead of 3f+1. */
  isCrashOnly?: true;
  /** For a program other than this build; returns null if it is not installed. */
  version?: (before: string | null) => string | null;
}

function otherBuild(label: string, variant?: Parameters<typeof otherBuildStarter>[1]): System {
  return {
    label,
    starter: (before) => {
      if (before === null)
        throw new RangeError("the subject 'before' needs --before DIR, a built clone of Tangaroa");
      return otherBuildStarter(before, variant);
    },
    client: 'library',
    version: (before) => before && `in ${before} (commit ${commitOf(before)})`,
  };
}

const SYSTEMS: Readonly<Record<string, System>> = {
  tangaroa: { label: 'Tangaroa', starter: () => tangaroaStarter({}), client: 'library' },
  before: otherBuild('the other build'),
  'before-encrypted': {
    ...otherBuild('the other build, encrypted', { links: 'encrypted' }),
    isEncrypted: true,
  },
  'before-etcd-api': {
    ...otherBuild('the other build’s etcd API', { service: 'etcd' }),
    client: 'grpc',
  },
  encrypted: {
    label: 'Tangaroa, encrypted',
    starter: () => tangaroaStarter({ links: 'encrypted' }),
    client: 'library',
    isEncrypted: true,
  },
  tls: {
    label: 'Tangaroa over TLS',
    starter: () => tangaroaStarter({ links: 'tls' }),
    client: 'library',
    isEncrypted: true,
  },
  'etcd-api': { label: 'Tangaroa’s etcd API', starter: () => startEtcdApi, client: 'grpc' },
  raft: {
    label: 'plain Raft',
    starter: () => tangaroaStarter({ protocol: 'raft' }),
    client: 'library',
    isCrashOnly: true,
  },
  'raft-tls': {
    label: 'plain Raft over TLS',
    starter: () => tangaroaStarter({ protocol: 'raft', links: 'tls' }),
    client: 'library',
    isEncrypted: true,
    isCrashOnly: true,
  },
  etcd: {
    label: 'etcd',
    starter: () => startEtcd,
    client: 'grpc',
    version: etcdVersion,
    isCrashOnly: true,
  },
  cometbft: {
    label: 'CometBFT',
    starter: () => startCometbft,
    client: 'cometbft',
    isEncrypted: true,
    version: cometbftVersion,
  },
};

export const SYSTEM_NAMES: readonly string[] = Object.keys(SYSTEMS);
const NODES_MAX = 64;

/** The name of a subject's system, such as `raft`. */
export const systemOf = ({ id }: Pick<SubjectInfo, 'id'>): string => id.split(':')[0] ?? '';

/** The subjects that reports define for themselves all use the client library. */
export const clientKindOf = (subject: SubjectInfo): ClientKind =>
  SYSTEMS[systemOf(subject)]?.client ?? 'library';

export const systemLabelOf = (system: string): string => SYSTEMS[system]?.label ?? system;

export function toleratedFaults(subject: SubjectInfo): number {
  const isCrashOnly = SYSTEMS[systemOf(subject)]?.isCrashOnly === true;
  return isCrashOnly ? Math.floor((subject.nodes - 1) / 2) : faultsTolerated(subject.nodes);
}

export function subjectInfo(subject: BenchSubject): SubjectInfo {
  const { start: _, clusterId: __, isEncrypted = false, ...info } = subject;
  return { ...info, isEncrypted };
}

/** `before` is the directory of `--before`. Throws a `RangeError` if the text names no subject. */
export function parseSubject(text: string, before: string | null = null): BenchSubject {
  const [name = '', count = '', ...rest] = text.split(':');
  const system = Object.hasOwn(SYSTEMS, name) ? SYSTEMS[name] : undefined;
  const nodes = Number(count);
  if (system === undefined || rest.length > 0)
    throw new RangeError(
      `'${text}' is not a subject: write name:nodes, where name is one of ${SYSTEM_NAMES.join(', ')}`,
    );
  if (!/^\d+$/u.test(count) || nodes < 1 || nodes > NODES_MAX)
    throw new RangeError(`'${text}': a subject has 1 to ${NODES_MAX} nodes`);
  const version = system.version?.(before) ?? null;
  return {
    id: `${name}:${nodes}`,
    label: `${system.label}, ${pluralize(nodes, 'node')}`,
    nodes,
    isEncrypted: system.isEncrypted ?? false,
    ...(version === null ? {} : { version: `${system.label} ${version}` }),
    start: system.starter(before),
  };
}

/** Throws a `RangeError` if a subject is one of these systems. `why` completes the sentence about it. */
export function refuseSystems(
  subjects: readonly SubjectInfo[],
  systems: readonly string[],
  why: string,
): void {
  const refused = subjects.find((subject) => systems.includes(systemOf(subject)));
  if (refused !== undefined) throw new RangeError(`${refused.id} ${why}: choose other subjects`);
}
