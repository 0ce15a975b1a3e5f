/** V4: a traitor that convicts itself, with as much and as large evidence as honest nodes keep. */
import { limits } from '../../../src/base/limits.ts';
import type { ConflictingStatement } from '../../../src/consensus/model/equivocation.ts';
import { hashHeader, type EntryHeader } from '../../../src/consensus/model/header.ts';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import { throttle } from '../pace.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../traitor.ts';

const PIECE_EVERY_MS = 300;
/** No run reaches this term, so the evidence deposes no leader. Each piece needs a term of its own (V1). */
const FIRST_TERM = 1_000_000;

/** Signs the head of a made-up chain from index 1 on. Chains with different timestamps contradict each other. */
function paddedStatement(me: Traitor, term: Term, timestamp: number): ConflictingStatement {
  const { epoch, context, genesis } = me.coordinator;
  const { payloadDigest } = genesis.entry.header;
  const headers: EntryHeader[] = [];
  let head = { index: 0 as LogIndex, hash: genesis.entry.hash };
  while (headers.length < limits.fetchHeadersMax) {
    const index = (head.index + 1) as LogIndex;
    const header: EntryHeader = {
      index,
      epoch,
      term,
      parent: head.hash,
      kind: 'batch',
      timestamp,
      payloadDigest,
    };
    headers.push(header);
    head = { index, hash: hashHeader(header, context.digest) };
  }
  const { signed } = me.forge.append(me.id, { term, previous: head, head, sequence: 1 });
  return { signed, headers };
}

export const largeEvidenceAttack: TangaroaAttackDescriptor = {
  name: 'large-evidence',
  tries:
    'convicts itself with evidence of the largest size, which honest nodes keep and resend (V4)',
  make: (me) => {
    let piecesLeft = me.random.pick([1, 2, limits.evidencePerCulpritMax]);
    return {
      onTick: throttle(PIECE_EVERY_MS, () => {
        const { epoch, honest } = me.coordinator;
        if (piecesLeft === 0 || honest.length === 0) return;
        const term = (FIRST_TERM + piecesLeft--) as Term;
        const [first, second] = [paddedStatement(me, term, 1), paddedStatement(me, term, 2)];
        const body = { culprit: me.id, epoch, index: 1 as LogIndex, first, second };
        const to = me.random.pick(honest);
        me.log(`sends ${to} padded evidence against itself`);
        me.send(to, me.forge.body(me.id, { kind: 'evidence', body }));
      }),
    };
  },
};
