/**
 * The shapes of everything that an attack script hands to its node (docs/attacks.md). Encoders trust their input, so a
 * wrong field would otherwise give an error without a name, or a frame that the author did not mean.
 */
import { ENTRY_KINDS } from '../../src/consensus/model/header.ts';
import { REFUSAL_REASONS } from '../../src/consensus/model/message.ts';
import { STATEMENT_KINDS, SUSPECT_REASONS } from '../../src/consensus/model/statement.ts';
import { RESULT_ERRORS } from '../../src/machine/error-result.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';

/** Gets a sentence about each field that the encoders would drop. */
export type OnUnknown = (problem: string) => void;
/** @throws TypeError that names the field at `path`, or one within it */
export type Shape = (value: unknown, path: string, onUnknown?: OnUnknown) => void;
/** A name that ends in `?` may be missing. */
type Fields = Readonly<Record<string, Shape>>;
type Variants = Readonly<Record<string, Fields>>;
type Unchecked = Readonly<Record<string, unknown>>;

function isObject(value: unknown): value is Unchecked {
  const isOther = Array.isArray(value) || value instanceof Uint8Array;
  return typeof value === 'object' && value !== null && !isOther;
}

function describe(value: unknown): string {
  if (value instanceof Uint8Array) return 'bytes';
  if (Array.isArray(value)) return 'an array';
  if (isObject(value)) return `{ ${Object.keys(value).join(', ')} }`;
  if (typeof value === 'string') return `'${value.slice(0, 70)}'`;
  return typeof value === 'bigint' ? `${value}n` : String(value);
}

function leaf(expected: string, holds: (value: unknown) => boolean): Shape {
  return (value, path) => {
    if (holds(value)) return;
    const is = value === undefined ? 'missing' : describe(value);
    throw new TypeError(`${path} is ${is}, and must be ${expected}`);
  };
}

/** The lab computes the fields in `derived`, so a script may copy them or leave them out. */
function object(fields: Fields, derived: readonly string[] = []): Shape {
  const names = Object.keys(fields).map((name) => name.replace('?', ''));
  const required = Object.keys(fields).filter((name) => !name.endsWith('?'));
  const outer = leaf(`{ ${required.join(', ')} }`, isObject);
  return (value, path, onUnknown) => {
    outer(value, path);
    for (const [declared, shape] of Object.entries(fields)) {
      const name = declared.replace('?', '');
      const field = (value as Unchecked)[name];
      if (field !== undefined || name === declared) shape(field, `${path}.${name}`, onUnknown);
    }
    for (const [name, field] of Object.entries(value as Unchecked))
      if (field !== undefined && !names.includes(name) && !derived.includes(name))
        onUnknown?.(`${path}.${name} is an unknown field: ${path} has ${names.join(', ')}`);
  };
}

function oneOf(names: readonly string[]): Shape {
  return leaf(`one of ${names.join(', ')}`, (value) => names.includes(value as string));
}

/** An object whose field `tag` says which other fields it has. */
function union(tag: string, variants: Variants): Shape {
  const outer = object({ [tag]: oneOf(Object.keys(variants)) });
  const shapes = new Map(
    Object.entries(variants).map(([name, fields]) => [name, object(fields, [tag])]),
  );
  return (value, path, onUnknown) => {
    outer(value, path);
    shapes.get((value as Unchecked)[tag] as string)?.(value, path, onUnknown);
  };
}

const array = leaf('an array', Array.isArray);

function list(item: Shape): Shape {
  return (value, path, onUnknown) => {
    array(value, path);
    for (const [at, each] of (value as unknown[]).entries())
      item(each, `${path}[${at}]`, onUnknown);
  };
}

function orNull(shape: Shape): Shape {
  return (value, path, onUnknown) => {
    if (value === undefined) throw new TypeError(`${path} is missing: write null for none`);
    if (value !== null) shape(value, path, onUnknown);
  };
}

function integer(max: number): Shape {
  return leaf(
    `a whole number from 0 to ${max}`,
    (value) => Number.isInteger(value) && (value as number) >= 0 && (value as number) <= max,
  );
}

function hex(digits: number): Shape {
  const form = new RegExp(`^[0-9a-f]{${digits}}$`, 'u');
  return leaf(
    `${digits} lower-case hexadecimal digits`,
    (value) => typeof value === 'string' && form.test(value),
  );
}

