/**
 * A node's keys (G4): the key that its configuration lists, and the next one, which is created in advance. A key that
 * is no longer listed is erased (G8), so that nobody who gets the disk later can sign with it.
 */
import { existsSync } from 'node:fs';
import { open, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { equalBytes } from '../base/bytes.ts';
import type { PublicKey } from '../consensus/model/ids.ts';
import { KEY_BYTES } from '../consensus/model/layout.ts';
import { isUnfinishedKey, readKeyFile, writeKeyFile } from './key-files.ts';
import { freshBytes, pairOf } from '../platform/native-crypto.ts';
import type { KeyPair } from '../platform/native-crypto.ts';
import { syncDirectory } from '../platform/replace-file.ts';

export const NODE_KEY = 'node.key';
const NEXT = 'node.next.key';
/** The old key's file while `settle` renames files. */
const OLD = 'node.old.key';
export const KEY_FILES: readonly string[] = [NODE_KEY, NEXT, OLD];

export class NodeKeys {
  /** The data directory; null if the keys are in memory only. */
  readonly #path: string | null;
  readonly name: string;
  #present: KeyPair;
  #next: KeyPair;

  private constructor(path: string | null, name: string, present: KeyPair, next: KeyPair) {
    this.#path = path;
    this.name = name;
    this.#present = present;
    this.#next = next;
  }

  /** Opens the keys of a data directory. @throws KeyFileError */
  static async open(path: string): Promise<NodeKeys> {
    // A crash may have interrupted `settle` between its renames.
    if (!existsSync(join(path, NODE_KEY)) && existsSync(join(path, OLD)))
      await rename(join(path, NEXT), join(path, NODE_KEY));
    await syncDirectory(path);
    await erase(join(path, OLD));
    const { name, secretKey } = await readKeyFile(join(path, NODE_KEY), 'node');
    return new NodeKeys(path, name, pairOf(secretKey), await openNext(path, name));
  }

  /** Reads the keys like `open`, but changes nothing. @throws KeyFileError */
  static async read(path: string): Promise<NodeKeys> {
    const at = (name: string): string => join(path, name);
    const isRenamed = existsSync(at(NODE_KEY)) || !existsSync(at(OLD));
    const { name, secretKey } = await readKeyFile(at(isRenamed ? NODE_KEY : NEXT), 'node');
    const keys = NodeKeys.inMemory(name, pairOf(secretKey));
    if (isRenamed && existsSync(at(NEXT)) && !(await isUnfinishedKey(at(NEXT))))
      keys.#next = pairOf((await readKeyFile(at(NEXT), 'node')).secretKey);
    return keys;
  }

  static inMemory(name: string, present: KeyPair): NodeKeys {
    return new NodeKeys(null, name, present, pairOf(freshBytes(KEY_BYTES)));
  }

  /** The key that the configuration lists, or listed last. */
  get present(): KeyPair {
    return this.#present;
  }

  get next(): KeyPair {
    return this.#next;
  }

  /** The key pair of a public key that a configuration lists for this node; null if it is not here. */
  pairOf(publicKey: PublicKey | null | undefined): KeyPair | null {
    const pairs = [this.#present, this.#next];
    if (!publicKey) return null;
    return pairs.find((pair) => equalBytes(pair.publicKey, publicKey)) ?? null;
  }

  /** The configuration lists the next key now. It replaces the present key, which is erased. */
  async settle(): Promise<void> {
    const path = this.#path;
    if (path === null) {
      this.#present = this.#next;
      this.#next = pairOf(freshBytes(KEY_BYTES));
      return;
    }
    await rename(join(path, NODE_KEY), join(path, OLD));
    await rename(join(path, NEXT), join(path, NODE_KEY));
    await syncDirectory(path);
    await erase(join(path, OLD));
    this.#present = this.#next;
    this.#next = await openNext(path, this.name);
  }
}

/** Erases all keys in a data directory. */
export async function eraseKeys(path: string): Promise<void> {
  for (const name of KEY_FILES) await erase(join(path, name));
  await syncDirectory(path);
}

async function openNext(path: string, name: string): Promise<KeyPair> {
  const file = join(path, NEXT);
  // An earlier release was killed while it wrote the file, so nothing was signed with that key.
  if (existsSync(file) && (await isUnfinishedKey(file))) await rm(file);
  if (!existsSync(file))
    await writeKeyFile(file, { kind: 'node', name, secretKey: freshBytes(KEY_BYTES) });
  return pairOf((await readKeyFile(file, 'node')).secretKey);
}

/** Overwrites the file before it is deleted, because deleting leaves the content on the disk. */
async function erase(file: string): Promise<void> {
  if (!existsSync(file)) return;
  {
    await using handle = await open(file, 'r+');
    const { size } = await handle.stat();
    await handle.write(new Uint8Array(size), 0, size, 0);
    await handle.sync();
  }
  await rm(file);
}
