import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { CliError } from '../../src/cli/cli-error.ts';
import { importWithProgress } from '../../src/cli/commands/import.ts';
import { importRecords, type ImportDeps } from '../../src/cli/input/pipeline.ts';
import type { KeyValueRecord } from '../../src/cli/input/record.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { TangaroaError } from '../../src/client/errors.ts';
import { until } from '../support/wait.ts';
import { fakeEnvironment, stream } from './fake-world.ts';

const OPTIONS = {
  fromLine: 1,
  inFlightMax: 9,
  inFlightBytesMax: 1_000,
};

function recordLine(key: string, value: string): string {
  return `${JSON.stringify({ key, value })}\n`;
}

/** A store whose puts finish in the order that `pick` chooses. */
function slowStore(pick: (waiting: number) => number) {
  const state = new Map<string, string>();
  const waiting: (() => void)[] = [];
  const seen = { inFlight: 0, most: 0, bytes: 0, mostBytes: 0 };
  const turn = (): void => {
    waiting.splice(pick(waiting.length), 1)[0]?.();
    if (waiting.length > 0) setImmediate(turn);
  };
  const put = async ({ key, value }: KeyValueRecord): Promise<void> => {
    if (typeof value === 'bigint') throw new TypeError('no counters here');
    const bytes = key.length + value.length;
    seen.inFlight++;
    seen.bytes += bytes;
    seen.most = Math.max(seen.most, seen.inFlight);
    seen.mostBytes = Math.max(seen.mostBytes, seen.bytes);
    await new Promise<void>((resolve) => {
      waiting.push(resolve);
      if (waiting.length === 1) setImmediate(turn);
    });
    state.set(Buffer.from(key).toString(), Buffer.from(value).toString());
    seen.inFlight--;
    seen.bytes -= bytes;
  };
  return { state, put, seen };
}

function deps(chunks: AsyncIterable<Uint8Array>, put: ImportDeps['put']): ImportDeps {
  return {
    source: { name: 'f.jsonl', chunks, size: null },
    put,
    stop: new AbortController().signal,
    onProgress: () => Promise.resolve(),
  };
}

