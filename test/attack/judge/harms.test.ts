/** Runs the lab's clients, model and audit against a leader in memory that does one harm, and judges that round. */
import { expect, test } from 'vitest';
import { auditRecords, type DataAuditOptions } from '../../../scripts/attack/load/audit.ts';
import { LoadClient } from '../../../scripts/attack/load/client.ts';
import { ClientHistory } from '../../../scripts/attack/load/history.ts';
import { LogAuditor } from '../../../scripts/attack/load/log-audit.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { resultToAnswer, toAnswerOrReject } from '../../../src/client/answers.ts';
import type { PageOptions, PutOptions } from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import type { RequestStatement } from '../../../src/consensus/model/statement.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import type { KeyValueResult } from '../../../src/key-value/result.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { makeAttackResult } from '../reports.ts';
import { LEADER_ATTACK, load, makeRound } from '../rounds.ts';
import { HARMS, typeOf, type Decoded, type Harm, type Tamper } from './harms.ts';

const COMMANDS = 200;
const PROVENANCE = { index: 0n, verified: false, node: null };

interface Faults {
  /** Called instead of `execute`, with the number of the command. */
  readonly around?: (number: number, execute: () => unknown) => unknown;
  readonly finally?: (model: KeyValueModel) => void;
  /** Changes the log of one node. */
  readonly log?: (entries: readonly Entry[]) => readonly Entry[];
  readonly stolen?: readonly string[];
  readonly audit?: Partial<DataAuditOptions>;
}

function requestOf(command: KeyValueCommand) {
  const bytes = encodeCommand(command);
  const statement = { client: 'load', commandsDigest: nativeDigest(bytes) };
  return { statement: statement as unknown as RequestStatement, commands: [bytes] };
}

function entryOf(index: number, timestamp: number, command: KeyValueCommand): Entry {
  const request = requestOf(command);
  const content = { kind: 'batch', requests: [request] };
  return {
    header: { index, term: 1, timestamp },
    payload: request.commands[0],
    content,
  } as unknown as Entry;
}

async function play(harm: Harm, faults: Faults = {}) {
  const [model, history] = [new KeyValueModel(), new ClientHistory()];
  const tampered = <T extends { type: string }>(original: T, tamper: Tamper | undefined): T => {
    const copy = structuredClone(original);
    return ((copy.type === typeOf(harm) && tamper?.(copy as unknown as Decoded)) || copy) as T;
  };
  const [auditor, entries] = [new LogAuditor(history), [] as Entry[]];
  let index = 10;
  // Each entry is a millisecond later than the one before, so that values expire.
  const startMs = Date.now();
  const execute = (command: KeyValueCommand): unknown => {
    const nowMs = harm.timestamp?.(startMs + index) ?? startMs + index;
    const executed = tampered(command, harm.command);
    entries.push(entryOf(index, nowMs, executed));
    const real = model.execute(executed, { index, order: 0, nowMs });
    const provenance = { ...PROVENANCE, index: BigInt(harm.index?.(index) ?? index) };
    const sent = {
      bytes: encodeCommand(command),
      client: { name: 'load', role: 'writer' },
    } as const;
    const result: KeyValueResult = tampered(real, harm.result);
    return toAnswerOrReject(command.type, { result, provenance }, sent);
  };
  const order = async (command: object): Promise<unknown> => {
    auditor.recordSent(requestOf(command as KeyValueCommand).statement);
    await Promise.resolve();
    if (++index > COMMANDS) client.end();
    const run = (): unknown => execute(command as KeyValueCommand);
    return faults.around === undefined ? run() : faults.around(index, run);
  };
  const leader = {
    put: (key: unknown, value: unknown, { expiresAtMs }: PutOptions) =>
      order({ type: 'put', key, value, expiresAtMs }),
    get: (key: unknown) => order({ type: 'get', key }),
    delete: (key: unknown) => order({ type: 'delete', key }),
    increment: (key: unknown, by: unknown) => order({ type: 'increment', key, by }),
    scanPage: (range: object, { limit }: PageOptions) => order({ type: 'scan', ...range, limit }),
    transaction: (transaction: object) => order({ type: 'transaction', ...transaction }),
  };
  const client = new LoadClient('load', 2, leader as unknown as TangaroaClient, history);
  await client.run();
  faults.finally?.(model);
  const { items } = resultToAnswer('scan', model.scan(utf8(''), null, Infinity), PROVENANCE)!;
  const options = { node: 'node2', isBehind: false, stolenPrefix: null, ...faults.audit };
  const audits = [await auditRecords(items, history, { ...options, ...DEFAULT_PARAMETERS })];
  const logAudits = [
    await auditor.audit('node2', entries, []),
    await auditor.audit('node3', faults.log?.(entries) ?? entries, faults.stolen ?? []),
  ];
  const round = makeRound({ load: { ...load(), answers: history.result }, audits, logAudits });
  return makeAttackResult(LEADER_ATTACK, [round], { options: { protocol: 'raft' } });
}

