/** An attacker that has stolen the former keys of honest voters (G10, V1). */
import { applyVoterReplacement } from '../../../src/consensus/model/voter-replacement.ts';
import type { Epoch, Hash, LogIndex, NodeId, Term } from '../../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import type {
  EvidenceBody,
  ConflictingStatement,
} from '../../../src/consensus/model/equivocation.ts';
import type { NodeSigner } from '../../../src/crypto/sign.ts';
import { throttle } from '../pace.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import type { EntryRewrite } from './leader-chain.ts';
import { EquivocationAttack, singleForkEquivocation } from './leader-equivocation.ts';

const EVERY_MS = 200;

/** Builds valid evidence against an honest voter, signed with its former key; null if no voter has changed its key. */
function frameHonestVoter({ coordinator }: Traitor): EvidenceBody | null {
  for (const culprit of coordinator.honest) {
    const stolen = coordinator.stealFormerKey(culprit);
    // Vary the statements by epoch, so that each epoch's voters must verify and cache new signatures (M6).
    if (stolen !== null) return contradiction(culprit, stolen, (coordinator.epoch + 1) as LogIndex);
  }
  return null;
}

function contradiction(
  culprit: NodeId,
  { epoch, signer }: { readonly epoch: Epoch; readonly signer: NodeSigner },
  index: LogIndex,
): EvidenceBody {
  const accepting = (digit: string): ConflictingStatement => {
    const accepted = { index, hash: digit.repeat(64) as Hash };
    const fields = { epoch, term: (index + 1) as Term, accepted, prepared: NO_POSITION };
    return { signed: signer.sign({ kind: 'append-entries-response', ...fields }), headers: [] };
  };
  return { culprit, epoch, index, first: accepting('1'), second: accepting('2') };
}

/** Replaces a batch with a configuration entry that gives the falsely accused voter's seat to a standby. */
const exchanging: EntryRewrite = (entry, parent, me) => {
  const { configuration: present, overheard } = me.coordinator;
  const evidence =
    entry.header.kind === 'batch' && present.target === null ? frameHonestVoter(me) : null;
  const ready = overheard.readies.findLast(
    ({ signer, statement }) =>
      statement.epoch === present.epoch && present.standbys.includes(signer),
  );
  if (evidence === null || ready === undefined) return entry;
  const reason = { type: 'convicted', evidence, ready } as const;
  const configuration = applyVoterReplacement(present, reason, me.id);
  const { term, timestamp } = entry.header;
  me.log(`replaces ${evidence.culprit} because of its former key`);
  return me.forge.entry(parent, term, { kind: 'configuration', configuration, reason }, timestamp);
};

export const rotatedKeyAttack: TangaroaAttackDescriptor = {
  name: 'former-key',
  tries:
    'convicts an honest voter with that voter’s former key, and gives its vote to a standby (G10: only the present key counts)',
  make: (thief) => {
    const leader = new EquivocationAttack(thief, (me) =>
      singleForkEquivocation(me, me.coordinator.honest, {
        what: 'an exchange',
        common: 3,
        rewrite: exchanging,
      }),
    );
    return {
      onSend: (message, to) => leader.onSend(message, to),
      onReceive: (message, from) => leader.onReceive(message, from),
      onTick: throttle(EVERY_MS, (me: Traitor) => {
        const body = frameHonestVoter(me);
        if (body === null) return;
        me.log(`convicts ${body.culprit} with its key of epoch ${body.epoch}`);
        me.send('all', me.forge.body(me.id, { kind: 'evidence', body }));
      }),
    };
  },
};