describe('the import pipeline', () => {
  test('in any order of finished puts, the last record of a key wins, and the limits hold', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f'), fc.nat(99))),
        fc.iterator(fc.nat(1000), { minLength: Infinity }),
        async (records, order) => {
          const store = slowStore((waiting) => (order.next().value as number) % waiting);
          const lines = records.map(([key, value]) => recordLine(key, String(value)));
          const result = await importRecords(OPTIONS, deps(stream(...lines), store.put));
          expect(result).toMatchObject({ records: records.length, failure: null });
          expect(new Map(store.state)).toEqual(
            new Map(records.map(([key, value]) => [key, String(value)])),
          );
          expect(store.seen.most).toBeLessThanOrEqual(OPTIONS.inFlightMax);
        },
      ),
      { numRuns: 50 },
    );
  });

  test('bytes in flight have a limit, but a single large record goes through', async () => {
    const store = slowStore(() => 0);
    const lines = [400, 400, 400, 5_000, 10].map((size, at) =>
      recordLine(`k${at}`, 'x'.repeat(size)),
    );
    const result = await importRecords(OPTIONS, deps(stream(...lines), store.put));
    expect(result.records).toBe(5);
    expect(store.seen.mostBytes).toBe(5_002);
  });

  test('the error names an invalid line and its file, and all earlier records are written', async () => {
    const store = slowStore((waiting) => waiting - 1);
    const text = recordLine('a', '1') + recordLine('b', '2') + '{"key":\n' + recordLine('c', '3');
    const result = await importRecords(OPTIONS, deps(stream(text), store.put));
    expect(result.records).toBe(2);
    expect([...store.state.keys()].sort()).toEqual(['a', 'b']);
    expect(result.failure?.line).toBe(3);
    expect(String(result.failure?.error)).toMatch(/f\.jsonl:3: the line is not/u);
  });

  test('the first of several failed lines is reported, and all earlier records were acknowledged', async () => {
    let puts = 0;
    const put = async (): Promise<void> => {
      const number = ++puts;
      // Later puts fail sooner.
      for (let turn = number; turn < 10; turn++)
        await new Promise((resolve) => setImmediate(resolve));
      if (number > 3) throw new Error(`put ${number}`);
    };
    const text = Array.from({ length: 9 }, (_, at) => recordLine(`k${at}`, '')).join('');
    const result = await importRecords(OPTIONS, deps(stream(text), put));
    expect(result.records).toBe(3);
    expect(result.failure?.line).toBe(4);
  });

  test('a record is written even if the next one is slow', async () => {
    const store = slowStore(() => 0);
    const isPut = async (): Promise<void> => {
      await until(() => store.state.size > 0);
    };
    async function* slowInput() {
      yield Buffer.from(recordLine('a', '1'));
      await isPut();
      yield Buffer.from(recordLine('b', '2'));
    }
    const result = await importRecords(OPTIONS, deps(slowInput(), store.put));
    expect(result.records).toBe(2);
  });

  test('an import can continue from a line, and skips blank lines', async () => {
    const store = slowStore(() => 0);
    const text = `not json\n \t\n${recordLine('b', '2')}\r\n${recordLine('c', '3')}`;
    const result = await importRecords({ ...OPTIONS, fromLine: 3 }, deps(stream(text), store.put));
    expect(result.lines).toBe(5);
    expect(result).toMatchObject({ records: 2, failure: null });
  });

  test.each([
    [
      [recordLine('a', '1'), Uint8Array.of(0xff)],
      'f.jsonl:2: the line is not UTF-8: save the file in that encoding',
    ],
    [
      [recordLine('a', '1'), '{"key":"b","value":"1","value":"2"}'],
      'f.jsonl:2: the line is ambiguous: the field "value" appears twice',
    ],
    [
      [Buffer.from(`\uFEFF${recordLine('a', '1')}`, 'utf16le'), 'x'],
      'f.jsonl:2: the file is damaged UTF-16: copy or save the file again',
    ],
  ])('all records before an invalid line are written: %#', async (chunks, message) => {
    const store = slowStore(() => 0);
    const result = await importRecords(OPTIONS, deps(stream(...chunks), store.put));
    expect(result).toMatchObject({ records: 1, failure: { line: 2, error: { message } } });
  });

  test('after a signal, the import stops reading, and waits for the puts in flight', async () => {
    const controller = new AbortController();
    const store = slowStore(() => 0);
    const text = ['a', 'b', 'c', 'd', 'e'].map((key) => recordLine(key, '')).join('');
    let lines = 0;
    const result = await importRecords(OPTIONS, {
      ...deps(stream(text), store.put),
      stop: controller.signal,
      onProgress: () => {
        if (++lines === 2) controller.abort('SIGTERM');
        return Promise.resolve();
      },
    });
    expect(store.state.size).toBe(2);
    expect(result.failure?.line).toBe(3);
    expect(result.failure?.error).toBeInstanceOf(CliError);
    expect(result.failure?.error).toMatchObject({ exitCode: 143 });
  });
});

test('Ctrl-C ends an import without a quorum, and the message says where to continue', async () => {
  const controller = new AbortController();
  const { world } = fakeEnvironment({});
  const abandoned = (_: unknown, __: unknown, { signal }: { readonly signal: AbortSignal }) =>
    new Promise((___, reject) => {
      const detail = { outcome: 'unknown', retryable: true, cause: 'SIGTERM' } as const;
      const error = new TangaroaError('aborted', 'aborted. It was sent', detail);
      signal.addEventListener('abort', () => reject(error));
      controller.abort('SIGTERM');
    });
  const client = { put: abandoned } as unknown as TangaroaClient;
  const text = recordLine('a', '1') + recordLine('b', '2');
  const source = { name: 'f.jsonl', chunks: stream(text), size: null };
  const importing = importWithProgress({ ...world, stop: controller.signal }, client, source);
  await expect(importing).rejects.toMatchObject({
    exitCode: 143,
    message: 'stopped by SIGTERM',
    hint: 'some records may have been imported; importing them again does no harm',
    outcome: 'unknown',
  });
});
