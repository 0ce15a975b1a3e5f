/**
 * The state machine that all nodes run: who is logged in, which logins are pending, and which keys seal state tokens.
 * Every record expires, and commands delete expired ones.
 */
import { createHash } from 'node:crypto';
import { Rejected } from 'tangaroa';

/** @typedef {import('tangaroa').Context} Context */
/** @typedef {import('tangaroa').Store} Store */
/** @typedef {{ readonly until: number }} Expiring */
/** @typedef {Expiring & { readonly user: string }} Session */
/**
 * A login that begins in one browser and is confirmed in another; `claim` and `confirm` are digests of their secrets.
 *
 * @typedef {Expiring & { readonly user: string, readonly code: string, readonly claim: string, readonly confirm: string, readonly isConfirmed: boolean }} Meeting
 */
/** @typedef {Expiring & { readonly id: number, readonly since: number, readonly salt: string }} Key */

const MINUTE = 60_000;
/** These times must be the same on all nodes, like the rest of this file. */
export const TIMES = { session: 30 * MINUTE, meeting: 10 * MINUTE, key: 60 * MINUTE };
/** The most expired records that one command deletes, so that no command takes long. */
const EXPIRED_AT_ONCE = 100;

const text = new TextDecoder();

/** @param {string} secret */
export function digest(secret) {
  return createHash('sha256').update(secret).digest('hex');
}

/**
 * @param {Uint8Array | null} record
 * @returns {any}
 */
function parse(record) {
  return record === null ? null : JSON.parse(text.decode(record));
}

/**
 * Formats a number so that strings sort like numbers.
 *
 * @param {number} number
 */
function digits(number) {
  return String(number).padStart(15, '0');
}

/**
 * @param {Store} state
 * @param {string} key
 * @param {Expiring} record
 */
function putExpiring(state, key, record) {
  state.put(key, JSON.stringify(record));
  state.put(`due/${digits(record.until)}/${key}`, key);
}

/** @param {Context} context */
async function expire({ state, now }) {
  let left = EXPIRED_AT_ONCE;
  for await (const [dueKey, key] of state.scan('due/', `due/${digits(now)}`)) {
    if (left-- === 0) return;
    state.delete(dueKey);
    // The record may have been renewed. Then a later entry will delete it.
    if ((parse(state.get(key))?.until ?? Infinity) < now) state.delete(key);
  }
}

/**
 * Returns null for an expired record, which `expire` may not have reached yet.
 *
 * @param {Store} state
 * @param {string} key
 * @param {number} now
 */
function getUnexpired(state, key, now) {
  const record = parse(state.get(key));
  return record === null || record.until < now ? null : record;
}

/**
 * @param {Store} state
 * @param {string} id
 * @param {number} now
 * @returns {Meeting}
 */
function meetingOf(state, id, now) {
  const meeting = getUnexpired(state, `meeting/${id}`, now);
  if (meeting === null) throw new Rejected('over', 'this login is over: begin another one');
  return meeting;
}

/**
 * The commands. Each function gets the fields of its command. Secrets come as digests, except one that is consumed at
 * once.
 *
 * @type {Readonly<Record<string, (command: Record<string, string>, context: Context) => unknown>>}
 */
const COMMANDS = {
  /** All nodes ask for a new key when it is due, and the first request counts. */
  rotate: ({ salt = '' }, { state, now }) => {
    /** @type {Key | null} */
    const key = parse(state.get('key'));
    if (key !== null && now < key.since + TIMES.key) return key;
    const next = { id: (key?.id ?? 0) + 1, since: now, salt, until: now + 3 * TIMES.key };
    state.put('key', JSON.stringify(next));
    // Tokens sealed by older keys can be opened until they expire.
    putExpiring(state, `keys/${digits(next.id)}`, next);
    return next;
  },
  meet: ({ id, user, code, claim, confirm }, { state, now }) =>
    putExpiring(
      state,
      `meeting/${id}`,
      /** @type {Meeting} */ ({
        user,
        code,
        claim,
        confirm,
        isConfirmed: false,
        until: now + TIMES.meeting,
      }),
    ),
  confirm: ({ id = '', secret = '' }, { state, now }) => {
    const meeting = meetingOf(state, id, now);
    if (digest(secret) !== meeting.confirm) throw new Rejected('wrong', 'this is not the link');
    state.put(`meeting/${id}`, JSON.stringify({ ...meeting, isConfirmed: true }));
  },
  enter: ({ id = '', secret = '', session }, { state, now }) => {
    const { user, claim, isConfirmed } = meetingOf(state, id, now);
    if (!isConfirmed) throw new Rejected('early', 'the login is not confirmed yet');
    if (digest(secret) !== claim) throw new Rejected('wrong', 'another browser began this login');
    state.delete(`meeting/${id}`);
    putExpiring(
      state,
      `session/${session}`,
      /** @type {Session} */ ({ user, until: now + TIMES.session }),
    );
    return { user };
  },
  renew: ({ session }, { state, now }) => {
    /** @type {Session | null} */
    const found = getUnexpired(state, `session/${session}`, now);
    if (found === null) throw new Rejected('over', 'this session is over');
    putExpiring(state, `session/${session}`, { ...found, until: now + TIMES.session });
  },
  leave: ({ session }, { state }) => state.delete(`session/${session}`),
};

/** @type {import('tangaroa').Machine} */
export const sessions = {
  name: 'sessions-1',
  async apply(command, context) {
    await expire(context);
    const { type, ...fields } = parse(command);
    // Deeply nested JSON would overflow the stacks of only some nodes.
    if ([type, ...Object.values(fields)].some((field) => typeof field !== 'string'))
      throw new Rejected('invalid', 'all fields must be strings');
    const run = Object.hasOwn(COMMANDS, type) ? COMMANDS[type] : undefined;
    if (run === undefined) throw new Rejected('unknown', `there is no command ${type}`);
    return JSON.stringify(run(fields, context) ?? null);
  },

  /** Returns the record of a key; for `keys`, all valid keys. */
  async query(query, state) {
    const key = text.decode(query);
    if (key !== 'keys') return state.get(key) ?? 'null';
    const keys = [];
    for await (const [, record] of state.list('keys/')) keys.push(text.decode(record));
    return `[${keys.join()}]`;
  },
};
