/**
 * The output of `evidence show --explain`: the two statements side by side, the hash chain from each to the conflicting
 * index, and the rules that forbid signing both.
 */
import { toHex, shortHex } from '../../base/bytes.ts';
import { groupDigits, pluralize } from '../../base/text.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import type { ProvenEvidence } from '../../client/admin/evidence-proof.ts';
import { hashHeader, type EntryHeader } from '../../consensus/model/header.ts';
import { positionsInStatement, type EvidenceKind } from '../../consensus/model/evidence.ts';
import type { ConflictingStatement } from '../../consensus/model/equivocation.ts';
import type { Position } from '../../consensus/model/position.ts';
import { EVIDENCE_KIND_NAMES, describeEquivocation } from '../../health/evidence.ts';
import { nativeDigest } from '../../platform/native-crypto.ts';
import { joinLines, wrapText } from './text.ts';
import type { TextStyler } from './style.ts';
import { formatTable, leftAlignedColumn, rightAlignedColumn } from './table.ts';

/**
 * For each kind of evidence, the rules that keep honest nodes from signing both statements.
 * docs/specification/protocol.md defines the rules.
 */
export const RULES_BY_EVIDENCE_KIND: Readonly<
  Record<EvidenceKind, Readonly<Record<string, string>>>
> = {
  'append-entries': {
    N2: "An AppendEntries message states the leader's log up to an index. In one term, a leader has one log and sends it to everybody, and voters accept only one chain of entries.",
    E6: 'A crash is no excuse: a leader that restarts gives its term up and proposes nothing more in it.',
    V1: 'So two AppendEntries of one term with different entries at one index are evidence, whoever presents them.',
  },
  'append-entries-response': {
    N3: "A Response states what is on its voter's disk: the entries up to the position that it accepted, and the position that it prepared. A voter accepts only one chain of entries in a term.",
    V3: 'A crash is no excuse: the position is on the disk before the Response is sent. Nor is a switch to a certified chain: after it, a voter never signs an index that it signed before.',
    V1: 'So two Responses of one term with different entries at one index are evidence, whoever presents them.',
  },
};

const WHAT_EVIDENCE_PROVES =
  'It proves that the key of this node signed both. Either the node lies, or somebody else has its key, or its data was rolled back to an older copy and it forgot what it had signed. It does not say which, and it says nothing of any other node.';
const ADVICE =
  'Keep its data directory, find the cause, and give the node another key: tangaroa member list names the command, and says whether a standby votes in its place.';

const WIDTH = 96;
const LABEL = 14;
const CELL = 40;
/** How many headers are shown at each end of a hash chain. Headers in between are only counted. */
const SHOWN_HEADERS = 4;
const YEAR_10000: number = Date.UTC(10_000, 0);

const FIELDS = {
  'append-entries': ['sequence', 'previous', 'head'],
  'append-entries-response': ['accepted', 'prepared'],
} as const;

function hashText(hash: string): string {
  return `${shortHex(hash)}…`;
}

/**
 * Formats the two statements in two columns. `≠` marks the fields that contradict each other, and `~` those that may
 * differ.
 */
function sideBySide(evidence: ProvenEvidence, style: TextStyler): string {
  const { body, hashes, kind, culprit, epoch, term, index } = evidence;
  const row = (label: string, first: string, second: string, isForbidden = false): string => {
    const mark = isForbidden ? '≠' : first === second || label === '' ? ' ' : '~';
    const text = `${label.padEnd(LABEL)}  ${first.padEnd(CELL)}${mark} ${second}`.trimEnd();
    return isForbidden ? style('red', text) : text;
  };
  const both = (label: string, text: string): string => row(label, text, text);
  const statements = [body.first, body.second].map(
    ({ signed }) => signed.statement as unknown as Readonly<Record<string, Position | number>>,
  );
  const cellOf = (value: Position | number | undefined): string => {
    if (typeof value !== 'object') return groupDigits(value ?? 0);
    return value.index === 0 ? 'none' : `${groupDigits(value.index)}  ${hashText(value.hash)}`;
  };
  const fields = FIELDS[kind].map((name) => {
    const values = statements.map((statement) => statement[name]);
    const cells = values.map(cellOf) as [string, string];
    const isAtIndex = values.every((value) => typeof value === 'object' && value.index === index);
    return row(name, ...cells, isAtIndex && cells[0] !== cells[1]);
  });
  const [first, second] = [body.first, body.second].map(
    ({ signed }) => `${hashText(toHex(signed.signature))} valid`,
  ) as [string, string];
  return joinLines([
    style('bold', row('', 'first statement', 'second statement')),
    both('statement', EVIDENCE_KIND_NAMES[kind]),
    both('signed by', culprit),
    both('epoch, term', `${epoch}, ${groupDigits(term)}`),
    ...fields,
    row('at the index', hashText(hashes[0]), hashText(hashes[1]), true),
    row('signature', first, second),
  ]);
}

