/** Converts a route of the page to a URL fragment, and back. A link reproduces the same run for everybody. */
import { shown } from '../../../base/text.ts';
import { attacksIn } from '../../simulator/adversary/drawing.ts';
import type { Fixed } from '../../simulator/plan.ts';
import { FEATURES } from '../../simulator/features.ts';
import { NOTHING_FIXED } from '../../simulator/plan.ts';
import { PROFILES } from '../../simulator/protocol-profiles.ts';
import { isProtocolName } from '../../../wire/protocol.ts';
import { actionText, readAction } from './action-text.ts';
import type { Setup, TimedAction } from './setup.ts';
import { nodeNames, NODES } from './setup.ts';

export type Place =
  | { readonly type: 'lesson'; readonly name: string }
  | {
      readonly type: 'run';
      readonly setup: Setup;
      readonly actions: readonly TimedAction[];
      /** The moment that the page shows. */
      readonly atMs: number;
    }
  /** A seed of `npm run sim`, with its options. */
  | { readonly type: 'seed'; readonly seed: number; readonly fixed: Fixed };

export class LinkError extends Error {
  override readonly name = 'PlaygroundLinkError';
}

/** The latest time that a link may name. It is limited because the page must simulate the run up to it. */
const LINK_MS_MAX = 3_600_000;
const ACTIONS_MAX = 200;
const SEED_MAX = 2 ** 32 - 1;

export function linkTo(place: Place): string {
  const words = new URLSearchParams();
  if (place.type === 'lesson') words.set('lesson', place.name);
  else if (place.type === 'seed') describeSeed(words, place.seed, place.fixed);
  else {
    words.set('seed', `${place.setup.seed}`);
    words.set('nodes', `${place.setup.nodes}`);
    for (const { atMs, action } of place.actions)
      words.append('do', `${atMs} ${actionText(action)}`);
    words.set('at', `${place.atMs}`);
  }
  return `#${words.toString()}`;
}

/**
 * Returns null if the fragment is empty.
 * @throws PlaygroundLinkError
 */
export function readLink(hash: string): Place | null {
  const words = new URLSearchParams(hash.replace(/^#/u, ''));
  if ([...words].length === 0) return null;
  const lesson = words.get('lesson');
  if (lesson !== null) return { type: 'lesson', name: lesson };
  if (words.has('sim')) return readSeed(words);
  const seed = readNumber(words, 'seed', { max: SEED_MAX });
  const nodes = readNumber(words, 'nodes', { ...NODES, otherwise: NODES.usual });
  const setup = { seed, nodes };
  const actions = words.getAll('do').map((text) => readTimed(text, setup));
  if (actions.length > ACTIONS_MAX) throw new LinkError(`more than ${ACTIONS_MAX} actions`);
  if (actions.some(({ atMs }, i) => atMs < (actions[i - 1]?.atMs ?? 0)))
    throw new LinkError('actions are not in the order of their times');
  const lastMs = actions.at(-1)?.atMs ?? 0;
  const atMs = readNumber(words, 'at', { max: LINK_MS_MAX, otherwise: lastMs });
  return { type: 'run', setup, actions, atMs };
}

function readTimed(text: string, setup: Setup): TimedAction {
  const [, time = '', rest = ''] = /^(\d{1,7}) (.+)$/su.exec(text) ?? [];
  const action = readAction(rest, nodeNames(setup));
  if (action === null || Number(time) > LINK_MS_MAX)
    throw new LinkError(`no such action: “${shown(text, 60)}”`);
  return { atMs: Number(time), action };
}

interface Range {
  readonly min?: number;
  readonly max: number;
  /** The default of a value that the link may omit. */
  readonly otherwise?: number;
}

function readNumber(words: URLSearchParams, name: string, range: Range): number {
  const text = words.get(name);
  if (text === null && range.otherwise !== undefined) return range.otherwise;
  const { min = 0, max } = range;
  const value = Number(text);
  if (text !== null && /^\d+$/u.test(text) && value >= min && value <= max) return value;
  const said = text === null ? 'is missing' : `is “${shown(text, 20)}”`;
  throw new LinkError(`“${name}” ${said}; it is a number from ${min} to ${max}`);
}

const NUMBERS = { nodes: 7, traitors: 6, storm: 40, delay: 2_000 } as const;

function describeSeed(words: URLSearchParams, seed: number, fixed: Fixed): void {
  words.set('sim', `${seed}`);
  if (fixed.protocol !== 'tangaroa') words.set('protocol', fixed.protocol);
  const numbers = {
    nodes: fixed.nodes,
    traitors: fixed.traitors,
    storm: fixed.stormMs === null ? null : fixed.stormMs / 1_000,
    delay: fixed.healedDelayMs,
  };
  for (const [name, value] of Object.entries(numbers))
    if (value !== null) words.set(name, `${value}`);
  if (fixed.attacks !== null) words.set('attacks', fixed.attacks.join(','));
  if (fixed.changes) words.set('changes', '');
  if (fixed.snapshots) words.set('snapshots', '');
  if (fixed.without.length > 0) words.set('without', fixed.without.join(','));
}

function readSeed(words: URLSearchParams): Place {
  const protocol = words.get('protocol') ?? 'tangaroa';
  if (!isProtocolName(protocol)) throw new LinkError(`no protocol “${shown(protocol, 20)}”`);
  const known = attacksIn(PROFILES[protocol].arsenal).map(({ name }) => name);
  const maybe = (name: keyof typeof NUMBERS): number | null =>
    words.has(name) ? readNumber(words, name, { max: NUMBERS[name] }) : null;
  const storm = maybe('storm');
  const nodes = maybe('nodes');
  const traitors = maybe('traitors');
  if (nodes === 0 || (nodes !== null && traitors !== null && traitors >= nodes))
    throw new LinkError('there must be an honest node');
  const fixed: Fixed = {
    ...NOTHING_FIXED,
    protocol,
    nodes,
    traitors,
    stormMs: storm === null ? null : storm * 1_000,
    healedDelayMs: maybe('delay'),
    attacks: words.has('attacks') ? readNames(words, 'attacks', known) : null,
    without: words.has('without')
      ? readNames(words, 'without', [...known, ...Object.keys(FEATURES)])
      : [],
    changes: words.has('changes'),
    snapshots: words.has('snapshots'),
  };
  return { type: 'seed', seed: readNumber(words, 'sim', { max: SEED_MAX }), fixed };
}

function readNames(
  words: URLSearchParams,
  name: string,
  known: readonly string[],
): readonly string[] {
  const names = (words.get(name) ?? '').split(',');
  const unknown = names.find((each) => !known.includes(each));
  if (unknown === undefined) return names;
  throw new LinkError(`“${name}” names “${shown(unknown, 30)}”, which the simulator does not have`);
}
