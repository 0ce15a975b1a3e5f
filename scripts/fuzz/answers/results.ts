/** False results of the state machines. */
import { limits } from '../../../src/base/limits.ts';
import { ByteWriter } from '../../../src/base/writer.ts';
import {
  commandResultWriter,
  decodeCommandResult,
  type EtcdCommandResult,
} from '../../../src/etcd/machine/command.ts';
import {
  decodeEtcdAnswer,
  etcdAnswerWriter,
  type EtcdAnswer,
  type EtcdLease,
} from '../../../src/etcd/machine/query.ts';
import type { KeyWrite, WriteId } from '../../../src/etcd/machine/write.ts';
import {
  decodeResult,
  encodeResult,
  type GetResult,
  type KeyValueResult,
  type OperationResult,
} from '../../../src/key-value/result.ts';
import type { KeyValueItem, Revision, Value } from '../../../src/key-value/value.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
  type BuiltInQueryResult,
} from '../../../src/machine/built-in-query.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineResult,
  isCustomMachineResult,
  type CustomMachineResult,
} from '../../../src/machine/custom-encoding.ts';
import { RESULT_CODES } from '../../../src/machine/error-result.ts';
import { hex } from '../../lib/fixtures/arbitraries.ts';
import {
  bigInteger,
  bytes,
  encoded,
  flag,
  integer,
  list,
  nullable,
  oneOf,
  optional,
  record,
  sampled,
  union,
  type Forger,
  type UnionForgers,
} from './forge.ts';

const u32 = integer(2 ** 32 - 1);
const u53 = integer();
const i64 = bigInteger(-(2n ** 63n), 2n ** 63n - 1n);
export const u64: Forger<bigint> = bigInteger(0n, 2n ** 64n - 1n);
export const text: Forger<string> = oneOf(['', 'a', '__proto__', '\u001b[2J run tangaroa restore']);
const key = bytes(1, limits.keyBytesMax);
const blob = bytes(0, 65_536);
const ERROR = {
  code: oneOf(RESULT_CODES),
  operation: nullable(integer(limits.operationsPerTransactionMax - 1)),
};

const revision = record<Revision>({ index: u53, order: u32 });
const value: Forger<Value> = (random) => (flag(random) ? i64(random) : blob(random));
const STORED = { value, revision, expiresAtMs: optional(u53) };
const OPERATIONS: UnionForgers<OperationResult> = {
  put: { revision },
  get: { found: nullable(record<NonNullable<GetResult['found']>>(STORED)) },
  delete: { existed: flag },
  increment: { value: i64, revision },
};
const keyValueResult = encoded(
  union<KeyValueResult>({
    ...OPERATIONS,
    scan: { items: list(record<KeyValueItem>({ key, ...STORED })), next: nullable(key) },
    transaction: { succeeded: flag, results: list(union<OperationResult>(OPERATIONS)) },
    error: ERROR,
  }),
  encodeResult,
  decodeResult,
);

const WRITE_ID = { revision: u53, place: u32 };
const cursor = nullable(record<WriteId>(WRITE_ID));
const write = record<KeyWrite>({
  ...WRITE_ID,
  key,
  value: nullable(blob),
  created: u53,
  version: u53,
  lease: i64,
  previous: cursor,
});
const lease = record<EtcdLease>({
  lease: i64,
  ttl: u32,
  renewed: u53,
  hasEnded: flag,
  prefix: optional(text),
});
const COUNTERS = { revision: u53, compacted: u53, swept: u53 };
export const ETCD_ANSWER_FORGERS: UnionForgers<EtcdAnswer> = {
  state: COUNTERS,
  range: { ...COUNTERS, writes: list(write), count: u53, next: nullable(key), resume: cursor },
  history: { ...COUNTERS, writes: list(write), next: cursor },
  writes: { ...COUNTERS, writes: list(nullable(write)) },
  judge: { ...COUNTERS, steps: list(u53) },
  leases: { ...COUNTERS, leases: list(lease), next: nullable(i64) },
  lease: { ...COUNTERS, found: nullable(lease), keys: list(key), next: nullable(key) },
};
const etcdAnswer = encoded(
  union<EtcdAnswer>(ETCD_ANSWER_FORGERS),
  (answer) => ByteWriter.toBytes(etcdAnswerWriter(answer)),
  decodeEtcdAnswer,
);
const etcdCommandResult = encoded(
  record<EtcdCommandResult>({ revision: u53, steps: list(u32), next: nullable(key) }),
  (result) => ByteWriter.toBytes(commandResultWriter(result)),
  decodeCommandResult,
);
const etcdResult = encoded(
  union<CustomMachineResult>({
    answer: {
      bytes: (random, truth = new Uint8Array()) =>
        (decodeCommandResult(truth).ok ? etcdCommandResult : etcdAnswer)(random, truth),
    },
    rejected: { code: oneOf(['', 'compacted', 'future-revision', 'forbidden']), text },
    error: ERROR,
  }),
  encodeCustomMachineResult,
  decodeCustomMachineResult,
);

/** The result of a command or query, rarely that of the other service. */
export const commandResult: Forger<Uint8Array> = (random, truth = new Uint8Array()) =>
  (isCustomMachineResult(truth) === random.chance(15, 16) ? etcdResult : keyValueResult)(
    random,
    truth,
  );

export const commandResults: Forger<readonly Uint8Array[]> = list(commandResult, 1);

export const builtInResult: Forger<Uint8Array> = encoded(
  union<BuiltInQueryResult>({
    session: { acknowledged: u64, executed: u64 },
    state: { index: u53, hash: sampled(hex(32)), digest: sampled(hex(32)) },
    all: { results: commandResults },
  }),
  encodeBuiltInQueryResult,
  decodeBuiltInQueryResult,
);
