/**
 * Copies messages for an attack script, and recomputes the digests, hashes and signatures of the messages that the
 * script changes.
 */
import { equalBytes } from '../../src/base/bytes.ts';
import { createEntry, type Entry, type EntryContent } from '../../src/consensus/model/entry.ts';
import type { Hash } from '../../src/consensus/model/ids.ts';
import type { NodeToClientMessage, PeerMessage } from '../../src/consensus/model/message.ts';
import type { ClientRequest } from '../../src/consensus/model/request.ts';
import type { NodeStatement, Signed } from '../../src/consensus/model/statement.ts';
import type { RaftMessage } from '../../src/consensus/raft/message.ts';
import { EMPTY_SIGNATURE } from '../../src/crypto/sign.ts';
import { encodeBody } from '../../src/wire/body.ts';
import { encodeResults } from '../../src/wire/client.ts';
import type { WireContext } from '../../src/wire/context.ts';
import { rootFromInclusionProof } from '../../src/wire/hash-tree.ts';
import { encodeEntryContent } from '../../src/wire/payload.ts';
import { encodeCommands, makeRequest } from '../../src/wire/request.ts';
import { replyLeafHash } from '../../src/wire/shared-reply.ts';
import type { IncomingMessage } from './attack.ts';

export type InterceptedMessage = IncomingMessage<PeerMessage | RaftMessage> | NodeToClientMessage;
type SignedMessage = Extract<InterceptedMessage, { readonly signed: unknown }>;

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null;
}

export function isDeepEqual(a: unknown, b: unknown): boolean {
  if (a instanceof Uint8Array && b instanceof Uint8Array) return equalBytes(a, b);
  if (!isObject(a) || !isObject(b)) return a === b;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => isDeepEqual(a[key], b[key]));
}

/** Whether a script has left the content of an entry as it came. */
function isSamePayload(
  content: Extract<EntryContent, { kind: 'batch' }>,
  payload: Uint8Array | undefined,
): boolean {
  return payload !== undefined && equalBytes(encodeEntryContent(content), payload);
}

export class ScriptMessageAdapter {
  readonly #context: WireContext;
  readonly #sign: (statement: NodeStatement) => Signed;
  /** Maps each copied signature to the original signed statement. */
  readonly #originals = new WeakMap<Uint8Array, Signed>();

  constructor(context: WireContext, sign: (statement: NodeStatement) => Signed) {
    this.#context = context;
    this.#sign = sign;
  }

  /**
   * Returns a deep copy that the script may change in place. The original must not change, because the node and other
   * recipients share it.
   */
  copy<T>(value: T): T {
    if (value instanceof Uint8Array) return new Uint8Array(value) as T;
    if (Array.isArray(value)) return value.map((item: unknown) => this.copy(item)) as T;
    if (!isObject(value)) return value;
    const fields = Object.entries(value).map(([name, field]) => [name, this.copy(field)] as const);
    const copy = Object.fromEntries(fields) as Partial<Signed>;
    if (copy.signer !== undefined && copy.signature !== undefined)
      this.#originals.set(copy.signature, value as unknown as Signed);
    return copy as T;
  }

  /** Recomputes all derived fields: digests, hashes and signatures. The result shares no objects with the script. */
  complete<M extends InterceptedMessage>(message: M): M {
    const newHashes = new Map<Hash, Hash>();
    const made = this.#rebuild(message, newHashes) as InterceptedMessage;
    if ('matched' in made) return { ...made, hint: made.hint ?? null } as M;
    if (!('signed' in made) && !('body' in made)) return made as M;
    // A script may omit `signed` from a message that has a body, because the whole statement can be derived from the
    // body.
    const [given = {}, copied] = [message, made].map(
      (one) => (one as { signed?: Partial<Signed> }).signed,
    );
    const statement = { ...copied?.statement, ...this.#derived(made as SignedMessage, newHashes) };
    return { ...made, signed: this.#signed(given, statement as NodeStatement) } as M;
  }

  /**
   * Encodes requests and entries again, from the inside out. If an entry's hash changes, its child gets the new parent
   * hash.
   */
  #rebuild(value: unknown, newHashes: Map<Hash, Hash>): unknown {
    if (value instanceof Uint8Array) return new Uint8Array(value);
    if (Array.isArray(value)) return value.map((item) => this.#rebuild(item, newHashes));
    if (!isObject(value)) return value;
    const made: object = Object.fromEntries(
      Object.entries(value).map(([name, field]) => [name, this.#rebuild(field, newHashes)]),
    );
    if ('commands' in made) return this.#request(made as ClientRequest);
    if (!('content' in made)) return made;
    const { header, hash, content: given, payload } = made as Entry;
    // A9: a script may build a batch without this field, which voters would refuse for that alone.
    const isNewBatch = given.kind === 'batch' && !isSamePayload(given, payload);
    const content = isNewBatch ? { isMetered: true, ...given } : given;
    const fields = { ...header, parent: newHashes.get(header.parent) ?? header.parent };
    const bytes = content.kind === 'malformed' ? payload : encodeEntryContent(content);
    const entry = createEntry(fields, bytes, content, this.#context.naming);
    newHashes.set(hash, entry.hash);
    return entry;
  }

  /** The attacker lacks the client's key, so a changed request keeps a signature that is now invalid. */
  #request({
    statement,
    signature = EMPTY_SIGNATURE,
    commands,
  }: Omit<ClientRequest, 'signature'> & Partial<ClientRequest>): ClientRequest {
    const commandsDigest = this.#context.digest(encodeCommands(commands));
    const described = { ...statement, count: commands.length, commandsDigest };
    return makeRequest(described, signature, commands, this.#context);
  }

  /** The statement fields that are derived from the rest of the message, such as digests. */
  #derived(message: SignedMessage, newHashes: ReadonlyMap<Hash, Hash>): object {
    const { digest } = this.#context;
    const { kind } = message;
    if ('body' in message) return { kind, bodyDigest: digest(encodeBody(message)) };
    if (kind === 'client-reply')
      return { kind, resultsDigest: digest(encodeResults(message.results)) };
    if (kind === 'read-reply') return { kind, resultDigest: digest(message.result) };
    if (kind === 'shared-reply') {
      const { count, root } = message.signed.statement;
      return {
        kind,
        root:
          rootFromInclusionProof(replyLeafHash(message, digest), { ...message, count }, digest) ??
          root,
      };
    }
    if (kind !== 'append-entries') return { kind };
    const { head } = message.signed.statement;
    return { kind, head: { ...head, hash: newHashes.get(head.hash) ?? head.hash } };
  }

  /**
   * Signs the statement if its signature is missing, or if the script has changed it since it was signed. A signature
   * that the script made up is kept.
   */
  #signed({ signer, signature }: Partial<Signed>, statement: NodeStatement): Partial<Signed> {
    const original = signature && this.#originals.get(signature);
    const isOutdated =
      original !== undefined &&
      isDeepEqual(original.signature, signature) &&
      !isDeepEqual(original.statement, statement);
    if (signature !== undefined && !isOutdated && signer !== undefined)
      return { signer, statement, signature: new Uint8Array(signature) };
    const own = this.#sign(statement);
    return { ...own, signer: signer ?? own.signer };
  }
}
