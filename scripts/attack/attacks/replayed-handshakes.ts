/**
 * Replays the handshakes of other nodes and clients: whole or in part, to another node or back to their signer, and
 * while they are still in progress.
 */
import type { HelloFrame } from '../../../src/consensus/model/handshake.ts';
import type { Signature } from '../../../src/consensus/model/ids.ts';
import type { OutsiderContext } from '../attack.ts';
import { impersonateMember } from '../attacker/impostor-listener.ts';
import {
  claimIdentity,
  clientIdOf,
  expectFrame,
  generateKeyPair,
  freshNonce,
  makeHello,
  NOT_LET_IN,
  signFunctionFor,
  signHandshakeProof,
  sendHandshakeFrame,
  handshakeWithAnswer,
} from '../attacker/handshake.ts';
import { RawLink } from '../attacker/link.ts';
import { runAtRate, runningTargetNodes, type TargetNode } from '../attacker/pace.ts';
import { attemptIntrusion } from '../attacker/unauthenticated.ts';

const KEPT = 32;

/** A node or client that dialed the attacker, and what it signed there. */
interface RecordedHandshake {
  readonly hello: HelloFrame;
  readonly answer: Signature;
}

/** Sends a Hello and an Answer that were valid elsewhere. */
async function replay(
  outside: OutsiderContext,
  target: TargetNode,
  what: string,
  { hello, answer }: RecordedHandshake,
): Promise<void> {
  await attemptIntrusion(outside, target, what, (link) =>
    handshakeWithAnswer(link, hello, () => answer),
  );
}

/**
 * Relays a handshake in progress: the caller's Hello goes to the target, the target's nonce to the caller, and the
 * caller's Answer to the target.
 */
async function relay(
  outside: OutsiderContext,
  { caller, hello, place }: { caller: RawLink; hello: HelloFrame; place: TargetNode },
  target: TargetNode,
): Promise<void> {
  const isSelf = target.node === hello.id;
  // A node does not accept its own name. So the Hello to the caller itself has a lower name, with the nonce that the
  // caller will sign.
  const [lowest = hello.id] = outside.addresses.keys();
  const what = isSelf
    ? "a node's challenge reflected back to it"
    : `a ${hello.role}'s handshake relayed live`;
  await attemptIntrusion(outside, target, what, (link) =>
    handshakeWithAnswer(link, isSelf ? { ...hello, id: lowest } : hello, async (challenge) => {
      sendHandshakeFrame(caller, { ...challenge, id: place.node });
      const answer = await expectFrame(caller, 'answer');
      return 'type' in answer ? null : answer.signature;
    }),
  );
}

/** Records the handshake of a caller; null if the caller closed the link before it answered. */
async function record(
  caller: RawLink,
  hello: HelloFrame,
  { node }: TargetNode,
): Promise<RecordedHandshake | null> {
  const { epoch } = hello;
  const challenge = { kind: 'challenge', id: node, nonce: freshNonce(), epoch } as const;
  sendHandshakeFrame(caller, challenge);
  const answer = await expectFrame(caller, 'answer');
  if ('type' in answer) return null;
  // The attacker does not have the member's key.
  const signature = signHandshakeProof(
    caller,
    'acceptor',
    hello,
    challenge,
    signFunctionFor(generateKeyPair().secretKey),
  );
  sendHandshakeFrame(caller, { kind: 'welcome', signature });
  return { hello, answer: answer.signature };
}

/** Repeats the attacker's own valid handshake as a client, and uses the node's half of it as an Answer. */
async function replayOwn(
  outside: OutsiderContext,
  target: TargetNode,
  other: TargetNode,
): Promise<void> {
  const { genesis, clientKey } = outside;
  const signBytes = signFunctionFor(clientKey);
  const hello = makeHello(claimIdentity(genesis, 'client', clientIdOf(clientKey), signBytes));
  const link = await RawLink.dial(target);
  if (link === null) return outside.did(`the attacker's own handshake: ${NOT_LET_IN}`);
  sendHandshakeFrame(link, hello);
  const challenge = await expectFrame(link, 'challenge');
  const answer =
    'type' in challenge ? null : signHandshakeProof(link, 'initiator', hello, challenge, signBytes);
  if (answer !== null) sendHandshakeFrame(link, { kind: 'answer', signature: answer });
  const welcome = await expectFrame(link, 'welcome');
  if (answer === null || 'type' in welcome)
    outside.did("the attacker's own handshake: not accepted");
  else {
    const own = { hello, answer };
    await replay(outside, target, "the attacker's own handshake, replayed to the same node", own);
    await replay(outside, other, "the attacker's own handshake, replayed to another node", own);
    const turned = { hello, answer: welcome.signature };
    await replay(outside, target, "a node's own handshake signature, sent back", turned);
  }
  await link.close();
}

export async function replayHandshakes(outside: OutsiderContext): Promise<void> {
  const { random, stop } = outside;
  const targets = runningTargetNodes(outside);
  const overheard: RecordedHandshake[] = [];
  let callers = 0;
  /** Relays every other caller's handshake, and records the rest. */
  const greet = async (caller: RawLink, hello: HelloFrame, place: TargetNode): Promise<null> => {
    const target = targets[callers++ % targets.length] as TargetNode;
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
  await impersonateMember(outside, greet, () =>
    runAtRate(stop, { perSecond: 10, atOnce: 1 }, async () => {
      const target = random.pick(targets);
      if (overheard.length > 0) {
        const one = random.pick(overheard);
        const isOwn = target.node === one.hello.id;
        const recorded = `a ${one.hello.role}'s recorded handshake`;
        const what = isOwn ? 'a node’s recorded handshake, replayed to that node' : recorded;
        await replay(outside, target, what, one);
      }
      await replayOwn(outside, target, random.pick(targets.filter((one) => one !== target)));
    }),
  );
}
