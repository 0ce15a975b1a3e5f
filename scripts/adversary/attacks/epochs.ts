/** False statements about which nodes are ready or dead, and about epochs (G5, G7, G9). */
import type { CoreInput } from '../../../src/consensus/core.ts';
import type { Epoch, LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage, ReadyToVoteMessage } from '../../../src/consensus/model/message.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';
import { EPOCH_END_ATTACKS } from './epochs-leader.ts';
import { rotatedKeyAttack } from './former-key.ts';

const EVERY_MS = 200;

/** Returns a copy of the traitor's Ready with one randomly falsified field and a new signature. */
function misstated(me: Traitor, { signed }: ReadyToVoteMessage): ReadyToVoteMessage {
  const { statement } = signed;
  const changes = me.random.pick([
    { committed: (statement.committed + 100_000) as LogIndex },
    { committed: 1 as LogIndex },
    { linked: !statement.linked },
    { timeMs: statement.timeMs + me.random.pick([-3_600_000, -9_000, 9_000, 3_600_000]) },
  ]);
  return { kind: 'ready', signed: me.signer.sign({ ...statement, ...changes }) };
}

const falseReady: TangaroaAttackDescriptor = {
  name: 'false-ready',
  tries:
    'reports that it is ready to vote, but misstates its entries, links or clock (G7: a quorum of new voters must be ready)',
  needsNoVote: true,
  make: () => ({
    onSend: (message, to, me) => {
      if (message.kind !== 'ready' || message.signed.signer !== me.id) return [message];
      me.log(`sends a false readiness report to ${to}`);
      return [misstated(me, message)];
    },
  }),
};

const neverReady: TangaroaAttackDescriptor = {
  name: 'never-ready',
  tries:
    'joins, and never reports that it is ready to vote (G1, G7: a joint configuration may last, and can be rolled back)',
  needsNoVote: true,
  make: () => ({
    onSend: (message, _to, me) =>
      message.kind === 'ready' && message.signed.signer === me.id ? [] : [message],
  }),
};

const falseSilent: TangaroaAttackDescriptor = {
  name: 'false-silent',
  tries: 'falsely reports every voter as silent (G9: a quorum must report it)',
  make: () => ({
    onTick: throttle(EVERY_MS, (me: Traitor) => {
      const node = me.random.pick(me.coordinator.order);
      const timeMs = me.coordinator.overheard.readies.at(-1)?.statement.timeMs;
      if (node === me.id || timeMs === undefined) return;
      const signed = me.signer.sign({ kind: 'silent', epoch: me.coordinator.epoch, node, timeMs });
      me.send('all', { kind: 'silent', signed });
      me.log(`reports ${node} as silent`);
    }),
  }),
};

/**
 * Messages of an earlier epoch, signed with that epoch's key: a Response for the newest entry, and a Suspect for the
 * next term.
 */
function messagesOfEpoch(me: Traitor, epoch: Epoch): readonly PeerMessage[] {
  const { overheard } = me.coordinator;
  const newest = overheard.responses.at(-1)?.statement.accepted ?? NO_POSITION;
  const term = (overheard.responses.findLast(({ statement }) => statement.epoch === epoch)
    ?.statement.term ?? 1) as Term;
  const response = { kind: 'append-entries-response', epoch, term } as const;
  const wanted = (term + 1) as Term;
  const suspect = { kind: 'suspect', epoch, wanted, reason: 'silent' } as const;
  return [
    {
      kind: 'append-entries-response',
      signed: me.signer.sign({ ...response, accepted: newest, prepared: newest }),
    },
    { kind: 'suspect', signed: me.signer.sign(suspect), certificate: null },
  ];
}

const oldEpochs: TangaroaAttackDescriptor = {
  name: 'old-epochs',
  tries: 'keeps voting in past epochs with their keys (G2, G6: a past epoch commits nothing more)',
  needsNoVote: true,
  make: () => ({
    onTick: throttle(EVERY_MS, (me: Traitor) => {
      const { epoch } = me.coordinator;
      if (epoch === 0) return;
      const past = me.random.below(epoch) as Epoch;
      for (const message of messagesOfEpoch(me, past)) me.send('all', message);
      me.log(`speaks in epoch ${past}`);
    }),
  }),
};

/**
 * The message kinds that the attack hides from the core, so that the leader never sees a reason to change the
 * configuration.
 */
const HIDDEN_KINDS: readonly string[] = ['forward-change', 'ready', 'silent'];

const ignoreChanges: TangaroaAttackDescriptor = {
  name: 'ignore-changes',
  tries: 'leads, but neither orders changes nor switches to new voters that are ready (G3, S1, G7)',
  make: () => ({
    onInput: (input: CoreInput) => {
      if (input.type === 'change') return null;
      return input.type === 'received' && HIDDEN_KINDS.includes(input.message.kind) ? null : input;
    },
  }),
};

export const RECONFIGURATION_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  falseReady,
  neverReady,
  falseSilent,
  oldEpochs,
  ignoreChanges,
  ...EPOCH_END_ATTACKS,
  rotatedKeyAttack,
];
