/**
 * Replays the handshakes of other nodes and clients: whole or in part, to another node or back to their signer, and
 * while they are still in progress.
 */
import type { Hello } from '../../../src/consensus/model/handshake.ts';
import type { Signature } from '../../../src/consensus/model/ids.ts';
import type { Outside } from '../attack.ts';
import { takePlace } from '../rogue/door.ts';
import {
  claimOf,
  clientIdOf,
  expectFrame,
  freshKey,
  freshNonce,
  helloOf,
  penOf,
  proofOf,
  say,
  shake,
} from '../rogue/handshake.ts';
import { RawLink } from '../rogue/link.ts';
import { paced, targetsOf } from '../rogue/pace.ts';
import type { Target } from '../rogue/pace.ts';
import { intrude } from '../rogue/stranger.ts';

const KEPT = 32;

/** A node or client that dialed the attacker, and what it signed there. */
interface Overheard {
  readonly hello: Hello;
  readonly answer: Signature;
}

/** Sends a Hello and an Answer that were valid elsewhere. */
async function replay(
  outside: Outside,
  target: Target,
  what: string,
  { hello, answer }: Overheard,
): Promise<void> {
  await intrude(outside, target, what, (link) => shake(link, hello, () => answer));
}

/**
 * Relays a handshake in progress: the caller's Hello goes to the target, the target's nonce to the caller, and the
 * caller's Answer to the target.
 */
async function relay(
  outside: Outside,
  { caller, hello, place }: { caller: RawLink; hello: Hello; place: Target },
  target: Target,
): Promise<void> {
  const isSelf = target.node === hello.id;
  // A node does not accept its own name. So the Hello to the caller itself has a lower name, with the nonce that the
  // caller will sign.
  const [lowest = hello.id] = outside.addresses.keys();
  const what = isSelf
    ? "a node's own challenge put to it"
    : `a ${hello.role}'s handshake relayed while it lasts`;
  await intrude(outside, target, what, (link) =>
    shake(link, isSelf ? { ...hello, id: lowest } : hello, async (challenge) => {
      say(caller, { ...challenge, id: place.node });
      const answer = await expectFrame(caller, 'answer');
      return 'type' in answer ? null : answer.signature;
    }),
  );
}

/** Records the handshake of a caller; null if the caller closed the link before it answered. */
async function record(caller: RawLink, hello: Hello, { node }: Target): Promise<Overheard | null> {
  const { epoch } = hello;
  const challenge = { kind: 'challenge', id: node, nonce: freshNonce(), epoch } as const;
  say(caller, challenge);
  const answer = await expectFrame(caller, 'answer');
  if ('type' in answer) return null;
  // The attacker does not have the member's key.
  const signature = proofOf('acceptor', hello, challenge, penOf(freshKey().secretKey));
  say(caller, { kind: 'welcome', signature });
  return { hello, answer: answer.signature };
}

/** Repeats the attacker's own valid handshake as a client, and uses the node's half of it as an Answer. */
async function replayOwn(outside: Outside, target: Target, other: Target): Promise<void> {
  const { genesis, clientKey } = outside;
  const pen = penOf(clientKey);
  const hello = helloOf(claimOf(genesis, 'client', clientIdOf(clientKey), pen));
  const link = await RawLink.dial(target.address);
  if (link === null) return outside.did('an own handshake: not let in');
  say(link, hello);
  const challenge = await expectFrame(link, 'challenge');
  const answer = 'type' in challenge ? null : proofOf('initiator', hello, challenge, pen);
  if (answer !== null) say(link, { kind: 'answer', signature: answer });
  const welcome = await expectFrame(link, 'welcome');
  if (answer === null || 'type' in welcome) outside.did('an own handshake: not welcomed');
  else {
    const own = { hello, answer };
    await replay(outside, target, 'an own handshake, word by word again', own);
    await replay(outside, other, 'an own handshake, at another node', own);
    const turned = { hello, answer: welcome.signature };
    await replay(outside, target, "a node's Welcome as an Answer", turned);
  }
  await link.close();
}

export async function replayHandshakes(outside: Outside): Promise<void> {
  const { random, stop } = outside;
  const targets = targetsOf(outside);
  const overheard: Overheard[] = [];
  let callers = 0;
  /** Relays every other caller's handshake, and records the rest. */
  const greet = async (caller: RawLink, hello: Hello, place: Target): Promise<null> => {
    const target = targets[callers++ % targets.length] as Target;
    // Only nodes with a higher id accept a peer that dials.
    if (callers % 2 === 0 && (hello.role === 'client' || target.node >= hello.id)) {
      await relay(outside, { caller, hello, place }, target);
      return null;
    }
    const recorded = await record(caller, hello, place);
    if (recorded !== null) overheard.push(recorded);
    if (overheard.length > KEPT) overheard.shift();
    return null;
  };
  await takePlace(outside, greet, () =>
    paced(stop, { perSecond: 10, atOnce: 1 }, async () => {
      const target = random.pick(targets);
      if (overheard.length > 0) {
        const one = random.pick(overheard);
        const isOwn = target.node === one.hello.id;
        const recorded = `a ${one.hello.role}'s recorded handshake`;
        const what = isOwn ? 'a handshake said back to its signer' : recorded;
        await replay(outside, target, what, one);
      }
      await replayOwn(outside, target, random.pick(targets.filter((one) => one !== target)));
    }),
  );
}
