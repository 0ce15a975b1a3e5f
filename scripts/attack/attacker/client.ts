/** An attacker with a stolen client key, which can send anything that a client can send (L2, S4). */
import { randomBytes } from 'node:crypto';
import { limits } from '../../../src/base/limits.ts';
import { toHex } from '../../../src/base/bytes.ts';
import { ClientIdentity } from '../../../src/client/identity.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import { nativeDigest, bestNativeEd25519 } from '../../../src/platform/native-crypto.ts';
import { decodeNodeToClientMessage } from '../../../src/wire/client.ts';
import type { OutsiderContext } from '../attack.ts';
import { binaryFrame } from './frames.ts';
import { claimIdentity, signFunctionFor, type SignFunction } from './handshake.ts';
import type { RawLink } from './link.ts';
import { runAtRate, sleepUnlessStopped } from './pace.ts';
import { AuthenticatedLinks } from './authenticated-links.ts';

const ANSWERS_MS = 1_000;
const POLL_MS = 10;
/** The pause between two windows of requests. Over a network, an attacker sends no faster than answers come. */
const WINDOW_MS = 50;

export class FaultyClient implements AsyncDisposable {
  readonly identity: ClientIdentity;
  readonly links: AuthenticatedLinks;
  readonly #outside: OutsiderContext;
  #next = 1n;

  /** `signBytes` signs requests and reads. The handshake always uses the stolen key. */
  constructor(
    outside: OutsiderContext,
    signBytes: SignFunction = signFunctionFor(outside.clientKey),
  ) {
    const { genesis, clientKey } = outside;
    const deps = { digest: nativeDigest, ed25519: { ...bestNativeEd25519(), sign: signBytes } };
    this.#outside = outside;
    this.identity = new ClientIdentity({ genesis, secretKey: clientKey }, deps);
    const { id } = this.identity.client;
    this.links = new AuthenticatedLinks(
      outside,
      claimIdentity(genesis, 'client', id, signFunctionFor(clientKey)),
    );
  }

  read(query: Uint8Array): Uint8Array {
    return this.identity.read(toHex(new Uint8Array(randomBytes(16))), query);
  }

  /** Calls `act` at a rate, for a link to each node. `act` may cause the node to close the link. */
  toEach(perSecond: number, act: (link: RawLink, number: number) => void): Promise<void> {
    return runAtRate(this.#outside.stop, { perSecond, atOnce: 64 }, async (number) => {
      for (const link of await this.links.all()) act(link, number);
    });
  }

  /** Sends one window of requests after another until the attack is over. */
  async flood(count: number, each: (number: bigint) => readonly KeyValueCommand[]): Promise<void> {
    const { stop } = this.#outside;
    while (!stop.aborted) {
      await this.window(count, each);
      await sleepUnlessStopped(stop, WINDOW_MS);
    }
  }

  /**
   * Sends one window of requests (C2) to all nodes at once, though one node would be enough. `each` returns the
   * commands of a request. Resolves when all requests have an answer, or when no answer has come for a while. In a
   * `session` of a process, the window may have any number of commands.
   */
  async window(
    count: number,
    each: (number: bigint) => readonly KeyValueCommand[],
    session?: string,
  ): Promise<void> {
    const { stop, did, say } = this.#outside;
    const links = await this.links.all();
    const open = new Set<bigint>();
    const acknowledged = this.#next - 1n;
    const frames: Uint8Array[] = [];
    while (frames.length < count) {
      const commands = each(this.#next).map(encodeCommand);
      const last = this.#next + BigInt(commands.length) - 1n;
      if (session === undefined && last > acknowledged + BigInt(limits.sessionWindow)) break;
      const numbers = { session, first: this.#next, acknowledged };
      frames.push(binaryFrame(this.identity.request(numbers, commands).frame));
      open.add(this.#next);
      this.#next = last + 1n;
    }
    let heardMs = performance.now();
    for (const link of links) {
      link.listen((frame) => {
        const decoded = decodeNodeToClientMessage(frame, this.identity.context);
        if (!decoded.ok) return;
        heardMs = performance.now();
        const { value } = decoded;
        if (value.kind === 'client-reply') open.delete(value.signed.statement.first);
        else if (value.kind === 'refusal') say(`refused: ${value.body.code}`);
      });
      for (const frame of frames) link.sendReady(frame);
    }
    did('requests sent', frames.length * links.length);
    while (open.size > 0 && !stop.aborted && performance.now() - heardMs < ANSWERS_MS)
      await sleepUnlessStopped(stop, POLL_MS);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.links[Symbol.asyncDispose]();
  }
}
