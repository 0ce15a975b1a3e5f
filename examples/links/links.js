/** Short links, stored in several groups of nodes. Each group is a separate cluster. */
import { createHash } from 'node:crypto';
import { TangaroaError } from 'tangaroa';

/** @typedef {import('tangaroa').TangaroaClient} Client */
/** @typedef {{ readonly name: string, readonly client: Client }} Group */

/** A user waits for the page, so this is short. But a faulty leader could fail shorter calls, and keep its term. */
const CALL = { timeoutMs: 7_000 };
const LISTED_MAX = 100;

/** @param {unknown} value */
const textOf = (value) => (value instanceof Uint8Array ? new TextDecoder().decode(value) : null);

/**
 * The group that stores a key. All web servers must find the same one, now and later. So the number of groups must not
 * change: with another number, most keys would belong to other groups.
 *
 * @template Group
 * @param {string} key
 * @param {readonly Group[]} groups
 */
export function groupOf(key, groups) {
  const number = createHash('sha256').update(key).digest().readUInt32BE();
  const group = groups[number % groups.length];
  if (group === undefined) throw new RangeError('there are no groups');
  return group;
}

/** A group does not answer at present. */
export class Unavailable extends Error {}

/**
 * @template Answer
 * @param {Group} group
 * @param {(client: Client) => Promise<Answer>} question
 */
async function ask({ name, client }, question) {
  try {
    return await question(client);
  } catch (error) {
    if (!(error instanceof TangaroaError && error.retryable)) throw error;
    const missing = error.missing.map(({ node }) => node).join(' and ');
    const reason = missing === '' ? 'does not answer in time' : `has no quorum without ${missing}`;
    // The group may still execute a request that it has received.
    const effect = error.outcome === 'unknown' ? ' Your link may be saved all the same.' : '';
    throw new Unavailable(`Group ${name} ${reason}.${effect}`, { cause: error });
  }
}

export class Links {
  #groups;

  /** @param {readonly Group[]} groups */
  constructor(groups) {
    this.#groups = groups;
  }

  /**
   * The address behind a name, or null. A quorum of the group answers, so a link that any web server has saved is found
   * at once, although some nodes may not have it yet.
   *
   * @param {string} name
   */
  async find(name) {
    const group = groupOf(name, this.#groups);
    const { value } = await ask(group, (client) => client.get(name, CALL));
    return textOf(value);
  }

  /**
   * Saves a link if its name is free, and returns the address behind the name afterwards. If two users want the same
   * name at the same time, one gets it. A transaction can use the keys of one group only; this one needs a single key.
   *
   * @param {string} name
   * @param {string} url
   */
  async claim(name, url) {
    const group = groupOf(name, this.#groups);
    const { results } = await ask(group, (client) =>
      client.transaction(
        {
          if: [{ key: name, exists: false }],
          then: [{ type: 'put', key: name, value: url }],
          else: [{ type: 'get', key: name }],
        },
        CALL,
      ),
    );
    const [found] = results;
    return found?.type === 'get' ? textOf(found.value) : url;
  }

  /** The first links of each group. If a group is not available, the page still lists the others. */
  async list() {
    const options = { ...CALL, limit: LISTED_MAX };
    return Promise.all(
      this.#groups.map(async (group) => {
        try {
          const { items, next } = await ask(group, (client) => client.scanPage({}, options));
          const links = items.map(({ key, value }) => [textOf(key) ?? '', textOf(value) ?? '']);
          return { group: group.name, links, note: next === null ? '' : '… and more.' };
        } catch (error) {
          if (!(error instanceof Unavailable)) throw error;
          return { group: group.name, links: [], note: error.message };
        }
      }),
    );
  }
}
