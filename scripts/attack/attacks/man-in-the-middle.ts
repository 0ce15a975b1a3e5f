/** An attacker on the network path to a member. It has no key, but can read and modify every frame. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { assert } from '../../../src/base/assert.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { createDataDirectory } from '../../../src/storage/data-directory.ts';
import { startNode, type RunningNode } from '../../../src/server/node.ts';
import type { OutsiderContext } from '../attack.ts';
import { generateKeyPair, isHandshake } from '../attacker/handshake.ts';
import { flipBit, FORGERIES, raftForgery, checkForFalseAccusation } from '../attacker/forgeries.ts';
import { TraitorNode } from '../attacker/node.ts';
import { runAtRate } from '../attacker/pace.ts';
import {
  InterceptingProxy,
  type ProxyDirection,
  type InterceptedLink,
} from '../attacker/intercepting-proxy.ts';

/** When the member behind the attacker restarts. It then receives replayed frames from before the restart. */
const RESTART_AFTER_MS = 2_000;
const HOLD_MS = 300;

/** Changes the next frame in a direction, and returns the frames that the attacker passes on instead. */
type FrameTampering = (
  frame: Uint8Array,
  outside: OutsiderContext,
  later: () => void,
) => readonly Uint8Array[];

const TAMPERINGS: Readonly<Record<string, FrameTampering>> = {
  'flip a bit': (frame, outside) => {
    const flipped = new Uint8Array(frame);
    flipBit(flipped, outside);
    return [flipped];
  },
  cut: (frame, { random }) => [frame.slice(0, random.below(frame.length))],
  drop: () => [],
  double: (frame) => [frame, frame],
  'hold back': (_frame, _outside, later) => {
    setTimeout(later, HOLD_MS);
    return [];
  },
};

class ManInTheMiddle {
  /** Acts in the name of the member behind the attacker, without its key. */
  readonly #me: TraitorNode;
  readonly #waiting = new Map<ProxyDirection, string>();
  readonly #raftLie = raftForgery();

  constructor(outside: OutsiderContext, self: NodeId) {
    this.#me = new TraitorNode(outside, self, generateKeyPair().secretKey);
  }

  /** Called for every frame that passes. */
  pass(
    passage: InterceptedLink,
    direction: ProxyDirection,
    frame: Uint8Array,
  ): readonly Uint8Array[] {
    if (passage.peer === null) return [frame];
    const { outside, id, tape } = this.#me;
    // All members are honest here, whatever the attacker does to their messages.
    const speaker = direction === 'to' ? passage.peer : id;
    checkForFalseAccusation(this.#me, speaker, frame, { guilty: [], reasons: ['rogue'] });
    if (!isHandshake(frame)) tape.record(passage.peer, frame);
    const trick = this.#waiting.get(direction);
    if (trick === undefined) return [frame];
    this.#waiting.delete(direction);
    outside.did(isHandshake(frame) ? `${trick} (during a handshake)` : trick);
    const later = (): void => passage.say(direction, frame);
    return TAMPERINGS[trick]?.(frame, outside, later) ?? [frame];
  }

  /** Tampers once: it changes the next frame, or inserts one. */
  act(passages: readonly InterceptedLink[]): void {
    const { random, did } = this.#me.outside;
    if (passages.length === 0) return;
    const passage = random.pick(passages);
    const direction = random.pick<ProxyDirection>(['to', 'back']);
    switch (random.below(4)) {
      case 0:
        return void this.#waiting.set(direction, random.pick(Object.keys(TAMPERINGS)));
      case 1: {
        // A frame that passed on any link, in any direction, perhaps before the member restarted.
        const taped = this.#me.tape.draw(random);
        if (taped === null) return;
        passage.say(direction, taped.frame);
        return did(taped.from === passage.peer ? 'an old frame' : "another link's frame");
      }
      default:
        return this.#lie(passages, passage, direction);
    }
  }

  /**
   * Plain Raft has no signatures, and its leader orders every request that arrives over a link. One end of these links
   * is the leader, so the forged request goes to all ends.
   */
  #lie(
    passages: readonly InterceptedLink[],
    { peer, say }: InterceptedLink,
    direction: ProxyDirection,
  ): void {
    const { id, outside } = this.#me;
    const isRaft = outside.protocol === 'raft';
    const { what, make } = isRaft ? this.#raftLie : outside.random.pick(FORGERIES);
    const frame = make(this.#me, direction === 'to' ? id : (peer as NodeId));
    if (frame === null) return;
    if (isRaft)
      for (const each of passages) {
        each.say('to', frame);
        each.say('back', frame);
      }
    else say(direction, frame);
    outside.did(what);
  }
}

/** Runs the honest member behind the attacker, on a port that no other node knows. */
export async function runManInTheMiddle(outside: OutsiderContext): Promise<void> {
  const { genesis, addresses, memberKeys, stop } = outside;
  const [stolen] = memberKeys;
  assert(stolen !== undefined, 'a member runs behind the attacker');
  const [name, secretKey] = stolen;
  const root = await mkdtemp(path.join(tmpdir(), 'tangaroa-middle-'));
  const directory = path.join(root, name);
  await createDataDirectory(directory, { genesis, name, secretKey });
  const start = (): Promise<RunningNode> =>
    startNode({ directory, listen: '127.0.0.1:0' }, { log: () => undefined });
  let node = await start();
  try {
    const middle = new ManInTheMiddle(outside, name);
    await using tap = await InterceptingProxy.open(addresses.get(name) as string, {
      node: () => node.address,
      pass: (passage, direction, frame) => middle.pass(passage, direction, frame),
    });
    const restartAtMs = performance.now() + RESTART_AFTER_MS;
    let isRestarted = false;
    // Each change closes a link, which is up again a moment later.
    await runAtRate(stop, { perSecond: 7, atOnce: 1 }, async () => {
      if (!isRestarted && performance.now() >= restartAtMs) {
        isRestarted = true;
        await node.stop();
        node = await start();
        outside.say('restarted the member');
      }
      middle.act(tap.passages);
    });
    // A plain Raft node stops when it sees two leaders in one term.
    const { state } = node.status();
    if (state !== 'running') outside.broke(`${name}, which is honest, is ${state}`);
  } finally {
    await node.stop();
    await rm(root, { recursive: true, force: true });
  }
}
