/** P2, P4: tests the commands and queries that a role allows. */
import { beforeEach, describe, expect, test } from 'vitest';
import { encodeEtcdCommand, type EtcdCommand } from '../../../src/etcd/machine/command.ts';
import type { EtcdCompare } from '../../../src/etcd/machine/transaction-layout.ts';
import { endOfRevision, type KeySelector } from '../../../src/etcd/machine/write.ts';
import { decodeEtcdAnswer, type EtcdQuery } from '../../../src/etcd/machine/query.ts';
import { fromUtf8 } from '../../../src/base/bytes.ts';
import {
  EtcdMachineFixture,
  singleKey,
  put,
  range,
  txn,
} from '../../../scripts/lib/fixtures/etcd-machine.ts';

const ROLES = ['writer:a/,reader:b/', 'writer:a', 'reader,writer:a/', 'reader:b/', 'reader', ''];

const remove = (keys: KeySelector) => ({ type: 'delete', keys }) as const;
const deleteSome = (keys: KeySelector): EtcdCommand => ({ type: 'delete-some', keys });
const exists = (keys: KeySelector): EtcdCompare => ({
  target: 'version',
  keys,
  relation: 'greater',
  number: 0n,
});
const read = (keys: KeySelector): EtcdQuery => ({
  type: 'range',
  keys,
  at: null,
  limit: 9,
  withValues: true,
  isCounting: true,
  resume: null,
});

let etcd: EtcdMachineFixture;
beforeEach(async () => {
  etcd = await EtcdMachineFixture.open();
  await etcd.run(txn([put('a/1', '1'), put('b/1', '1')]));
});

describe('P2: commands', () => {
  test.each<[string, EtcdCommand, string]>([
    ['a key of its own', txn([put('a/1', '2')]), 'yes yes yes no no no'],
    ['one that begins alike', txn([put('ab', '2')]), 'no yes no no no no'],
    ['one that it may read', txn([put('b/1', '2')]), 'no no no no no no'],
    ['a range', deleteSome(range('a/', 'a0')), 'yes yes yes no no no'],
    ['one that is too long', deleteSome(range('a/', 'a1')), 'no yes no no no no'],
    ['one that begins before', deleteSome(range('a', 'a0')), 'no yes no no no no'],
    ['one without an end', deleteSome(range('a/', null)), 'no no no no no no'],
    ['one of a transaction', txn([remove(range('a/', null))]), 'no no no no no no'],
    ['a comparison', txn([], [exists(singleKey('b/1'))]), 'yes no yes yes no no'],
    ['one of a range', txn([], [exists(range('b/', 'b1'))]), 'no no yes no no no'],
    ['a branch that does not run', txn([], [], [put('b/1', '2')]), 'no no no no no no'],
    ['a nested branch', txn([txn([], [], [txn([remove(singleKey('b/1'))])])]), 'no no no no no no'],
    ['a nested comparison', txn([txn([], [exists(singleKey('c'))])]), 'no no yes no no no'],
    ['compaction', { type: 'compact', revision: 2 }, 'no no no no no no'],
    ['a sweep', { type: 'sweep', from: 0 }, 'no no no no no no'],
  ])('%s', async (_, command, expected) => {
    const answers: string[] = [];
    const before = await etcd.read(range('', null));
    for (const role of ROLES)
      answers.push((await etcd.run(command, role)) === 'forbidden' ? 'no' : 'yes');
    expect(answers.join(' ')).toBe(expected);
    if (!expected.includes('yes')) expect(await etcd.read(range('', null))).toEqual(before);
  });

  test('a transaction in pieces is checked when it is complete', async () => {
    const assembled = async (key: string): Promise<unknown> => {
      const bytes = encodeEtcdCommand(txn([put(key, '2')]));
      await etcd.run({ type: 'piece', of: 1n, place: 0, bytes }, 'writer:a/');
      return etcd.run({ type: 'assemble', of: 1n, pieces: 1 }, 'writer:a/');
    };
    expect(await assembled('a/1')).toMatchObject({ revision: 3 });
    expect(await assembled('b/1')).toBe('forbidden');
  });
});

describe('P2: queries', () => {
  test.each<[string, EtcdQuery, string]>([
    ['nothing', { type: 'nothing' }, 'yes yes yes yes yes no'],
    ['the revision', { type: 'state' }, 'yes yes yes yes yes no'],
    ['a key', read(singleKey('b/1')), 'yes no yes yes yes no'],
    ['a range', read(range('b/', 'b0')), 'yes no yes yes yes no'],
    ['one without an end', read(range('b/', null)), 'no no yes no yes no'],
    [
      'a judgement',
      { type: 'judge', transaction: txn([], [exists(singleKey('a/1'))]) },
      'yes yes yes no yes no',
    ],
    ['the history', { type: 'history', from: endOfRevision(1) }, 'yes yes yes yes yes no'],
    ['writes by name', { type: 'writes', ids: [endOfRevision(1)] }, 'yes yes yes yes yes no'],
    ['all leases', { type: 'leases', from: 0n }, 'yes yes yes yes yes no'],
  ])('%s', async (_, query, expected) => {
    const answers: string[] = [];
    for (const role of ROLES)
      answers.push((await etcd.askRaw(query, role)) === 'forbidden' ? 'no' : 'yes');
    expect(answers.join(' ')).toBe(expected);
  });
});

