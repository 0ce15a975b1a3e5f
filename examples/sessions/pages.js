/** The HTML pages. They escape all names, which are untrusted input. */

/** @param {string} text */
function escaped(text) {
  return text.replace(/[&<>"']/gu, (character) => `&#${character.charCodeAt(0)};`);
}

/**
 * @param {string} title
 * @param {string} body HTML
 */
function page(title, body) {
  return `<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><title>${escaped(title)}</title>
<style>body{font:1.1em/1.5 system-ui;max-width:34em;margin:3em auto;padding:0 1em}code{font-size:2em}</style>
<h1>${escaped(title)}</h1>${body}</html>`;
}

/** @param {string} node */
export function loginPage(node) {
  return page(
    'Log in',
    `<form method="post" action="/login"><label>Name <input name="user" required maxlength="64" autofocus></label>
<button>Send me a link</button></form><p>Served by ${escaped(node)}.</p>`,
  );
}

/**
 * The page reloads when its session ends. A browser opens only six connections to a server, so the tabs take turns with
 * a lock, which each holds until it reloads or closes.
 *
 * @param {{ user: string, visits: number, node: string, key: number }} shown
 */
export function homePage({ user, visits, node, key }) {
  return page(
    `Kia ora, ${user}`,
    `<p>This is visit ${visits}. Only your browser remembers that, in a token that ${escaped(node)}
has just sealed again with key ${key}. Any other node can open it.</p>
<form method="post" action="/logout"><button>Log out</button></form>
<script type="module">
navigator.locks.request('events', () => new Promise(() => {
  new EventSource('/events').onmessage = () => location.reload();
}));
</script>`,
  );
}

/**
 * The page of the first browser. It continues automatically once the link was opened in any browser.
 *
 * @param {{ code: string, wait: string, next: string }} shown
 */
export function waitPage({ code, wait, next }) {
  return page(
    'Open the link that you were sent',
    `<p>On this device or another. It will show this number:</p><p><code>${escaped(code)}</code></p>
<script type="module">
const [wait, next] = ${JSON.stringify([wait, next]).replaceAll('<', '\\u003c')};
for (;;) {
  const answer = await fetch(wait).catch(() => null);
  if (answer?.status === 200) break;
  if (answer?.status === 410) { document.body.append('This login is over. Begin another one.'); throw 0; }
  if (answer === null) await new Promise((resolve) => setTimeout(resolve, 1000));
}
location.replace(next);
</script>`,
  );
}

/** @param {{ user: string, code: string }} shown */
export function confirmPage({ user, code }) {
  return page(
    `Log in as ${user}?`,
    `<p>Only if the browser where you began shows this number:</p><p><code>${escaped(code)}</code></p>
<form method="post"><button>Yes, that is me</button></form>`,
  );
}

/**
 * @param {string} title
 * @param {string} text
 */
export function messagePage(title, text) {
  return page(title, `<p>${escaped(text)}</p>`);
}
