/** The HTML pages. They escape names, because strangers have chosen them. */

/** @param {string} text */
function escaped(text) {
  return text.replace(/[&<>"']/gu, (character) => `&#${character.charCodeAt(0)};`);
}

/**
 * Loads the page again when somebody else is logged in than it shows. A browser opens only six connections to a server, so
 * one tab holds the stream of events and forwards them. A new page makes it reconnect, because the cookie may have changed.
 */
export const SCRIPT = `
const tabs = new BroadcastChannel('login');
let events = null;
function show(data) {
  if ((JSON.parse(data) ?? '') !== document.body.dataset.user) location.assign('/');
}
function connect() {
  events?.close();
  events = new EventSource('/events');
  events.onmessage = ({ data }) => {
    tabs.postMessage(data);
    show(data);
  };
}
tabs.onmessage = ({ data }) => {
  if (data !== 'new page') show(data);
  else if (events !== null) connect();
};
tabs.postMessage('new page');
// The tab keeps the lock until it closes.
navigator.locks.request('events', () => new Promise(connect));
`;

/**
 * @param {string} title
 * @param {string} body HTML
 * @param {string} user the one whom the page shows as logged in; empty for nobody
 */
function page(title, body, user = '') {
  return `<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><title>${escaped(title)}</title>
<style>body{font:1.1em/1.5 system-ui;max-width:34em;margin:3em auto;padding:0 1em}code{font-size:1.6em}</style>
<script type="module" src="/page.js"></script>
<body data-user="${escaped(user)}"><h1>${escaped(title)}</h1>${body}</body></html>`;
}

/** @param {string} server */
export function loginPage(server) {
  return page(
    'Who are you?',
    `<form method="post" action="/login"><button>Log in</button></form><p>Served by ${server}.</p>`,
  );
}

/** @param {string} code */
export function codePage(code) {
  return page(
    'Confirm this login',
    `<p>Enter this code in the other program, within five minutes:</p><p><code>${code}</code></p>
<p>This page goes on by itself.</p><meta http-equiv="refresh" content="300; url=/">`,
  );
}

/**
 * @param {string} user
 * @param {string} server
 */
export function homePage(user, server) {
  return page(
    `Kia ora, ${user}`,
    `<p>Served by ${server}. Log out on any server, and all your pages know it at once.</p>
<form method="post" action="/logout"><button>Log out</button></form>`,
    user,
  );
}

/**
 * @param {string} title
 * @param {string} text
 */
export function messagePage(title, text) {
  return page(title, `<p>${escaped(text)}</p>`);
}