describe('P2: the answer of one node', () => {
  /** The keys or leases in the answer. */
  async function shown(query: EtcdQuery, role: string): Promise<readonly string[]> {
    const result = await etcd.askRaw(query, role);
    const answer = typeof result === 'string' ? null : decodeEtcdAnswer(result);
    if (answer?.ok !== true) throw new Error(String(result));
    if ('leases' in answer.value) return answer.value.leases.map(({ lease }) => String(lease));
    if (!('writes' in answer.value)) return [];
    return answer.value.writes.map((write) => (write === null ? '-' : fromUtf8(write.key)!));
  }

  test('contains only the events, writes and leases that the client may read', async () => {
    const history = { type: 'history', from: endOfRevision(1) } as const;
    const ids = [0, 1].map((place) => ({ revision: 2, place }));
    expect(await shown(history, 'reader:b/')).toEqual(['b/1']);
    expect(await shown(history, 'reader')).toEqual(['a/1', 'b/1']);
    expect(await shown({ type: 'writes', ids }, 'writer:a/')).toEqual(['a/1', '-']);
    await etcd.run({ type: 'grant', lease: 1n, ttl: 9, prefix: 'a/' }, 'writer');
    await etcd.run({ type: 'grant', lease: 2n, ttl: 9, prefix: undefined }, 'writer');
    expect(await shown({ type: 'leases', from: 0n }, 'writer:a/')).toEqual(['1']);
    expect(await shown({ type: 'leases', from: 0n }, 'writer')).toEqual(['1', '2']);
  });

  test('W7: in the log, such queries are refused, as by earlier releases', async () => {
    const query = { type: 'history', from: endOfRevision(1) } as const;
    expect(await etcd.askInLog(query, 'reader:b/')).toBe('forbidden');
  });
});

describe('P4: leases', () => {
  const grant = (lease: bigint, prefix?: string): EtcdCommand => ({
    type: 'grant',
    lease,
    ttl: 9,
    prefix,
  });
  const attach = (key: string, lease: bigint): EtcdCommand => txn([put(key, '2', lease)]);

  test("only clients that may write a lease's prefix may grant, renew, end or use it", async () => {
    expect(await etcd.run(grant(1n), 'writer:a/')).toBe('forbidden');
    expect(await etcd.run(grant(1n, 'b/'), 'writer:a/')).toBe('forbidden');
    expect(await etcd.run(grant(1n, 'a/'), 'writer:a/')).toMatchObject({ revision: 2 });
    expect(await etcd.run(grant(2n), 'writer')).toMatchObject({ revision: 2 });
    for (const lease of [1n, 2n])
      for (const command of [
        { type: 'renew', lease } as const,
        { type: 'end', lease, renewed: null } as const,
        attach('b/1', lease),
      ])
        expect(await etcd.run(command, 'writer:b/')).toBe('forbidden');
    expect(await etcd.run({ type: 'renew', lease: 1n }, 'writer:a/')).toMatchObject({ steps: [9] });
    expect(await etcd.run(attach('a/1', 1n), 'writer:a/')).toMatchObject({ revision: 3 });
    const asked = { type: 'lease', lease: 1n, from: null } as const;
    expect(await etcd.ask(asked)).toMatchObject({ found: { prefix: 'a/', ttl: 9 } });
    expect(await etcd.askRaw(asked, 'reader:b/')).toBe('forbidden');
    const end = { type: 'end', lease: 1n, renewed: null } as const;
    expect(await etcd.run(end, 'writer:a/')).toMatchObject({ revision: 4, steps: [1, 0] });
  });

  test('keys of a lease are shown only to clients that may read all of them', async () => {
    await etcd.run(grant(1n, 'a/'), 'writer');
    await etcd.run(attach('b/1', 1n), 'writer:a/,writer:b/');
    const asked = { type: 'lease', lease: 1n, from: null } as const;
    expect(await etcd.askRaw(asked, 'reader:a/')).toBe('forbidden');
    expect(await etcd.askRaw(asked, 'reader:a/,reader:b/')).toBeInstanceOf(Uint8Array);
  });

  test('W1: the first format version has no leases with a prefix', async () => {
    const first = await EtcdMachineFixture.open(1);
    expect(await first.run(grant(1n, 'a/'))).toBe('invalid-command');
    expect(await first.run(grant(1n))).toMatchObject({ revision: 1 });
  });
});