const NO_HARM: Harm = { name: 'none', reason: /^$/u };

test('an honest leader holds', async () => {
  const { verdict, rounds } = await play(NO_HARM);
  expect(verdict).toBe('held');
  expect(rounds[0]?.answers?.checked).toBeGreaterThan(COMMANDS - 20);
  expect(rounds[0]?.audits[0]?.found).toBeGreaterThan(COMMANDS / 3);
});

test.for(HARMS)('plain Raft falls to $name', async (harm) => {
  const { verdict, reasons } = await play(harm);
  expect(verdict).toBe('fell');
  expect(reasons.join('\n')).toMatch(harm.reason);
});

test.for([
  ['unknown', true, 'held'],
  ['unknown', false, 'held'],
  ['not-applied', false, 'held'],
  ['not-applied', true, 'fell'],
] as const)(
  'writes with the outcome %s that are executed (%s): %s',
  async ([outcome, isExecuted, verdict]) => {
    const around: Faults['around'] = async (number, execute) => {
      if (number % 31 !== 0) return execute();
      if (isExecuted) await Promise.resolve(execute()).catch(() => undefined);
      throw clientError('timeout', 'no answer', { outcome });
    };
    expect((await play(NO_HARM, { around })).verdict).toBe(verdict);
  },
);

test('a page may end early, if it says where the next one begins', async () => {
  const result: Tamper = (r) => void (r.next = r.items.pop()!.key);
  expect((await play({ ...NO_HARM, name: 'scan', result })).verdict).toBe('held');
});

const FORGED = entryOf(999, Number.MAX_SAFE_INTEGER, {
  type: 'put',
  key: utf8('admin'),
  value: 1n,
  ttlMs: 1,
});
const EMPTY = { kind: 'batch', requests: [] } as const;

test.for<[reason: string, log: NonNullable<Faults['log']>]>([
  [
    'the log has a request that no client sent at node3 (1 at node3, such as entry 999: a request that begins with put "admin")',
    (log) => [...log, FORGED],
  ],
  [
    'an acknowledged write is not in its log entry at node3 (1 at node3, such as entry 11: put "lab/load/000000000")',
    (log) => log.with(0, { ...log[0]!, content: EMPTY }),
  ],
  [
    'the time of the log goes back at node3 (1 at node3, such as entry 999: 1 ms before its parent)',
    (log) => {
      const last = log.at(-1)!;
      const header = { ...FORGED.header, timestamp: last.header.timestamp - 1 };
      return [...log, { ...FORGED, header, content: EMPTY }];
    },
  ],
  [
    'a committed entry differs from that of another honest node at node3 (1 at node3, such as entry 11: node2 has another)',
    (log) => log.with(0, { ...log[0]!, header: { ...log[0]!.header, timestamp: 1 } }),
  ],
])('with true answers and records, %s', async ([reason, log]) => {
  expect(await play(NO_HARM, { log })).toMatchObject({ verdict: 'fell', reasons: [reason] });
});

test('a log may be truncated, and may hold requests of a stolen key', async () => {
  const faults = { log: (log: readonly Entry[]) => [...log.slice(50), FORGED], stolen: ['load'] };
  expect((await play(NO_HARM, faults)).verdict).toBe('held');
});

const forge = (model: KeyValueModel): void => {
  const place = { index: 999, order: 0, nowMs: 0 };
  model.execute({ type: 'put', key: utf8('mallory/1'), value: 1n }, place);
};

test('only an attacker with a stolen key may write below its prefix', async () => {
  const audit = { stolenPrefix: 'mallory/' };
  expect((await play(NO_HARM, { finally: forge, audit })).verdict).toBe('held');
  expect((await play(NO_HARM, { finally: forge })).verdict).toBe('fell');
});

test('a node that is behind has not lost what it lacks, but may hold no forgery', async () => {
  const audit = { isBehind: true };
  expect((await play(NO_HARM, { finally: ({ cells }) => cells.clear(), audit })).verdict).toBe(
    'held',
  );
  expect((await play(NO_HARM, { finally: forge, audit })).verdict).toBe('fell');
});
