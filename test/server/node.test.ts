import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { ClassicLevel } from 'classic-level';
import { DamagedState } from '../../src/machine/raw.ts';
import { ReplicaHostFailure, type ReplicaHostFailureCode } from '../../src/replica/failure.ts';
import { toStartupFailure, toRuntimeFailure } from '../../src/server/node-failure.ts';
import { DamageError } from '../../src/storage/log-errors.ts';
import { NODE_NAMES, BackupFixture } from '../backup/backup-fixture.ts';

let stage: BackupFixture;
beforeEach(async () => {
  stage = await BackupFixture.make();
});
afterEach(() => stage[Symbol.asyncDispose]());

describe('a node', () => {
  it('explains an error in its own address, given or listed', async () => {
    const start = (listen?: string): Promise<unknown> => stage.start('old', ['node1'], { listen });
    const file = stage.path('old/node1/genesis.json');
    const moved = readFileSync(file, 'utf8').replace(/"127[^"]+"/u, '"192.0.2.1:1"');
    writeFileSync(file, moved);
    await expect(start()).rejects.toThrow(/copy epochs\.json here again.*--listen/u);
    await expect(start('nowhere')).rejects.toMatchObject({ code: 'bad-address' });
  });

  it(
    'stops when its disk is full, reports it, unlocks its directory, and starts again once there is space',
    { tags: 'long' },
    async () => {
      const nodes = await stage.start('old');
      const client = await stage.client('old');
      await client.put('a', '0');
      const full = Object.assign(new Error('IO error: No space left on device'), {
        code: 'LEVEL_IO_ERROR',
      });
      // Only one disk is full at a time. The others form a quorum, so that this node has something to write.
      let isFull = '';
      const write = ClassicLevel.prototype.batch;
      const batch = vi.spyOn(ClassicLevel.prototype, 'batch');
      batch.mockImplementation(function (this: ClassicLevel) {
        if (path.basename(path.dirname(this.location)) === isFull) throw full;
        return write.call(this);
      });
      for (const [i, node] of nodes.entries()) {
        isFull = node.id;
        const put = client.put('a', `${i + 1}`);
        await expect(node.failed).rejects.toMatchObject({ name: 'DiskError', code: 'disk-full' });
        await expect(node.stopped).rejects.toMatchObject({ code: 'disk-full' });
        await stage.stop('old', [node.id]);
        isFull = '';
        await stage.start('old', [node.id]);
        await put;
      }
      batch.mockRestore();
      expect((await client.get('a')).value).toEqual(
        new TextEncoder().encode(`${NODE_NAMES.length}`),
      );
    },
  );
});

describe('the error of a stopped node', () => {
  const failure = (code: ReplicaHostFailureCode, cause?: unknown): unknown =>
    toRuntimeFailure('dir', new ReplicaHostFailure(code, 'words', cause));

  it.each<[string, unknown, object]>([
    [
      'a full disk',
      failure('store-failed', Object.assign(new Error('x'), { code: 'ENOSPC' })),
      { name: 'DiskError', code: 'disk-full', path: path.join('dir', 'log') },
    ],
    [
      'a damaged record of the log',
      failure('store-failed', new DamageError('entry 7', 'is gone')),
      { name: 'DiskError', code: 'data-damaged', path: path.join('dir', 'log') },
    ],
    [
      'a damaged record of the state',
      failure('machine-failed', new DamagedState('item a', 'cut short')),
      { name: 'DiskError', code: 'data-damaged', path: path.join('dir', 'state') },
    ],
    ['more faulty nodes than the protocol tolerates', failure('halted'), { name: 'HaltedError' }],
    ['our own bug', failure('internal', new Error('x')), { name: 'HostFailure', code: 'internal' }],
  ])('%s', (_, error, expected) => expect(error).toMatchObject(expected));

  it('the core reports how many faulty nodes are too many, because plain Raft tolerates none', () => {
    const { message } = failure('halted') as Error;
    expect(message).toContain('does not start again');
    expect(message).not.toMatch(/voters|Byzantine/u);
  });

  it('a damaged state that cannot be opened can be rebuilt', () => {
    const damage = new DamagedState('position', 'cut short');
    const error = toStartupFailure('dir', new ReplicaHostFailure('machine-failed', '', damage));
    expect(error).toMatchObject({ code: 'data-damaged' });
    expect(String(error)).toContain('rebuilt from the log');
  });
});
