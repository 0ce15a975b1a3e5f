/** Three hosts create and rotate sealing keys, write, and copy their folders over each other, in any order. */
import { cpSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import * as fc from 'fast-check';
import { afterAll, assert, beforeAll, expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { parseSealed } from '../../src/base/sealed-value.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { openSealer, readSealingKeyFiles } from '../../src/storage/sealing-files.ts';
import { formatSealingFile } from '../../src/wire/sealing-file.ts';
import { FakeCluster } from '../client/fake-cluster.ts';
import { sealingKey } from '../support/sealing.ts';
import { run } from './fake-world.ts';

const PREFIXES = ['acme/', 'acme/staff/'];
const machine = fc.nat(2);
const prefix = fc.constantFrom(...PREFIXES);
const step = fc.oneof(
  fc.record({ type: fc.constantFrom('new', 'rotate', 'rotate --now', 'write'), machine, prefix }),
  fc.record({ type: fc.constant('write'), machine, prefix }),
  fc.record({ type: fc.constant('copy'), machine, to: machine }),
  fc.record({ type: fc.constant('wait'), ms: fc.constantFrom(1_000, 3_600_000) }),
);

let cwd = '';
beforeAll(async () => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-machines-'));
  await run(['init', 'kv', '--nodes', '1'], { cwd });
  vi.useFakeTimers({ toFake: ['Date'] });
});
afterAll(() => {
  vi.useRealTimers();
  rmSync(cwd, { recursive: true });
});

/** Three hosts with a cluster directory each. They cannot query the cluster, so they may create two keys for a prefix. */
class Hosts {
  readonly folders = [0, 1, 2].map(() => mkdtempSync(path.join(cwd, 'machine-')));
  /** The prefix of each key that was ever made, by its id. */
  readonly made = new Map<string, string>();

  /** The first host has a file of release 0.3.0. */
  constructor() {
    for (const folder of this.folders)
      cpSync(path.join(cwd, 'kv/genesis.json'), path.join(folder, 'genesis.json'));
    const keys = [sealingKey('one'), sealingKey('two')];
    mkdirSync(this.#sealing(0));
    const text = formatSealingFile({ prefix: 'acme/', keys }, portableDigest);
    writeFileSync(path.join(this.#sealing(0), 'acme.key'), text, { mode: 0o600 });
    for (const { id } of keys) this.made.set(id, 'acme/');
  }

  folder(at: number): string {
    return this.folders[at] as string;
  }

  #sealing(at: number): string {
    return path.join(this.folder(at), 'sealing');
  }

  ids(at: number, of?: string): readonly string[] {
    const files = readSealingKeyFiles(this.folder(at)).filter(
      (file) => file.prefix === (of ?? file.prefix),
    );
    return files.flatMap(({ keys }) => keys.map(({ id }) => id));
  }

  copy(from: number, to: number): void {
    if (from === to || !existsSync(this.#sealing(from))) return;
    const both = new Set([...this.ids(from), ...this.ids(to)]);
    cpSync(this.#sealing(from), this.#sealing(to), { recursive: true, force: true });
    assert.deepEqual(new Set(this.ids(to)), both);
  }

  async seal(command: string, at: number, of: string): Promise<void> {
    const before = this.ids(at, of);
    const words = command === 'new' ? ['new', '--lost'] : command.split(' ');
    const { code } = await run(['seal', ...words, of, '-c', this.folder(at)], { cwd });
    assert.equal(code === 0, (command === 'new') === (before.length === 0));
    const added = this.ids(at, of).find((id) => !before.includes(id));
    assert.includeMembers([...this.ids(at, of)], [...before]);
    if (added === undefined) return;
    this.made.set(added, of);
    assert.equal(openSealer(this.folder(at)).keyFor(utf8(of))?.id === added, command !== 'rotate');
  }
}

test(
  'no sequence loses a key, or writes plain text below a sealed prefix',
  { tags: 'long' },
  async () => {
    const property = fc.property(fc.array(step, { maxLength: 20, size: 'max' }), async (steps) => {
      const hosts = new Hosts();
      const cluster = new FakeCluster(4, 'tangaroa', { sealed: PREFIXES });
      const written: string[] = [];
      const write = async (at: number, below: string, key: string): Promise<void> => {
        await using client = cluster.client({ sealer: openSealer(hosts.folder(at)) });
        const put = client.put(key, key).then(
          () => 'written',
          ({ code }) => code as string,
        );
        const hasKey = hosts.ids(at, below).length > 0;
        expect(await cluster.until(put)).toBe(hasKey ? 'written' : 'not-sealed');
        if (!hasKey) return;
        const { keyId = '' } = parseSealed(cluster.machine.valueAt(key) as Uint8Array) ?? {};
        expect(hosts.made.get(keyId)).toBe(below);
        written.push(key);
      };
      for (const [at, each] of steps.entries())
        if (each.type === 'wait') vi.advanceTimersByTime(each.ms);
        else if (each.type === 'copy') hosts.copy(each.machine, each.to);
        else if (each.type === 'write')
          await write(each.machine, each.prefix, `${each.prefix}${at}`);
        else await hosts.seal(each.type, each.machine, each.prefix);
      for (const [from, to] of [
        [1, 0],
        [2, 0],
        [0, 1],
        [0, 2],
      ] as const)
        hosts.copy(from, to);
      expect(new Set(hosts.ids(2))).toEqual(new Set(hosts.made.keys()));
      const sealers = hosts.folders.map((folder) => openSealer(folder));
      for (const key of written)
        expect(sealers[2]?.open(utf8(key), cluster.machine.valueAt(key) as Uint8Array)).toEqual(
          utf8(key),
        );
      for (const below of PREFIXES)
        expect(new Set(sealers.map((each) => each.keyFor(utf8(below))?.id)).size).toBe(1);
    });
    await fc.assert(property, { numRuns: 40 });
  },
);
