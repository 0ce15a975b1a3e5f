/** Attacks with snapshots: wrong parts, checkpoints and offers, or none (K2 to K6). */
import { utf8 } from '../../../src/base/bytes.ts';
import { checkpointOf } from '../../../src/consensus/model/entry.ts';
import type { Hash, LogIndex } from '../../../src/consensus/model/ids.ts';
import type { SnapshotFrame } from '../../../src/wire/snapshot.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';
import type { PendingCheckpointEntry } from '../../../src/consensus/core.ts';

type Checkpoint = Extract<SnapshotFrame, { readonly kind: 'checkpoint' }>;
type Offer = Extract<SnapshotFrame, { readonly kind: 'offer' }>;

function corruptBytes(me: Traitor, bytes: Uint8Array): Uint8Array {
  if (bytes.length === 0 || me.random.chance(1, 4)) return new Uint8Array();
  if (me.random.chance(1, 2)) return bytes.subarray(0, me.random.below(bytes.length));
  const changed = Uint8Array.from(bytes);
  const at = me.random.below(bytes.length);
  changed[at] = (bytes[at] as number) ^ 1;
  return changed;
}

const wrongParts: TangaroaAttackDescriptor = {
  name: 'wrong-parts',
  tries:
    'serves truncated, altered or empty snapshot parts (K5: each part is checked against its digest)',
  needsNoVote: true,
  make: () => ({
    onSendSnapshot: (message, to, me) => {
      if (message.kind !== 'part') return [message];
      me.log(`gives ${to} a wrong part`);
      return [{ ...message, bytes: corruptBytes(me, message.bytes) }];
    },
  }),
};

function withholding(kind: 'part' | 'checkpoint'): TangaroaAttackDescriptor['make'] {
  return () => ({
    onSendSnapshot: (message, to, me) => {
      if (message.kind !== kind) return [message];
      me.log(`keeps a ${kind} from ${to}`);
      return [];
    },
  });
}

const noParts: TangaroaAttackDescriptor = {
  name: 'no-parts',
  tries: 'ignores requests for snapshot parts (K6: nodes ask other peers)',
  needsNoVote: true,
  make: withholding('part'),
};

function misstated(me: Traitor, { signed: { statement } }: Checkpoint): Checkpoint {
  const junk = me.coordinator.context.digest(utf8(`${me.nowMs}`));
  const changes = me.random.pick<Partial<typeof statement>>([
    { snapshot: junk },
    { hash: junk, snapshot: junk },
    { index: (statement.index + me.random.between(1, 64)) as LogIndex },
    { keepsFrom: (statement.keepsFrom + 1_000) as LogIndex },
  ]);
  return { kind: 'checkpoint', signed: me.signer.sign({ ...statement, ...changes }) };
}

const falseStates: TangaroaAttackDescriptor = {
  name: 'false-states',
  tries:
    'signs a different false checkpoint for each peer, or claims to have no log (K2: a checkpoint needs a quorum)',
  make: () => ({
    onSendSnapshot: (message, to, me) => {
      if (message.kind !== 'checkpoint' || message.signed.signer !== me.id) return [message];
      me.log(`signs a wrong checkpoint for ${to}`);
      return [misstated(me, message)];
    },
  }),
};

const noCheckpoints: TangaroaAttackDescriptor = {
  name: 'no-checkpoints',
  tries: 'sends no checkpoints, neither its own nor those of others (K2: the others form a quorum)',
  needsNoVote: true,
  make: withholding('checkpoint'),
};

const noCheckpointEntries: TangaroaAttackDescriptor = {
  name: 'no-checkpoint-entries',
  tries: 'leads normally, but orders no checkpoint entry, so that no log is truncated (K3, S1)',
  make: () => ({
    onInput: (input, me) => {
      if (input.type !== 'checkpoint' || input.due === null) return input;
      if (me.status.role === 'leader') me.log('leaves out a checkpoint entry');
      return { ...input, due: null };
    },
  }),
};

const oldCheckpointEntries: TangaroaAttackDescriptor = {
  name: 'old-checkpoint-entries',
  tries:
    'orders checkpoint entries just in time, but for the oldest snapshots that lack one (K3, S1)',
  make: () => {
    const withheld: PendingCheckpointEntry[] = [];
    let newest = 0;
    let nextMs = 0;
    return {
      onInput: (input, me) => {
        if (input.type !== 'checkpoint' || input.due === null) return input;
        const { index } = checkpointOf(input.due.checkpoints);
        if (index > newest) withheld.push(input.due);
        newest = Math.max(newest, index);
        const due = me.nowMs < nextMs ? undefined : withheld.shift();
        if (due === undefined) return null;
        nextMs = me.nowMs + me.coordinator.configuration.parameters.requestTimeoutMs / 2;
        if (me.status.role === 'leader') me.log('orders an old checkpoint entry');
        return { ...input, due };
      },
    };
  },
};

/**
 * Falsifies an offer: it claims that the log was compacted, and may name a wrong checkpoint entry or a wrong snapshot.
 */
function misoffered(me: Traitor, offer: Offer): Offer {
  const { checkpoints, commit } = offer;
  const snapshot = me.coordinator.context.digest(utf8(`${me.nowMs}`));
  const changes = me.random.pick<Partial<Offer>>([
    {},
    { commit: { ...commit, index: (commit.index - 1) as LogIndex } },
    { checkpoints: [me.signer.sign({ ...checkpointOf(checkpoints), snapshot })] },
  ]);
  return { ...offer, keepsFrom: (commit.index + 1_000) as LogIndex, ...changes };
}

const falseOffers: TangaroaAttackDescriptor = {
  name: 'false-offers',
  tries:
    'offers snapshots that it does not serve or that no entry names (K6: headers prove an offer)',
  needsNoVote: true,
  make: () => ({
    onSendSnapshot: (message, to, me) => {
      if (message.kind === 'part') return [];
      if (message.kind !== 'offer') return [message];
      me.log(`makes ${to} a false offer`);
      return [misoffered(me, message)];
    },
  }),
};

const ASK_EVERY_MS = 100;

const partFlood: TangaroaAttackDescriptor = {
  name: 'part-flood',
  tries: 'requests the same snapshot from all nodes, over and over (K5, L2)',
  needsNoVote: true,
  make: () => {
    let newest = '00'.repeat(32) as Hash;
    return {
      onSendSnapshot: (message) => {
        if (message.kind === 'checkpoint') newest = message.signed.statement.snapshot;
        return [message];
      },
      onTick: throttle(ASK_EVERY_MS, (me) => {
        const to = me.random.pick(me.coordinator.honest);
        me.log(`asks ${to} for its snapshot`);
        me.sendSnapshotFrame(to, { kind: 'want-part', digest: newest });
      }),
    };
  },
};

export const SNAPSHOT_EXCHANGE_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  wrongParts,
  noParts,
  falseStates,
  noCheckpoints,
  partFlood,
  noCheckpointEntries,
  falseOffers,
  oldCheckpointEntries,
];
