/** Describes messages and the state of nodes in words. */
import { certifiedPosition, type Certificate } from '../../../src/consensus/model/certificate.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import type {
  AppendEntries,
  FetchedEntriesBody,
  PeerMessage,
  TermProof,
} from '../../../src/consensus/model/message.ts';
import type { TestNode } from '../../lib/cores/node.ts';
import type { ScenarioRegistry } from './registry.ts';
import type { ScenarioEvent } from './cluster.ts';
import { ALL_PEERS } from '../../../src/consensus/model/ids.ts';

export function describeMessage(message: PeerMessage, book: ScenarioRegistry): string {
  switch (message.kind) {
    case 'append-entries':
      return describeAppend(message, book);
    case 'append-entries-response': {
      const { term, accepted, prepared } = message.signed.statement;
      return `response of term ${term}, accepted ${book.label(accepted)}, prepared ${book.label(prepared)}`;
    }
    case 'suspect': {
      const { wanted, reason } = message.signed.statement;
      return `suspect, asks for term ${wanted} (${reason})${shown(message.certificate, book)}`;
    }
    case 'request-vote':
    case 'vote':
    case 'vote-refusal': {
      const { term, base } = message.signed.statement;
      const certificate = message.kind === 'vote' ? null : message.certificate;
      return `${message.kind} of term ${term} on ${book.label(base)}${shown(certificate, book)}`;
    }
    case 'transfer-leadership':
      return `transfer of leadership from term ${message.signed.statement.term} to ${message.signed.statement.wanted}`;
    case 'fetch-entries':
      return `fetch from ${message.body.from} up to ${book.label(message.body.head)}`;
    case 'entries':
      return describeEntries(message.body, book);
    case 'forward':
      return `forward of ${message.body.requests.map((one) => book.requestName(one)).join(' ')}`;
    case 'proof':
      return `proof by ${describeProof(message.body.term, book)}${shown(message.body.commit, book)}`;
    case 'evidence':
      return `evidence against ${message.body.culprit} at ${message.body.index}`;
    default:
      return message.kind;
  }
}

function shown(certificate: Certificate | null, book: ScenarioRegistry): string {
  return certificate === null ? '' : `, showing ${book.describe(certificate)}`;
}

function describeAppend(
  { signed, entries, commit }: AppendEntries,
  book: ScenarioRegistry,
): string {
  const { term, previous, head } = signed.statement;
  const what = entries.map((entry) => book.label(positionOf(entry))).join(' ');
  const text =
    entries.length === 0
      ? `heartbeat of term ${term} at ${book.label(head)}`
      : `append of term ${term}, ${what} after ${book.label(previous)}`;
  return `${text}${shown(commit, book)}`;
}

function describeEntries(
  { entries, headers, commit }: FetchedEntriesBody,
  book: ScenarioRegistry,
): string {
  const what = entries.map((entry) => book.label(positionOf(entry))).join(' ');
  const more = headers.length === 0 ? '' : ` and ${headers.length} headers`;
  return `entries ${what}${more}${shown(commit, book)}`;
}

function describeProof(proof: TermProof, book: ScenarioRegistry): string {
  switch (proof.type) {
    case 'genesis':
      return 'the genesis';
    case 'suspicion':
      return 'suspicion';
    case 'bundle':
      return `the vote bundle of term ${proof.bundle.votes[0]?.statement.term ?? 0}`;
    case 'prepare':
    case 'commit':
      return `the certificate for ${book.label(certifiedPosition(proof.certificate))}`;
  }
}

/** Describes the state of a node. */
export function describeNode({ core, up, writes }: TestNode, book: ScenarioRegistry): string {
  if (!up) return 'down';
  const { role, epoch, term, leader, accepted, prepared, committed } = core.status();
  const who =
    role === 'follower' ? (leader === null ? 'follower of nobody' : `follower of ${leader}`) : role;
  const at = `accepted ${book.label(accepted)}, prepared ${book.label(prepared)}, committed ${book.label(committed)}`;
  const when = epoch === 0 ? `term ${term}` : `epoch ${epoch}, term ${term}`;
  return `${when}, ${who}, ${at}${writes ? '' : ', disk held'}`;
}

/** Joins successive equal events of several nodes into one line. */
export function groupEvents(events: readonly ScenarioEvent[]): readonly string[] {
  const lines: string[] = [];
  for (let i = 0; i < events.length;) {
    const { who, to, what } = events[i] as ScenarioEvent;
    const names: string[] = [];
    for (; events[i]?.what === what && events[i]?.to === to; i++) names.push(events[i]?.who ?? '');
    const arrow = to === undefined ? '' : ` → ${to === ALL_PEERS ? 'all' : to}`;
    lines.push(who === null ? what : `${names.join(' ')}${arrow}: ${what}`);
  }
  return lines;
}
