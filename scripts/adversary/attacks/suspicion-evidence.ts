/** Attacks that accuse honest nodes: with invalid evidence, or by attaching invalid data to their signed statements. */
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { AppendEntries, PeerMessage } from '../../../src/consensus/model/message.ts';
import type {
  EvidenceBody,
  ConflictingStatement,
} from '../../../src/consensus/model/equivocation.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type {
  AppendEntriesStatement,
  ResponseStatement,
  Signed,
} from '../../../src/consensus/model/statement.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import { throttle } from '../pace.ts';

type LogStatement = Signed<AppendEntriesStatement> | Signed<ResponseStatement>;

/** The traitor rarely accuses, because invalid evidence makes the receiver close the link. */
const ACCUSE_EVERY_MS = 400;

/** The two positions in a statement, the higher one first. Index 0 means no entry, and its hash proves nothing. */
function positionsIn({ statement }: LogStatement): readonly [Position, Position] {
  return statement.kind === 'append-entries'
    ? [statement.head, statement.previous]
    : [statement.accepted, statement.prepared];
}

/**
 * Builds invalid evidence against an honest node from two of its real statements. The statements do not conflict: they
 * are on one chain, of different terms, or separated by a certificate that moved the voter to another chain (V3, N2).
 * The attached headers may be correct, incomplete or altered. Sometimes a traitor signs the second statement instead.
 */
export function buildFalseEvidence(me: Traitor): EvidenceBody | null {
  const { overheard, genesis } = me.coordinator;
  const all = me.random.pick<readonly LogStatement[]>([overheard.appends, overheard.responses]);
  const ofHonest = all.filter(({ signer }) => !me.coordinator.isTraitor(signer));
  if (ofHonest.length === 0) return null;
  const first = me.random.pick(ofHonest);
  const { signer, statement } = first;
  const { index } = me.random.pick(positionsIn(first));
  if (me.random.chance(1, 6)) {
    const other = me.forge.response(me.id, statement.term, { index, hash: genesis.entry.hash });
    const second = { ...other.signed, signer: me.random.pick([me.id, signer]) };
    return against(index, first, { signed: second, headers: [] });
  }
  const signed = me.random.pick(ofHonest.filter((other) => other.signer === signer));
  const chain = overheard.chainTo(positionsIn(signed)[0].hash, index) ?? [];
  const headers = chain.map(({ header }) => header);
  const altered = headers.map((header) => ({ ...header, timestamp: header.timestamp + 1 }));
  const shown = me.random.pick([[], headers, headers, headers.slice(1), altered.slice(0, 1)]);
  return against(index, first, { signed, headers: shown });
}

function against(
  index: LogIndex,
  signed: LogStatement,
  second: ConflictingStatement,
): EvidenceBody {
  const { signer: culprit, statement } = signed;
  return { culprit, epoch: statement.epoch, index, first: { signed, headers: [] }, second };
}

/**
 * M1: an honest leader's statement with wrong or missing entries. The receiver must blame the sender, and not the
 * leader.
 */
function misquoted(me: Traitor): PeerMessage | null {
  const { recorded } = me.coordinator.overheard;
  const quoted = recorded.findLast(
    ({ message }) =>
      message.kind === 'append-entries' &&
      message.signed.statement.term === me.status.term &&
      message.entries.length > 0 &&
      !me.coordinator.isTraitor(message.signed.signer),
  )?.message as AppendEntries | undefined;
  const last = quoted?.entries.at(-1);
  if (quoted === undefined || last === undefined) return null;
  if (me.random.chance(1, 3)) return { ...quoted, entries: [] };
  const parent = me.coordinator.overheard.links.get(last.header.parent);
  if (parent === undefined) return null;
  const content = { kind: 'batch', requests: [] } as const;
  const other = me.forge.entry(parent, last.header.term, content, last.header.timestamp);
  if (me.random.chance(1, 2))
    return { ...quoted, entries: [...quoted.entries.slice(0, -1), other] };
  // Misquote the leader in a fetch answer instead: its entries do not end at the signed head.
  const body = { entries: [other], headers: [], leader: quoted.signed, commit: null };
  return me.forge.body(me.id, { kind: 'entries', body });
}

const falseEvidence: TangaroaAttackDescriptor = {
  name: 'false-evidence',
  tries: 'accuses honest nodes with genuine statements that contradict nothing (V1, V3, M1)',
  make: (me) => {
    return {
      onTick: throttle(ACCUSE_EVERY_MS, () => {
        const to = me.random.pick(me.coordinator.honest);
        if (me.random.chance(1, 4)) {
          const message = misquoted(me);
          if (message === null) return;
          me.log(`misquotes a leader to ${to}`);
          me.send(to, message);
          return;
        }
        const body = buildFalseEvidence(me);
        if (body === null) return;
        me.log(
          `sends ${to} false evidence that ${body.culprit} signed two entries at index ${body.index}`,
        );
        me.send(to, me.forge.body(me.id, { kind: 'evidence', body }));
      }),
    };
  },
};

export const FALSE_EVIDENCE_ATTACKS: readonly TangaroaAttackDescriptor[] = [falseEvidence];
