/**
 * Invalid entries that a leader may propose. Each fails one check of N2, or one of the state machine's checks of
 * requests (C2).
 */
import { utf8 } from '../../../src/base/bytes.ts';
import {
  headerKindOf,
  type EntryContent,
  type Entry,
  type HashedHeader,
} from '../../../src/consensus/model/entry.ts';
import type { EntryHeader } from '../../../src/consensus/model/header.ts';
import { makeEntry } from '../../lib/protocol/make-entry.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import {
  ZERO_HASH,
  type ClientId,
  type Epoch,
  type LogIndex,
  type Term,
} from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { RequestStatement } from '../../../src/consensus/model/statement.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import { makeRequest } from '../../../src/wire/request.ts';
import type { Traitor } from '../traitor.ts';
import type { EntryRewrite } from './leader-chain.ts';

const HOUR_MS = 3_600_000;

interface Changes {
  readonly header?: Partial<EntryHeader>;
  readonly content?: Exclude<EntryContent, { kind: 'malformed' }>;
  readonly payload?: Uint8Array;
}

/** A copy of the current configuration for the next epoch, with an invalid administrator signature. */
function unsigned(present: Configuration): Extract<EntryContent, { kind: 'configuration' }> {
  const configuration = { ...present, epoch: (present.epoch + 1) as Epoch };
  const signatures = present.clients
    .slice(0, 1)
    .map(({ id }) => ({ client: id, signature: new Uint8Array(64) }));
  return {
    kind: 'configuration',
    configuration,
    reason: { type: 'signed', digest: ZERO_HASH, signatures },
  };
}

function withChanges(entry: Entry, parent: HashedHeader, me: Traitor, changes: Changes): Entry {
  const { header } = entry;
  const content = changes.content ?? entry.content;
  const payload =
    changes.payload ??
    (changes.content === undefined ? entry.payload : encodeEntryContent(changes.content));
  const fields = {
    ...header,
    index: (parent.header.index + 1) as LogIndex,
    parent: parent.hash,
    kind: content.kind === 'malformed' ? header.kind : headerKindOf(content),
    ...changes.header,
  };
  return makeEntry(fields, payload, content, me.coordinator.context.digest);
}

/** A request with a changed statement under the original signature, which is then invalid. */
function forged(
  request: ClientRequest,
  me: Traitor,
  changes: Partial<RequestStatement>,
): ClientRequest {
  const { statement, signature, commands } = request;
  return makeRequest({ ...statement, ...changes }, signature, commands, me.coordinator.context);
}

/** Changes the last byte, which belongs to a command. */
function flipped({ bytes, ...rest }: ClientRequest): ClientRequest {
  const other = Uint8Array.from(bytes);
  other[other.length - 1] = (other.at(-1) as number) ^ 1;
  return { ...rest, bytes: other };
}

type RequestsOf = (requests: readonly ClientRequest[], me: Traitor) => readonly ClientRequest[];

function withRequests(change: RequestsOf): EntryRewrite {
  return (entry, parent, me) => {
    const { content } = entry;
    if (content.kind !== 'batch') return entry;
    return withChanges(entry, parent, me, {
      content: { ...content, requests: change(content.requests, me) },
    });
  };
}

function withHeader(
  change: (header: EntryHeader, parent: HashedHeader) => Partial<EntryHeader>,
): EntryRewrite {
  return (entry, parent, me) =>
    withChanges(entry, parent, me, { header: change(entry.header, parent) });
}

export const INVALID_ENTRY_REWRITES: ReadonlyMap<string, EntryRewrite> = new Map<
  string,
  EntryRewrite
>([
  // Faults in requests (C1, C2).
  ['altered request', withRequests((requests) => requests.map(flipped))],
  [
    'forged request',
    withRequests((requests, me) => {
      const last = requests.at(-1) as ClientRequest;
      const { first, count } = last.statement;
      const next = first + BigInt(count);
      return [...requests, forged(last, me, { first: next, acknowledged: next - 1n })];
    }),
  ],
  [
    'foreign request',
    withRequests((requests, me) => {
      const unknownId = me.coordinator.context.digest(
        utf8('a client of no configuration'),
      ) as string;
      return [
        ...requests,
        forged(requests[0] as ClientRequest, me, { client: unknownId as ClientId }),
      ];
    }),
  ],
  ['repeated request', withRequests((requests) => [...requests, ...requests])],
  [
    'executed request',
    withRequests((requests, me) => [...me.coordinator.overheard.requests.slice(0, 3), ...requests]),
  ],
  // Faults in an entry's header.
  [
    'timestamp from the future',
    withHeader(({ timestamp }) => ({ timestamp: timestamp + HOUR_MS })),
  ],
  [
    'timestamp of the past',
    withHeader((_, parent) => ({ timestamp: parent.header.timestamp - 1 })),
  ],
  ['earlier term', withHeader(({ term }) => ({ term: (term - 1) as Term }))],
  ['later term', withHeader(({ term }) => ({ term: (term + 1) as Term }))],
  ['other epoch', withHeader(({ epoch }) => ({ epoch: (epoch + 1) as Epoch }))],
  ['index gap', withHeader((_, parent) => ({ index: (parent.header.index + 2) as LogIndex }))],
  // Faults in kinds and payloads.
  [
    'garbage',
    (entry, parent, me) =>
      withChanges(entry, parent, me, { payload: entry.payload.map((byte) => byte ^ 0x55) }),
  ],
  [
    'second term entry',
    (entry, parent, me) => {
      const bundle = me.coordinator.overheard.bundles.at(-1);
      return bundle === undefined
        ? entry
        : withChanges(entry, parent, me, { content: { kind: 'term', bundle } });
    },
  ],
  [
    "another term's bundle",
    (entry, parent, me) => {
      const bundle = me.coordinator.overheard.bundles.find(
        (one) => one.votes[0]?.statement.term !== entry.header.term,
      );
      return entry.content.kind !== 'term' || bundle === undefined
        ? entry
        : withChanges(entry, parent, me, { content: { kind: 'term', bundle } });
    },
  ],
  [
    'no term entry',
    (entry, parent, me) => {
      const requests = me.coordinator.overheard.requests.slice(-1);
      return entry.content.kind !== 'term' || requests.length === 0
        ? entry
        : withChanges(entry, parent, me, { content: { kind: 'batch', requests, isMetered: true } });
    },
  ],
  [
    'configuration',
    (entry, parent, me) => {
      const { configuration } = me.coordinator;
      return withChanges(entry, parent, me, { content: unsigned(configuration) });
    },
  ],
]);

export const TERM_ENTRY_DEFECTS: readonly string[] = [
  "another term's bundle",
  'no term entry',
  'garbage',
  'other epoch',
];

/**
 * The defects for entries after a term's first one. Forged requests would do the most harm, so they are listed several
 * times to be picked more often.
 */
export const ORDINARY_ENTRY_DEFECTS: readonly string[] = [
  ...INVALID_ENTRY_REWRITES.keys(),
  'forged request',
  'forged request',
  'forged request',
  'executed request',
];

/**
 * Applies `rewrite` to the first entry that it can change, and at random to later ones. All other later entries keep
 * their content, and only get a new parent.
 */
export function rewriteSomeEntries(rewrite: EntryRewrite): EntryRewrite {
  let done = false;
  return (entry, parent, me) => {
    if (done && me.random.chance(2, 3)) return withChanges(entry, parent, me, {});
    const made = rewrite(entry, parent, me);
    if (made.hash === entry.hash && done) return withChanges(entry, parent, me, {});
    done ||= made.hash !== entry.hash;
    return made;
  };
}
