/** Creates elements of the page. Names from nodes and users are inserted as text, never as markup. */

export type ElementAttributes = Readonly<Record<string, string>>;

type Content = Node | string | readonly (Node | string)[];

const SVG = 'http://www.w3.org/2000/svg';

export function htmlElement<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: ElementAttributes = {},
  ...children: readonly Content[]
): HTMLElementTagNameMap[Tag] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(fragmentOf(children));
  return element;
}

export function svgElement(
  tag: string,
  attributes: ElementAttributes = {},
  ...children: readonly Content[]
): SVGElement {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(fragmentOf(children));
  return element;
}

function fragmentOf(content: readonly Content[]): DocumentFragment {
  const fragment = document.createDocumentFragment();
  for (const child of content.flat()) fragment.append(child);
  return fragment;
}

export function elementById(id: string): HTMLElement {
  const element = document.getElementById(id);
  if (element === null) throw new Error(`the page has no #${id}`);
  return element;
}

const shown = new Map<string, string>();

/**
 * Rebuilds the element `id` only if the data in `of` has changed, so that text selections and open details survive a
 * refresh.
 */
export function renderIfChanged(
  id: string,
  of: unknown,
  make: () => readonly (Node | string)[],
): void {
  const key = JSON.stringify(of);
  if (shown.get(id) === key) return;
  shown.set(id, key);
  elementById(id).replaceChildren(fragmentOf(make()));
}
