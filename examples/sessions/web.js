/** The web server of one node. All of them do the same, but a login waits at the one where it began. */
import { randomBytes, randomInt } from 'node:crypto';
import { createServer } from 'node:http';
import { TangaroaError } from 'tangaroa';
import { digest, TIMES } from './machine.js';
import { confirmPage, homePage, loginPage, messagePage, waitPage } from './pages.js';
import { open, seal } from './tokens.js';

/** @typedef {import('node:http').IncomingMessage} Request */
/** @typedef {import('node:http').ServerResponse} Response */
/** @typedef {{ status?: number, html?: string, location?: string, cookie?: string }} Reply */
/**
 * @typedef {object} Site
 * @property {string} node
 * @property {string} home the URL of the whole site, behind the load balancer
 * @property {string} sticky the URL that always leads to this node
 * @property {Uint8Array} secret shared by all web servers; see `tokens.js`
 * @property {import('tangaroa').TangaroaClient} client
 * @property {import('tangaroa').RunningNode} replica the node on this machine
 * @property {(user: string, link: string) => void} mail
 */

const COOKIE = 'state';
const WAIT_MS = 20_000;
const BODY_BYTES_MAX = 4_096;
const text = new TextDecoder();

/** @param {Request} request */
async function formOf(request) {
  let body = '';
  for await (const part of request) {
    body += part;
    if (body.length > BODY_BYTES_MAX) break;
  }
  return new URLSearchParams(body.slice(0, BODY_BYTES_MAX));
}

/** @param {Request} request */
function tokenOf({ headers }) {
  const cookies = (headers.cookie ?? '').split('; ').map((each) => each.split('='));
  return cookies.find(([name]) => name === COOKIE)?.[1] ?? '';
}

function newSecret() {
  return randomBytes(16).toString('hex');
}

/** @param {string} token */
function cookieOf(token) {
  const seconds = token === '' ? 0 : TIMES.session / 1_000;
  // Add `Secure` if the server is behind TLS.
  return `${COOKIE}=${token}; Path=/; HttpOnly; SameSite=Lax; Max-Age=${seconds}`;
}

export class Web {
  /** @type {readonly import('./machine.js').Key[]} */
  #keys = [];
  #site;

  /** @param {Site} site */
  constructor(site) {
    this.#site = site;
  }