export const BYTES: Shape = leaf('a Uint8Array', (value) => value instanceof Uint8Array);
export const CLIENT_ID: Shape = hex(64);
const number = integer(Number.MAX_SAFE_INTEGER);
const hash = hex(64);
const text = leaf('a string', (value) => typeof value === 'string');
const flag = leaf('true or false', (value) => [true, false, 0, 1].includes(value as boolean));
const u64 = leaf(
  'a bigint of 64 bits, such as 1n',
  (value) => typeof value === 'bigint' && value === BigInt.asUintN(64, value),
);
const i64 = leaf(
  'a signed bigint of 64 bits, such as -1n',
  (value) => typeof value === 'bigint' && value === BigInt.asIntN(64, value),
);
const signature = leaf('64 bytes', (value) => value instanceof Uint8Array && value.length === 64);
/** A part that a script can only take from another message. */
const opaque = leaf('an object from another message', isObject);
const position = object({ index: number, hash });

const STATEMENT_FIELDS: Fields = {
  clientId: CLIENT_ID,
  flag,
  hash,
  nodeId: text,
  position,
  rank: object({ epoch: number, term: number, index: number }),
  readNonce: hex(32),
  suspectReason: oneOf(SUSPECT_REASONS),
  u16: integer(0xffff),
  u64,
};

type StatementKind = keyof typeof STATEMENT_KINDS;

function statementFields(kind: StatementKind, derived: readonly string[] = []): Fields {
  const fields = Object.entries(STATEMENT_KINDS[kind].fields) as [string, string][];
  return Object.fromEntries(
    fields
      .filter(([name]) => !derived.includes(name))
      .map(([name, type]) => [
        type === 'flag' ? `${name}?` : name,
        STATEMENT_FIELDS[type] ?? number,
      ]),
  );
}

const NODE_STATEMENT_KINDS = (Object.keys(STATEMENT_KINDS) as StatementKind[]).filter(
  (kind) => STATEMENT_KINDS[kind].signer === 'node',
);

export const STATEMENT: Shape = union(
  'kind',
  Object.fromEntries(NODE_STATEMENT_KINDS.map((kind) => [kind, statementFields(kind)])),
);

/** The field `signed` of a message, which the lab signs if necessary. */
function own(kind: StatementKind): Fields {
  const derived = ['kind', 'resultsDigest', 'resultDigest'];
  const statement = object(statementFields(kind, derived), derived);
  return { signed: object({ statement, 'signer?': text, 'signature?': signature }) };
}

/** A signed statement within a certificate, which is sent as it is. */
function quoted(kind: StatementKind): Shape {
  return object({ signer: text, statement: object(statementFields(kind), ['kind']), signature });
}

const HEADER = {
  index: number,
  epoch: number,
  term: number,
  parent: hash,
  kind: oneOf(ENTRY_KINDS),
  timestamp: number,
};
const headers = list(object({ ...HEADER, payloadDigest: hash }));
const certificate = object(
  {
    phase: oneOf(['prepare', 'commit']),
    headers,
    responses: list(quoted('append-entries-response')),
  },
  ['hash'],
);
const suspicion = object({ suspects: list(quoted('suspect')) });
const bundle = object({ votes: list(quoted('vote')) });
const REQUEST_DERIVED = ['kind', 'count', 'commandsDigest'];
const request = object(
  {
    statement: object(
      {
        ...statementFields('client-request', REQUEST_DERIVED),
        'session?': hex(16),
      },
      REQUEST_DERIVED,
    ),
    commands: list(BYTES),
    'signature?': signature,
  },
  ['bytes', 'digest'],
);
const entry = object(
  {
    header: object(HEADER, ['payloadDigest']),
    content: union('kind', {
      batch: { requests: list(request), 'isMetered?': flag },
      term: { bundle },
      checkpoint: { checkpoints: list(quoted('checkpoint')) },
      configuration: { configuration: opaque, reason: opaque },
      malformed: { 'reason?': text },
    }),
  },
  ['hash', 'payload'],
);
const conflicting = object({
  signed: object({ signer: text, statement: STATEMENT, signature }),
  headers,
});

function body(fields: Fields, derived: readonly string[] = []): Fields {
  return { body: object(fields, derived), 'signed?': opaque };
}

const SUCCESSION = body({ entry, headers, certificate });

