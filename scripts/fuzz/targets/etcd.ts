/** The etcd state machine, with any bytes that an authorized client can send (W7), one after another on one state. */
import { equalBytes } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { DecodeResult } from '../../../src/base/binary.ts';
import {
  decodeEtcdCommand,
  decodeCommandResult,
  encodeEtcdCommand,
  type EtcdCommand,
} from '../../../src/etcd/machine/command.ts';
import type { EtcdCompare } from '../../../src/etcd/machine/transaction-layout.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import {
  decodeEtcdAnswer,
  decodeEtcdQuery,
  encodeEtcdQuery,
  type EtcdQuery,
} from '../../../src/etcd/machine/query.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineCommand,
} from '../../../src/machine/custom-encoding.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import { NEWEST_FORMAT_VERSION } from '../../../src/wire/service.ts';
import { singleKey, put, range, txn } from '../../lib/fixtures/etcd-machine.ts';
import { ALICE, applyNext, memoryDatabase, open, request } from '../../lib/fixtures/machine.ts';
import { decodeSteps, encodeSteps, type FuzzStep } from '../steps.ts';
import {
  FuzzInvariantError,
  normalizeReason,
  type FuzzTarget,
  type FuzzVerdict,
} from '../target.ts';
import { checkReason } from './codec.ts';

const EDITION = NEWEST_FORMAT_VERSION.etcd;
/** Indexed by `kind`. A query goes to one node, or is ordered in the log. */
const KINDS = ['command', 'query', 'ordered query'] as const;
type Kind = (typeof KINDS)[number];

function kindOf({ kind }: FuzzStep): Kind {
  return KINDS[kind % KINDS.length] as Kind;
}

function step(kind: Kind, bytes: Uint8Array): FuzzStep {
  return { kind: KINDS.indexOf(kind), who: 0, bytes };
}

function checkCanonical<T>(
  bytes: Uint8Array,
  decoded: DecodeResult<T>,
  encode: (value: T) => Uint8Array,
): FuzzVerdict {
  if (!decoded.ok) return checkReason(decoded.reason);
  if (!equalBytes(encode(decoded.value), bytes)) throw new FuzzInvariantError('not canonical');
  return '';
}

function checkResult(result: Uint8Array, isCommand: boolean): FuzzVerdict {
  const framed = decodeCustomMachineResult(result);
  if (!framed.ok) throw new FuzzInvariantError(`a result cannot be decoded: ${framed.reason}`);
  const { value } = framed;
  if (value.type !== 'answer') return value.code;
  // This is the answer to `nothing`.
  if (!isCommand && value.bytes.length === 0) return '';
  const answer = isCommand ? decodeCommandResult(value.bytes) : decodeEtcdAnswer(value.bytes);
  if (!answer.ok) throw new FuzzInvariantError(`an answer cannot be decoded: ${answer.reason}`);
  return 'type' in answer.value ? answer.value.type : `${answer.value.steps.length > 0}`;
}

async function playOne(
  machine: ReplicatedStateMachine,
  first: bigint,
  played: FuzzStep,
): Promise<FuzzVerdict> {
  const { bytes } = played;
  const kind = kindOf(played);
  const isCommand = kind === 'command';
  const reason = isCommand
    ? checkCanonical(bytes, decodeEtcdCommand(bytes, EDITION), encodeEtcdCommand)
    : checkCanonical(bytes, decodeEtcdQuery(bytes, EDITION), encodeEtcdQuery);
  const framed = encodeCustomMachineCommand(isCommand ? 'command' : 'query', bytes);
  if (kind === 'query') {
    const { result, work } = await machine.query(framed, { id: ALICE, role: 'reader' });
    checkWork(work);
    return reason || checkResult(result, false);
  }
  const parts = { first, acknowledged: first - 1n, raw: [framed] };
  const [outcome] = await applyNext(machine, request(parts));
  checkWork(outcome?.work ?? 0);
  return reason || checkResult(outcome?.results?.[0] ?? new Uint8Array(), isCommand);
}

function checkWork(work: number): void {
  if (work > limits.entryReadsMax + limits.operationsPerRequestMax)
    throw new FuzzInvariantError(`one command did the work of ${work} reads`);
}

async function play(input: Uint8Array): Promise<FuzzVerdict> {
  const machine = await open(memoryDatabase(), etcdMachine(EDITION));
  try {
    let first = 1n;
    let last = '';
    const steps = decodeSteps(input).filter(({ bytes }) => bytes.length <= limits.valueBytesMax);
    for (const played of steps)
      last = `${kindOf(played)}: ${await playOne(machine, first++, played)}`;
    return normalizeReason(last);
  } finally {
    await machine.close();
  }
}

const ALL = range('', null);
const COMPARES: readonly EtcdCompare[] = [
  { target: 'created', keys: singleKey('a'), relation: 'greater', number: 1n },
  { target: 'value', keys: range('a', 'c'), relation: 'not-equal', value: new Uint8Array(2) },
];
const COMMANDS: readonly EtcdCommand[] = [
  { type: 'grant', lease: 7n, ttl: 60 },
  { type: 'grant', lease: 8n, ttl: 60, prefix: 'acme/' },
  txn([put('a', 'one', 7n), put('b', 'two')]),
  txn([put('a', null, null), { type: 'delete', keys: range('b', null) }], COMPARES, [
    put('c', 'x'),
  ]),
  txn([txn([put('d', 'y', 7n)], COMPARES), txn([], [], [put('d', 'z')])]),
  { type: 'renew', lease: 7n },
  { type: 'compact', revision: 3 },
  { type: 'sweep', from: 0 },
  { type: 'delete-some', keys: ALL },
  { type: 'end', lease: 7n, renewed: null },
];
const at = { revision: 3, place: 0 };
const RANGE = { limit: 1, withValues: true, isCounting: true, resume: null };
const QUERIES: readonly EtcdQuery[] = [
  { type: 'nothing' },
  { type: 'state' },
  { type: 'range', keys: ALL, at: null, ...RANGE },
  { type: 'range', keys: singleKey('a'), at, ...RANGE, resume: at },
  { type: 'history', from: at },
  { type: 'writes', ids: [at, { revision: 2, place: 1 }] },
  { type: 'judge', transaction: txn([txn([], COMPARES)], COMPARES) },
  { type: 'leases', from: 0n },
  { type: 'lease', lease: 7n, from: null },
];

function seeds(): readonly Uint8Array[] {
  const commands = COMMANDS.map((command) => step('command', encodeEtcdCommand(command)));
  return QUERIES.flatMap((query) =>
    (['query', 'ordered query'] as const).map((kind) =>
      encodeSteps([
        ...commands.slice(0, 4),
        step(kind, encodeEtcdQuery(query)),
        ...commands.slice(4),
        step(kind, encodeEtcdQuery(query)),
      ]),
    ),
  );
}

export const etcdMachineTarget: FuzzTarget = {
  name: 'etcd-machine',
  takes: 'commands and queries of the etcd machine, one after another on one state',
  holds:
    'one canonical form; each command or query does bounded work, and its result can be decoded',
  shape: 'steps',
  seeds,
  run: play,
};
