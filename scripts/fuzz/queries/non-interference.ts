/**
 * P2: two states differ only in keys and values that a role may not read, with equal sizes and revisions. Whatever that
 * role sends, it gets equal results. docs/sharing.md lists the exceptions.
 */
import { isDeepStrictEqual } from 'node:util';
import { utf8 } from '../../../src/base/bytes.ts';
import { mayWrite, type KeyInterval } from '../../../src/base/role.ts';
import type { SpaceLimit } from '../../../src/base/space-limit.ts';
import { decodeBuiltInQueryResult } from '../../../src/machine/built-in-query.ts';
import type { ReplicatedStateMachine } from '../../../src/machine/machine.ts';
import type { RequestingClient } from '../../../src/machine/raw.ts';
import type { ReceivedRead } from '../../../src/replica/clients/client-responder.ts';
import type { QueuedRead } from '../../../src/replica/clients/read-queue.ts';
import {
  WatchSubscriptions,
  type WatchSubscriptionsDeps,
} from '../../../src/replica/clients/watch-subscriptions.ts';
import { resultDigestPrefix } from '../../../src/wire/watch-query.ts';
import { ALICE, memoryDatabase, open, sha256 } from '../../lib/fixtures/machine.ts';
import { ROOMY_RECENT_CHANGES } from '../../sim/simulator/recent-changes-sizes.ts';
import { FuzzInvariantError } from '../target.ts';
import { FOREIGN_PREFIXES, NAMES, type Draw } from './draw.ts';
import {
  ADMIN,
  applyCommands,
  drawAnyQuery,
  showFields,
  type FuzzedService,
  type KeyAndValue,
} from './service.ts';

const ROLES = [
  'reader:p/',
  'reader:s/,reader:p/',
  'writer:p/',
  'writer:p/,reader:s/',
  'compactor,writer:p/,writer:s/',
];
const STEPS = 200;

/** A node's state and watches, as one client sees them. */
class ObservedNode {
  readonly #machine: ReplicatedStateMachine;
  readonly #client: RequestingClient;
  readonly #limits: readonly SpaceLimit[];
  readonly #watches: WatchSubscriptions;
  readonly #reads: QueuedRead[] = [];
  readonly #notified: string[] = [];

  constructor(machine: ReplicatedStateMachine, role: string, limits: readonly SpaceLimit[]) {
    this.#machine = machine;
    this.#client = { id: ALICE, role };
    this.#limits = limits;
    this.#watches = new WatchSubscriptions({
      machine,
      context: { digest: sha256 } as WatchSubscriptionsDeps['context'],
      roleOf: () => role,
      nowMs: () => 0,
      charge: () => undefined,
      enqueueRead: (_, read) => void this.#reads.push(read),
      responder: { readReply: ({ statement }) => void this.#notified.push(statement.nonce) },
    });
    machine.onItem((key) => this.#watches.wrote(key));
  }

  async ask(query: Uint8Array): Promise<unknown> {
    const { result } = await this.#machine.query(query, this.#client);
    const builtIn = decodeBuiltInQueryResult(result);
    // An exception: digests cover all keys.
    return builtIn.ok && builtIn.value.type === 'state' ? builtIn.value.index : result;
  }

  order(
    commands: readonly Uint8Array[],
    client: RequestingClient = this.#client,
  ): Promise<unknown> {
    return applyCommands(this.#machine, client, commands, { limits: this.#limits });
  }

  async watch(nonce: string, query: Uint8Array, keys: KeyInterval): Promise<void> {
    const { result } = await this.#machine.query(query, this.#client);
    const read = { statement: { client: ALICE, nonce }, from: { client: ALICE } } as ReceivedRead;
    const watched = [{ query, seen: resultDigestPrefix(sha256(result)), ...keys }];
    this.#watches.subscribe(read, { since: 0, watched });
  }

  /** Evaluates the watches that are due, and returns the nonces of those that were notified. */
  async notifications(): Promise<readonly string[]> {
    this.#watches.applied();
    while (this.#reads.length > 0) await this.#reads.shift()?.run();
    return this.#notified.splice(0).toSorted();
  }
}

/** What the second state holds in place of a key and its value. It does not use the access check that is under test. */
function counterpartOf(key: string, value: Uint8Array, role: string): KeyAndValue {
  const [prefix, name] = [key.slice(0, -1), key.slice(-1)];
  if (role.includes(`:${prefix}`)) return { key: utf8(key), value };
  const next = (all: readonly string[], one: string): string =>
    all.includes(one) ? (all[(all.indexOf(one) + 1) % all.length] as string) : one;
  // An exception: a client that ends a lease sees how many of its keys sort before the client's own.
  const otherPrefix = mayWrite(role) ? prefix : next(FOREIGN_PREFIXES, prefix);
  return { key: utf8(otherPrefix + next(NAMES, name)), value: value.map((byte) => byte ^ 1) };
}

interface Step {
  readonly name: string;
  readonly fields: unknown;
  /** Returns what the client sees. */
  readonly run: (node: ObservedNode, isSecond: boolean) => Promise<unknown>;
}

function drawStep(draw: Draw, service: FuzzedService, role: string): Step {
  if (draw.chance(1, 5)) {
    const [key, value, write] = [draw.usualKey(), draw.value(), service.write(draw)];
    draw.writes++;
    const run: Step['run'] = async (node, isSecond) => {
      await node.order(
        write(isSecond ? counterpartOf(key, value, role) : { key: utf8(key), value }),
        ADMIN,
      );
    };
    return { name: "another client's write", fields: key, run };
  }
  const isOrdered = draw.chance(1, 3);
  const isCommand = draw.chance(1, isOrdered ? 2 : 16);
  const { fields, bytes } = isCommand ? service.command(draw) : drawAnyQuery(draw, service);
  if (isOrdered)
    return { name: `${fields.type} in the log`, fields, run: (node) => node.order([bytes]) };
  if (draw.chance(15, 16))
    return { name: `the query ${fields.type}`, fields, run: (node) => node.ask(bytes) };
  const { start, end } = draw.interval();
  const keys = { start: service.recordKey(start), end: end && service.recordKey(end) };
  const nonce = showFields({ fields, keys });
  return { name: 'a watch', fields, run: (node) => node.watch(nonce, bytes, keys) };
}

/** @throws FuzzInvariantError */
export async function checkNonInterference(draw: Draw, service: FuzzedService): Promise<void> {
  const role = draw.orExtreme(draw.pick(ROLES), ['signer']);
  const limits = draw.list(1, () => ({
    prefix: draw.pick(['', 'p/']),
    bytes: draw.between(500, 4_000),
  }));
  const newMachine = service.machines(draw);
  const newNode = async (): Promise<ObservedNode> =>
    new ObservedNode(
      await open(memoryDatabase(), newMachine(), ROOMY_RECENT_CHANGES),
      role,
      limits,
    );
  const [first, second] = [await newNode(), await newNode()];
  for (let count = 0; count < STEPS; count++) {
    const { name, fields, run } = drawStep(draw, service, role);
    const expectEqual = (what: string, one: unknown, other: unknown): void => {
      if (isDeepStrictEqual(one, other)) return;
      const lines = [role, fields, one, other].map(showFields).join('\n');
      throw new FuzzInvariantError(
        `${service.name}: forbidden keys change ${what} ${name}\n${lines}`,
      );
    };
    expectEqual('the result of', await run(first, false), await run(second, true));
    expectEqual(
      'the notifications after',
      await first.notifications(),
      await second.notifications(),
    );
  }
}
