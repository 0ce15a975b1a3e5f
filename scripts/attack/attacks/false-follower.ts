/** The classic leaky follower: a stranger poses as a member, and follows the leader to read the log. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { createWireContext, type WireContext } from '../../../src/wire/context.ts';
import { encodeRaftMessage } from '../../../src/wire/raft.ts';
import { tryDecodeRaftMessage } from '../../adversary/raft/traitor.ts';
import type { OutsiderAttack, OutsiderContext } from '../attack.ts';
import {
  claimIdentity,
  describeHandshakeOutcome,
  generateKeyPair,
  handshakeAs,
  reportRefusedTransport,
  signFunctionFor,
} from '../attacker/handshake.ts';
import { RawLink } from '../attacker/link.ts';
import { runningTargetNodes, sleepUnlessStopped, untilAttackEnds } from '../attacker/pace.ts';
import { LOAD_VALUE_PATTERN } from '../load/workload.ts';

const REDIAL_MS = 500;

export const FALSE_FOLLOWER: OutsiderAttack = {
  name: 'false-follower',
  tries:
    'a stranger with a made-up key poses as a member that is down, and follows the leader to read the log',
  holds: 'a node sends the log only to a peer that has proven a listed key (L1)',
  by: 'outsider',
  // The attacker uses only the name of that member.
  hasMembers: true,
  dials: true,
  act: followWithoutKey,
};

async function followWithoutKey(outside: OutsiderContext): Promise<void> {
  const { genesis, stop, protocol } = outside;
  const [name] = [...outside.memberKeys.keys()] as [NodeId];
  const claim = claimIdentity(genesis, 'peer', name, signFunctionFor(generateKeyPair().secretKey));
  const context = createWireContext(genesis, nativeDigest);
  let hasRead = false;
  const read = (from: NodeId, frame: Uint8Array): void => {
    const [value] = LOAD_VALUE_PATTERN.exec(Buffer.from(frame).toString('latin1')) ?? [];
    if (value === undefined) return;
    outside.did('read frames with values of clients');
    if (!hasRead)
      outside.broke(
        `a stranger that poses as ${name} got the log from ${from}, such as "${value}"`,
      );
    hasRead = true;
  };
  await Promise.all(
    runningTargetNodes(outside).map(async (target) => {
      while (!stop.aborted) {
        const link = await RawLink.dial(target);
        const outcome = link && (await handshakeAs(link, claim));
        reportRefusedTransport(outside, outcome);
        outside.did(`a made-up key under a member's name: ${describeHandshakeOutcome(outcome)}`);
        link?.listen((frame) => {
          read(target.node, frame);
          if (protocol === 'raft') acknowledge(link, frame, context);
        });
        if (outcome?.type === 'welcomed') await Promise.race([link?.over, untilAttackEnds(stop)]);
        await link?.close();
        await sleepUnlessStopped(stop, REDIAL_MS);
      }
    }),
  );
}

/** A leader of plain Raft sends further entries only to a follower that answers. */
function acknowledge(link: RawLink, frame: Uint8Array, context: WireContext): void {
  const message = tryDecodeRaftMessage(frame, context);
  if (message?.kind !== 'append-entries') return;
  const { term, previous, entries } = message;
  const last = entries.at(-1);
  const matched = last === undefined ? previous : { index: last.header.index, hash: last.hash };
  link.send(encodeRaftMessage({ kind: 'append-entries-response', term, matched, hint: null }));
}