export const TANGAROA_MESSAGES: Variants = {
  'append-entries': { ...own('append-entries'), entries: list(entry), commit: orNull(certificate) },
  'append-entries-response': own('append-entries-response'),
  suspect: { ...own('suspect'), certificate: orNull(certificate) },
  'request-vote': {
    ...own('request-vote'),
    certificate: orNull(certificate),
    suspicion: orNull(suspicion),
  },
  vote: own('vote'),
  'vote-refusal': { ...own('vote-refusal'), certificate },
  'transfer-leadership': own('transfer-leadership'),
  ready: own('ready'),
  silent: own('silent'),
  'fetch-entries': body({ from: number, head: position }),
  entries: body({
    entries: list(entry),
    headers,
    leader: orNull(quoted('append-entries')),
    commit: orNull(certificate),
  }),
  forward: body({ requests: list(request) }),
  'forward-change': body(
    {
      configuration: opaque,
      signatures: list(object({ client: CLIENT_ID, signature })),
    },
    ['digest'],
  ),
  proof: body({
    term: union('type', {
      genesis: {},
      suspicion: { certificate: suspicion },
      bundle: { bundle },
      prepare: { certificate },
      commit: { certificate },
    }),
    commit: orNull(certificate),
  }),
  succession: SUCCESSION,
  evidence: body({
    culprit: text,
    epoch: number,
    index: number,
    first: conflicting,
    second: conflicting,
  }),
};

const indexAndTerm = object({ index: number, term: number });

export const RAFT_MESSAGES: Variants = {
  'append-entries': {
    term: number,
    previous: position,
    previousTerm: number,
    committed: number,
    entries: list(entry),
  },
  'append-entries-response': {
    term: number,
    matched: orNull(position),
    'hint?': orNull(indexAndTerm),
  },
  'request-vote': { term: number, 'isPreVote?': flag, 'isTransfer?': flag, last: indexAndTerm },
  vote: { term: number, 'isPreVote?': flag, 'granted?': flag },
  'transfer-leadership': { term: number },
  forward: { requests: list(request) },
  'read-index': { id: number },
  'read-index-response': { id: number, index: orNull(number) },
  'confirm-leader': { term: number, round: number },
  'confirm-leader-response': { term: number, round: number },
};

export const REPLIES: Variants = {
  'client-reply': { ...own('client-reply'), results: list(BYTES) },
  'shared-reply': {
    ...own('shared-reply'),
    place: integer(0xffff),
    path: list(hash),
    requestDigest: hash,
    results: list(BYTES),
  },
  'read-reply': { ...own('read-reply'), result: BYTES },
  refusal: body({ code: oneOf(Object.keys(REFUSAL_REASONS)), first: u64, detail: text }),
  succession: SUCCESSION,
};

/** The messages that each hook may return. */
export function messageShapesOf(
  protocol: ProtocolName,
): Readonly<Record<'onSend' | 'onReceive' | 'onReply', Shape>> {
  const messages = protocol === 'raft' ? RAFT_MESSAGES : TANGAROA_MESSAGES;
  return {
    onSend: union('kind', messages),
    onReceive: union('kind', { ...messages, 'client-request': { request } }),
    onReply: union('kind', REPLIES),
  };
}

const key = leaf('a string or bytes', (is) => typeof is === 'string' || is instanceof Uint8Array);
const value: Shape = (is, path) => (typeof is === 'bigint' ? i64 : bytesOrCounter)(is, path);
const bytesOrCounter = leaf(
  'a string, bytes or a bigint',
  (is) => typeof is === 'string' || is instanceof Uint8Array,
);
const revision = object({ index: number, order: integer(0xffff_ffff) });
const relation = oneOf(['equal', 'not-equal', 'less', 'greater']);

const OPERATIONS: Variants = {
  put: { key, value, 'ttlMs?': number, 'expiresAtMs?': number },
  get: { key },
  delete: { key },
  increment: { key, by: i64 },
};

export const COMMAND: Shape = union('type', {
  ...OPERATIONS,
  scan: { start: key, end: orNull(key), limit: integer(0xffff_ffff) },
  transaction: {
    compares: list(
      union('type', {
        value: { key, relation, value },
        revision: { key, relation, revision },
        exists: { key, 'exists?': flag },
      }),
    ),
    then: list(union('type', OPERATIONS)),
    else: list(union('type', OPERATIONS)),
  },
});

const STORED = { value, revision, 'expiresAtMs?': number };
const OPERATION_RESULTS: Variants = {
  put: { revision },
  get: { found: orNull(object(STORED)) },
  delete: { 'existed?': flag },
  increment: { value: i64, revision },
};

export const RESULT: Shape = union('type', {
  ...OPERATION_RESULTS,
  scan: { items: list(object({ key, ...STORED })), next: orNull(key) },
  transaction: { 'succeeded?': flag, results: list(union('type', OPERATION_RESULTS)) },
  error: { code: oneOf(Object.keys(RESULT_ERRORS)), operation: orNull(integer(0xff)) },
});
