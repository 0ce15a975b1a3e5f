/** Builds HTML and SVG elements as strings. All escaping of text happens in this file. */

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

/** Strings are escaped, and `Markup` is inserted as it is. */
export type MarkupContent = string | number | Markup | readonly (string | number | Markup)[];

export function escapeHtml(text: string): string {
  return text.replaceAll(/[&<>"']/gu, (character) => ENTITIES[character] ?? '');
}

function contentOf(content: MarkupContent): string {
  if (typeof content === 'string') return escapeHtml(content);
  if (typeof content === 'number') return rounded(content);
  if ('markup' in content) return content.markup;
  return content.map(contentOf).join('');
}

/** A hundredth of a pixel is enough. */
function rounded(value: number): string {
  return String(Math.round(value * 100) / 100);
}

/** Omits attributes whose value is undefined. */
export function element(
  name: string,
  attributes: Readonly<Record<string, string | number | undefined>>,
  content: MarkupContent = [],
): Markup {
  const written = Object.entries(attributes).flatMap(([key, value]) => {
    if (value === undefined) return [];
    return [` ${key}="${typeof value === 'number' ? rounded(value) : escapeHtml(value)}"`];
  });
  return { markup: `<${name}${written.join('')}>${contentOf(content)}</${name}>` };
}

export function svgText(
  x: number,
  y: number,
  text: string,
  attributes: Readonly<Record<string, string | number>> = {},
): Markup {
  return element('text', { x, y, ...attributes }, text);
}

/** Returns the HTML of a legend, or an empty string for fewer than two series. */
export function htmlLegend(
  names: readonly { name: string; color: number; dashed?: boolean }[],
): string {
  const entries = names.map(({ name, color, dashed = false }) =>
    element('span', { class: `series-${color}${dashed ? ' dashed' : ''}` }, name),
  );
  return entries.length < 2 ? '' : element('div', { class: 'legend' }, entries).markup;
}

/** Returns the `d` attribute of a path with straight lines between the points. */
export function svgPathData(points: readonly (readonly [number, number])[]): string {
  return points.map(([x, y], at) => `${at === 0 ? 'M' : 'L'}${rounded(x)} ${rounded(y)}`).join('');
}