const CHAIN = [
  rightAlignedColumn('index'),
  leftAlignedColumn('kind'),
  leftAlignedColumn('leader’s clock'),
  leftAlignedColumn('hash'),
  leftAlignedColumn('parent'),
];

/**
 * Formats a chain of headers as a table. `top` is the hash of the last header. The hash of each other header is the
 * `parent` of the next.
 */
function chainTable(headers: readonly EntryHeader[], top: string, style: TextStyler): string {
  const rows = headers.map(({ index, kind, timestamp, parent }, at) => {
    // A faulty leader may sign any number as its clock, even one that is not a valid date.
    const clock = timestamp < YEAR_10000 ? new Date(timestamp).toISOString() : `${timestamp} ms`;
    const hash = headers[at + 1]?.parent ?? top;
    return [groupDigits(index), kind, clock, hashText(hash), hashText(parent)];
  });
  const hidden = rows.length - 2 * SHOWN_HEADERS;
  const shown =
    hidden <= 1
      ? rows
      : [...rows.slice(0, SHOWN_HEADERS), ['…', `${hidden} more`], ...rows.slice(-SHOWN_HEADERS)];
  return formatTable(CHAIN, shown, style);
}

/**
 * The name of the statement's field that holds this position. If several do, this picks the one that the verification
 * of evidence checks first.
 */
function fieldOf(conflicting: ConflictingStatement, index: number, hash: string): string {
  const names =
    conflicting.signed.statement.kind === 'append-entries'
      ? ['head', 'previous']
      : ['accepted', 'prepared'];
  const at = positionsInStatement(conflicting).findIndex(
    (position) => position.index === index && position.hash === hash,
  );
  return names[at] ?? 'position';
}

/**
 * Explains how a statement commits to the entry at the index: it names that entry, or a later one whose hash chain
 * includes it.
 */
function linkText(
  which: string,
  conflicting: ConflictingStatement,
  { index, hash }: Position,
  style: TextStyler,
): string {
  const { headers } = conflicting;
  const last = headers.at(-1);
  const at = groupDigits(index);
  if (last === undefined)
    return `The ${which} names index ${at} itself, as ${fieldOf(conflicting, index, hash)}.\n`;
  const top = hashHeader(last, nativeDigest);
  const field = fieldOf(conflicting, last.index, top);
  const text = `The ${which} signed its ${field} at ${groupDigits(last.index)}. An entry’s hash covers the hash of the entry before it, so ${pluralize(headers.length, 'header')} from ${at} on show which entry the signature stands for at ${at}:`;
  return `${wrapText(text, WIDTH)}${chainTable(headers, top, style)}`;
}

export function explainEvidence(evidence: HeldEvidence, style: TextStyler): string {
  const { body, kind, index, hashes, heldBy } = evidence;
  const rules = Object.entries(RULES_BY_EVIDENCE_KIND[kind]).map(([rule, text]) =>
    wrapText(text, WIDTH, `  ${rule}  `),
  );
  return [
    `${wrapText(`${describeEquivocation(evidence)}.`, WIDTH)}id ${evidence.id}\n`,
    `${sideBySide(evidence, style)}${wrapText('≠ marks the contradiction. ~ marks a difference that is allowed.', WIDTH)}`,
    linkText('first statement', body.first, { index, hash: hashes[0] }, style),
    linkText('second statement', body.second, { index, hash: hashes[1] }, style),
    `${style('bold', 'Why no honest node signs both (docs/specification/protocol.md)')}\n${rules.join('')}`,
    `${style('bold', 'What it means')}\n${wrapText(WHAT_EVIDENCE_PROVES, WIDTH)}${wrapText(ADVICE, WIDTH)}`,
    ...(heldBy.length === 0
      ? []
      : [`Held by ${heldBy.join(', ')}, according to their own reports.\n`]),
  ].join('\n');
}
