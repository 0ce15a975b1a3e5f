/** Creates elements as text. Only this file escapes text from outside. */

const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&quot;',
  "'": '&#39;',
};

/** Markup that needs no more escaping. */
export interface Markup {
  readonly markup: string;
}

/** plain text is escaped */
export type Content = string | number | Markup | readonly (string | number | Markup)[];

export function escapeText(text: string): string {
  return text.replaceAll(/[&<>"']/gu, (character) => ENTITIES[character] ?? '');
}

function contentOf(content: Content): string {
  if (typeof content === 'string') return escapeText(content);
  if (typeof content === 'number') return rounded(content);
  if ('markup' in content) return content.markup;
  return content.map(contentOf).join('');
}

/** A hundredth of a pixel is enough. */
function rounded(value: number): string {
  return String(Math.round(value * 100) / 100);
}

/** @param attributes those that are undefined are left out */
export function element(
  name: string,
  attributes: Readonly<Record<string, string | number | undefined>>,
  content: Content = [],
): Markup {
  const written = Object.entries(attributes).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [` ${key}="${typeof value === 'number' ? rounded(value) : escapeText(value)}"`];
  });
  return { markup: `<${name}${written.join('')}>${contentOf(content)}</${name}>` };
}

export function label(
  x: number,
  y: number,
  text: string,
  attributes: Readonly<Record<string, string | number>> = {},
): Markup {
  return element('text', { x, y, ...attributes }, text);
}

/**
 * A legend of names and colours, if there are several.
 *
 * @returns HTML
 */
export function legendOf(
  names: readonly { name: string; color: number; dashed?: boolean }[],
): string {
  const told = names.map(({ name, color, dashed = false }) =>
    element('span', { class: `series-${color}${dashed ? ' dashed' : ''}` }, name),
  );
  return told.length < 2 ? '' : element('div', { class: 'legend' }, told).markup;
}

/** @returns of a path, straight from one to the next */
export function pathThrough(points: readonly (readonly [number, number])[]): string {
  return points.map(([x, y], at) => `${at === 0 ? 'M' : 'L'}${rounded(x)} ${rounded(y)}`).join('');
}
