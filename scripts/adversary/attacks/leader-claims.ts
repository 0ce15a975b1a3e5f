/** A leader that shows commit certificates for entries that are not committed (N5, N6). */
import {
  certifiedHeader,
  type Certificate,
  type CommitCertificate,
} from '../../../src/consensus/model/certificate.ts';
import type { AppendEntries } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

/** A prepare certificate that claims to be a commit certificate. */
function relabelled({ headers, hash, responses }: Certificate): CommitCertificate {
  return { phase: 'commit', headers, hash, responses };
}

/** A false commit certificate for the highest position that a quorum has accepted, but not prepared. */
function prematurely(me: Traitor, head: Position): CommitCertificate | null {
  const { overheard } = me.coordinator;
  for (let from = head.index; from > head.index - 8; from--) {
    const chain = overheard.chainTo(head.hash, from);
    const certificate =
      chain === null ? null : me.forge.certificate('prepare', chain, overheard.responses);
    if (certificate !== null) return relabelled(certificate);
  }
  return null;
}

/**
 * Builds a false commit certificate that uses this term's Responses for an entry of an earlier term. N5 forbids this;
 * compare figure 8 of the Raft paper.
 */
function ofEarlierEntry(
  me: Traitor,
  { term, head }: { term: number; head: Position },
): CommitCertificate | null {
  const { overheard } = me.coordinator;
  for (let from = head.index - 1; from > head.index - 16; from--) {
    const chain = overheard.chainTo(head.hash, from);
    const first = chain?.[0];
    if (chain === null || first === undefined) return null;
    if (first.header.term < term) return me.forge.certificate('commit', chain, overheard.responses);
  }
  return null;
}

/** Builds a false commit certificate for the leader's head that contains only the traitors' Responses. */
function tooFew(
  me: Traitor,
  { term, head }: { term: number; head: Position },
): CommitCertificate | null {
  const link = me.coordinator.overheard.links.get(head.hash);
  if (link === undefined) return null;
  const responses = me.coordinator.traitors.map(
    (id) => me.forge.response(id, term, head, head).signed,
  );
  return { phase: 'commit', headers: [link.header], hash: link.hash, responses };
}

export type FalseCommitKind = 'relabelled' | 'premature' | 'earlier entry' | 'too few';

function claimed(
  me: Traitor,
  claim: FalseCommitKind,
  { signed }: AppendEntries,
): CommitCertificate | null {
  const { overheard } = me.coordinator;
  const { statement } = signed;
  switch (claim) {
    case 'relabelled':
      return overheard.certificates.length === 0
        ? null
        : relabelled(me.random.pick(overheard.certificates.slice(-20)));
    case 'premature':
      return prematurely(me, statement.head);
    case 'earlier entry':
      return ofEarlierEntry(me, statement);
    case 'too few':
      return tooFew(me, statement);
  }
}

const CLAIM_EVERY_MS = 700;

/** Attaches a false certificate only to some messages, because each invalid message closes the link for a while. */
export function falseCommitAttack(
  claims: readonly FalseCommitKind[],
): TangaroaAttackDescriptor['make'] {
  return (me) => {
    let lastMs = 0;
    let made: { readonly of: AppendEntries; readonly as: AppendEntries } | null = null;
    return {
      onSend: (message) => {
        if (message.kind !== 'append-entries' || message.signed.signer !== me.id) return [message];
        if (made?.of === message) return [made.as];
        if (me.nowMs - lastMs < CLAIM_EVERY_MS) return [message];
        const kind = me.random.pick(claims);
        const commit = claimed(me, kind, message);
        if (commit === null) return [message];
        lastMs = me.nowMs;
        made = { of: message, as: { ...message, commit } };
        me.log(`claims that ${certifiedHeader(commit).index} is committed: ${kind}`);
        return [made.as];
      },
    };
  };
}

const claim: TangaroaAttackDescriptor = {
  name: 'commit-early',
  tries: 'shows first-round, too few or old acknowledgements as proof of a commit (N5, N6)',
  make: falseCommitAttack(['relabelled', 'premature', 'premature', 'earlier entry', 'too few']),
};

export const FALSE_COMMIT_ATTACKS: readonly TangaroaAttackDescriptor[] = [claim];