  /** @param {Record<string, string>} command */
  async #propose(command) {
    const { result } = await this.#site.client.propose(JSON.stringify(command));
    return JSON.parse(text.decode(result));
  }

  /**
   * Reads the newest value from the cluster, so a user who has logged out on another server is logged out here, too.
   *
   * @param {string} key
   */
  async #read(key) {
    const { result } = await this.#site.client.read(key);
    const record = JSON.parse(text.decode(result));
    // A query has no time, so it also returns an expired record that no command has deleted yet.
    return record?.until < Date.now() ? null : record;
  }

  /**
   * Yields a record now and after each change, until the signal fires. The local node only triggers the reads: it may
   * lag, so a quorum provides each value.
   *
   * @param {string} key
   * @param {AbortSignal} signal
   */
  async *#watch(key, signal) {
    const { replica, client } = this.#site;
    let wake = () => {};
    const unsubscribe = replica.watch(() => wake());
    signal.addEventListener('abort', () => wake(), { once: true });
    try {
      let record = null;
      while (!signal.aborted) {
        const progressed = new Promise((resolve) => (wake = () => resolve(null)));
        if (record === null || text.decode((await replica.read(key)).result) !== record) {
          record = text.decode((await client.read(key)).result);
          yield JSON.parse(record);
        }
        await progressed;
      }
    } finally {
      unsubscribe();
    }
  }

  /** Asks the cluster to rotate the key if it is due, and reads the current keys. */
  async refreshKeys() {
    await this.#propose({ type: 'rotate', salt: randomBytes(32).toString('base64url') });
    this.#keys = await this.#read('keys');
  }

  get #newestKey() {
    const newest = this.#keys.at(-1);
    if (newest === undefined) throw new Error('the keys are not known yet');
    return newest;
  }

  /** @param {string} token */
  async #stateOf(token) {
    // Another node has sealed the token with a key that this one does not know yet.
    if (Number.parseInt(token, 10) > this.#newestKey.id) await this.refreshKeys();
    return open(token, this.#site.secret, this.#keys);
  }

  /** @param {Request} request */
  async #home(request) {
    const { node, secret } = this.#site;
    const state = await this.#stateOf(tokenOf(request));
    const session = state === null ? null : await this.#read(`session/${state.session}`);
    if (session === null) return { html: loginPage(node) };
    // Renews the session when half of its time is over.
    if (session.until - Date.now() < TIMES.session / 2)
      await this.#propose({ type: 'renew', session: state.session });
    const visits = state.visits + 1;
    const key = this.#newestKey;
    return {
      html: homePage({ user: session.user, visits, node, key: key.id }),
      cookie: cookieOf(seal({ ...state, visits }, secret, key)),
    };
  }

  /** @param {Request} request */
  async #login(request) {
    const user = (await formOf(request)).get('user')?.trim() ?? '';
    if (user === '')
      return { status: 400, html: messagePage('Who are you?', 'A name is missing.') };
    const { sticky, mail } = this.#site;
    const [id, claim, confirm] = [newSecret(), newSecret(), newSecret()];
    const code = String(randomInt(10, 100));
    await this.#propose({
      type: 'meet',
      id,
      user,
      code,
      claim: digest(claim),
      confirm: digest(confirm),
    });
    mail(user, `${sticky}/open/${id}?secret=${confirm}`);
    return { location: `${sticky}/wait/${id}?secret=${claim}` };
  }

  /**
   * The page on which a login waits, in the browser that began it.
   *
   * @param {string} id
   * @param {string} secret
   */
  async #wait(id, secret) {
    const meeting = await this.#meetingOf(id);
    const { home, sticky } = this.#site;
    const next = `${home}/enter/${id}?secret=${encodeURIComponent(secret)}`;
    return { html: waitPage({ code: meeting.code, wait: `${sticky}/confirmed/${id}`, next }) };
  }

  /**
   * Answers when the login is confirmed, or after a timeout.
   *
   * @param {string} id
   */
  async #confirmed(id) {
    for await (const meeting of this.#watch(`meeting/${id}`, AbortSignal.timeout(WAIT_MS))) {
      if (meeting === null) return { status: 410 };
      if (meeting.isConfirmed) return { status: 200 };
    }
    return { status: 202 };
  }

  /**
   * Serves the link that was sent, in any browser. Mail programs may open links, so a GET changes nothing.
   *
   * @param {Request} request
   * @param {string} id
   * @param {string} secret
   */
  async #open(request, id, secret) {
    const meeting = await this.#meetingOf(id);
    if (request.method !== 'POST') return { html: confirmPage(meeting) };
    await this.#propose({ type: 'confirm', id, secret });
    return { html: messagePage('Thank you', 'Go on in the browser where you began.') };
  }

  /**
   * @param {string} id
   * @param {string} secret
   */
  async #enter(id, secret) {
    const session = newSecret();
    await this.#propose({ type: 'enter', id, secret, session });
    const token = seal({ session, visits: 0 }, this.#site.secret, this.#newestKey);
    return { location: '/', cookie: cookieOf(token) };
  }

  /** @param {Request} request */
  async #logout(request) {
    const state = await this.#stateOf(tokenOf(request));
    if (state !== null) await this.#propose({ type: 'leave', session: state.session });
    return { location: '/', cookie: cookieOf('') };
  }

  /**
   * Sends a server-sent event when the session ends, by a logout on any server or by expiry.
   *
   * @param {Request} request
   * @param {Response} response
   */
  async #notifyOfEnd(request, response) {
    const closed = new AbortController();
    response.once('close', () => closed.abort());
    response.writeHead(200, { 'Content-Type': 'text/event-stream', 'Cache-Control': 'no-store' });
    response.flushHeaders();
    const state = await this.#stateOf(tokenOf(request));
    if (state !== null)
      for await (const session of this.#watch(`session/${state.session}`, closed.signal))
        if (session === null) break;
    response.end('data: ended\n\n');
  }

  /**
   * @param {string} id
   * @returns {Promise<import('./machine.js').Meeting>}
   */
  async #meetingOf(id) {
    const meeting = await this.#read(`meeting/${id}`);
    if (meeting === null) throw new Gone('This login is over: begin another one.');
    return meeting;
  }

  /**
   * @param {Request} request
   * @returns {Promise<Reply>}
   */
  async #answer(request) {
    const { pathname, searchParams } = new URL(request.url ?? '/', this.#site.home);
    const [, what, id = ''] = pathname.split('/');
    const secret = searchParams.get('secret') ?? '';
    switch (`${request.method} /${what}`) {
      case 'GET /':
        return this.#home(request);
      case 'POST /login':
        return this.#login(request);
      case 'GET /wait':
        return this.#wait(id, secret);
      case 'GET /confirmed':
        return this.#confirmed(id);
      case 'GET /open':
      case 'POST /open':
        return this.#open(request, id, secret);
      case 'GET /enter':
        return this.#enter(id, secret);
      case 'POST /logout':
        return this.#logout(request);
      default:
        return { status: 404, html: messagePage('Not found', 'There is no such page.') };
    }
  }

  /**
   * @param {Request} request
   * @returns {Promise<Reply>}
   */
  async #safely(request) {
    try {
      return await this.#answer(request);
    } catch (error) {
      if (error instanceof Gone)
        return { status: 410, html: messagePage('Too late', error.message) };
      const rejection = error instanceof TangaroaError ? error.rejection : null;
      if (rejection !== null) return { status: 403, html: messagePage('No', rejection.text) };
      console.error(error);
      return { status: 503, html: messagePage('Busy', 'Try again in a moment.') };
    }
  }

  /** @param {number} port */
  async listen(port) {
    const server = createServer(async (request, response) => {
      if (request.url === '/events') {
        // After an error, such as a lost quorum, the browser reconnects.
        await this.#notifyOfEnd(request, response).catch(() => response.destroy());
        return;
      }
      const { status = 200, html = '', location, cookie } = await this.#safely(request);
      response.statusCode = location === undefined ? status : 303;
      response.setHeader('Content-Type', 'text/html; charset=utf-8');
      response.setHeader('Cache-Control', 'no-store');
      response.setHeader('Referrer-Policy', 'no-referrer');
      if (location !== undefined) response.setHeader('Location', location);
      if (cookie !== undefined) response.setHeader('Set-Cookie', cookie);
      response.end(html);
    });
    await new Promise((resolve) => server.listen(port, '127.0.0.1', () => resolve(null)));
    return server;
  }
}

class Gone extends Error {}
