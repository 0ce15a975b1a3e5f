/** The parts of messages that a faulty member has overheard or made, and can quote in further messages. */
import { toHex } from '../../../src/base/bytes.ts';
import type { ConfigurationChange } from '../../../src/consensus/model/change.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { Hash } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { NodeStatement, Signed, SignedOf } from '../../../src/consensus/model/statement.ts';

/** Calls `visit` for each object and array in a value, with the name of the field that holds it. */
export function walk(value: unknown, visit: (part: object, name: string) => void, name = ''): void {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return;
  visit(value, name);
  if (Array.isArray(value)) for (const item of value) walk(item, visit, name);
  else for (const [key, field] of Object.entries(value)) walk(field, visit, key);
}

/** Identifies a signed statement. The simulator's signatures repeat their first eight bytes. */
export function signatureId({ signature }: Pick<Signed, 'signature'>): string {
  return toHex(signature.subarray(0, 8));
}

/** All lists have the newest item last. */
export class Knowledge {
  readonly entries: Entry[] = [];
  readonly requests: ClientRequest[] = [];
  readonly changes: ConfigurationChange[] = [];
  readonly #statements = new Map<NodeStatement['kind'], Signed[]>();
  readonly #byHash = new Map<Hash, Entry>();
  readonly #ids = new Set<string>();

  learn(value: unknown): void {
    walk(value, (part) => {
      if ('payload' in part) this.#learnEntry(part as Entry);
      else if ('commands' in part) {
        const request = part as ClientRequest;
        this.#add(this.requests, request.digest, request);
      } else if ('signer' in part) {
        const signed = part as Signed;
        this.#add<Signed>(this.statements(signed.statement.kind), signatureId(signed), signed);
      }
    });
  }

  #learnEntry(entry: Entry): void {
    this.#add(this.entries, entry.hash, entry);
    this.keepForFetches([entry]);
  }

  #add<T>(list: T[], id: string, item: T): void {
    if (!this.#ids.has(id)) list.push(item);
    this.#ids.add(id);
  }

  /** Keeps invented entries that a message only names, because its receiver may fetch them. */
  keepForFetches(entries: readonly Entry[]): void {
    for (const entry of entries) this.#byHash.set(entry.hash, entry);
  }

  statements<K extends NodeStatement['kind']>(kind: K): SignedOf<K>[] {
    const known = this.#statements.get(kind) ?? [];
    this.#statements.set(kind, known);
    return known as SignedOf<K>[];
  }

  entry(hash: Hash): Entry | undefined {
    return this.#byHash.get(hash);
  }

  /** `last` with its known ancestors, ascending: at least one entry, and at most `count`. */
  chainTo(last: Entry, count: number): readonly Entry[] {
    const parent = count > 1 ? this.entry(last.header.parent) : undefined;
    return parent === undefined ? [last] : [...this.chainTo(parent, count - 1), last];
  }
}
