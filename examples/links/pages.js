/** The HTML pages. They escape all names and addresses, which are untrusted input. */

/** @param {string} text */
function escaped(text) {
  return text.replace(/[&<>"']/gu, (character) => `&#${character.charCodeAt(0)};`);
}

const STYLE = `body{font:1.1em/1.5 system-ui;max-width:40em;margin:2em auto;padding:0 1em;overflow-wrap:anywhere}
form{display:flex;flex-wrap:wrap;gap:.6em;align-items:end}label{flex:1 1 9em}label+label{flex-grow:3}
input{display:block;box-sizing:border-box;width:100%}input,button{font:inherit;padding:.3em .6em}
h2{font-size:1.1em;margin:1.6em 0 0}ul{margin:0;padding-left:1.2em}`;

/**
 * @param {string} title
 * @param {string} body HTML
 */
function page(title, body) {
  return `<!doctype html><html lang="en"><meta charset="utf-8">
<meta name="viewport" content="width=device-width"><title>${escaped(title)}</title>
<style>${STYLE}</style><h1>${escaped(title)}</h1>${body}</html>`;
}

/** @param {readonly (readonly string[])[]} links */
function listOf(links) {
  const lines = links.map(([name = '', url = '']) => {
    return `<li><a href="/${escaped(name)}">${escaped(name)}</a> → ${escaped(url)}`;
  });
  return `<ul>${lines.join('\n')}</ul>`;
}

/** @param {Awaited<ReturnType<import('./links.js').Links['list']>>} groups */
export function homePage(groups) {
  const lists = groups.map(({ group, links, note }) => {
    const text = note === '' && links.length === 0 ? 'No links yet.' : note;
    return `<h2>In group ${escaped(group)}</h2>${listOf(links)}<p>${escaped(text)}</p>`;
  });
  return page(
    'Short links',
    `<form method="post" action="/">
<label>Name <input name="name" required pattern="[a-z0-9\\-]{1,64}" title="a to z, 0 to 9 and -" autocapitalize="none"></label>
<label>leads to <input name="url" type="url" required maxlength="2000" placeholder="https://"></label>
<button>Save</button></form>${lists.join('\n')}`,
  );
}

/** @param {string} name @param {string} url */
export function savedPage(name, url) {
  return page('Saved', `${listOf([[name, url]])}<p><a href="/">All links</a></p>`);
}

/**
 * @param {string} title
 * @param {string} text
 */
export function messagePage(title, text) {
  return page(title, `<p>${escaped(text)}</p><p><a href="/">All links</a></p>`);
}
