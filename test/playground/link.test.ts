/** Tests that a link restores its run, and that any other text there is refused with a reason or is a run. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  PlaygroundLinkError,
  formatPageRoute,
  parsePageRoute,
  type PageRoute,
} from '../../scripts/playground/run/link.ts';
import {
  CLIENT_NAMES,
  allNodeNames,
  PLAYGROUND_INPUT_LIMITS,
  type PlaygroundAction,
  type PlaygroundSetup,
} from '../../scripts/playground/run/setup.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';

const setup: PlaygroundSetup = { seed: 41, nodes: 4 };
const node = fc.constantFrom(...allNodeNames(setup));
const two = fc.uniqueArray(node, { minLength: 2, maxLength: 2 }).map(([a, b]) => [a!, b!] as const);
const characters = (max: number): fc.Arbitrary<string> =>
  fc
    .string({ unit: 'grapheme', minLength: 1, maxLength: max })
    .filter((text) => [...text].length <= max);
const key = characters(PLAYGROUND_INPUT_LIMITS.keyMax).filter((text) => !/\s/u.test(text));
const value = characters(PLAYGROUND_INPUT_LIMITS.valueMax).filter((text) => text.trim() === text);
const client = fc.constantFrom(...CLIENT_NAMES);
const asked = fc.option(node);

const action: fc.Arbitrary<PlaygroundAction> = fc.oneof(
  fc.record({ type: fc.constant('write' as const), client, node: asked, key, value }),
  fc.record({ type: fc.constant('read' as const), client, node: asked, key }),
  fc.record({
    type: fc.constantFrom('kill', 'restart', 'honest', 'add', 'standby', 'remove'),
    node,
  }),
  fc.record({ type: fc.constantFrom('cut', 'mend', 'slow', 'replace'), nodes: two }),
  fc.record({ type: fc.constant('split' as const), nodes: fc.uniqueArray(node, { minLength: 1 }) }),
  fc.constant({ type: 'heal' as const }),
  fc.record({
    type: fc.constantFrom('lie', 'end'),
    node,
    attacks: fc.record({
      raft: fc.constantFrom(null, 'usurp'),
      tangaroa: fc.constantFrom(null, 'equivocate'),
    }),
  }),
);

test('a link restores its run', async () => {
  const timed = fc.record({ atMs: fc.nat(60_000), action });
  await fc.assert(
    fc.property(fc.array(timed, { maxLength: 8 }), fc.nat(60_000), (some, atMs) => {
      const actions = some.sort((a, b) => a.atMs - b.atMs);
      const place: PageRoute = { type: 'run', setup, actions, atMs };
      expect(parsePageRoute(formatPageRoute(place))).toEqual(place);
    }),
  );
});

test.for<PageRoute>([
  { type: 'lesson', name: 'same-lie', step: 3, atMs: 812 },
  { type: 'run', setup, actions: [], atMs: 812, isPaused: true },
  { type: 'seed', seed: 3, fixed: NO_PLAN_OVERRIDES, atMs: 812, isPaused: true },
])('a link to a $type restores its moment', (place) => {
  expect(parsePageRoute(formatPageRoute(place))).toEqual(place);
});

test('a value may have several lines', () => {
  for (const lines of ['a\nb', 'a\u2028b']) {
    const who = { client: CLIENT_NAMES[0], node: null };
    const write = { type: 'write', ...who, key: 'k', value: lines } as const;
    const place: PageRoute = { type: 'run', setup, actions: [{ atMs: 0, action: write }], atMs: 0 };
    expect(parsePageRoute(formatPageRoute(place))).toEqual(place);
  }
});

test('links restore lessons, and seeds with the options of npm run sim', () => {
  const fixed = {
    ...NO_PLAN_OVERRIDES,
    nodes: 4,
    traitors: 1,
    attacks: ['equivocate', 'echo'],
    stormMs: 4_000,
    healedDelayMs: 20,
    snapshots: true,
    without: ['loss'],
  };
  for (const place of [
    { type: 'lesson', name: 'same-lie' },
    { type: 'seed', seed: 402, fixed: NO_PLAN_OVERRIDES },
    { type: 'seed', seed: 3, fixed },
  ] as const)
    expect(parsePageRoute(formatPageRoute(place))).toEqual(place);
  expect(parsePageRoute('')).toBeNull();
});

test('any other text is refused with a reason', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string(),
        fc.string().map((text) => `seed=1&do=0 ${text}`),
      ),
      (text) => {
        try {
          parsePageRoute(`#${text}`);
        } catch (error) {
          expect(error).toBeInstanceOf(PlaygroundLinkError);
        }
      },
    ),
  );
  expect(() => parsePageRoute('#seed=1&do=5 kill n9')).toThrow('no such action: “5 kill n9”');
  expect(() => parsePageRoute('#seed=x')).toThrow(
    '“seed” is “x”; it must be a number from 0 to 4294967295',
  );
  expect(() => parsePageRoute('#seed=1&do=9 heal&do=8 heal')).toThrow('not in chronological order');
  expect(() => parsePageRoute('#sim=1&attacks=kindness')).toThrow(
    'which the simulator does not have',
  );
  expect(() => parsePageRoute('#sim=1&nodes=3&traitors=3')).toThrow('there must be an honest node');
});
