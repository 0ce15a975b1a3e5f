/** Runs a scenario. The same text always has the same result. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { InvariantViolation } from '../simulator/checkers/checker.ts';
import { OUTCOME_INDENT, parseScenario, type ScenarioLine } from './language.ts';
import { describeNode, groupEvents } from './print.ts';
import { ImpossibleActionError, ScriptError } from './tokenizer.ts';
import { ScenarioCluster, type ScenarioEvent } from './cluster.ts';

/** For a line that failed, the error shows this many events, and the state of the nodes. */
const NEWS_MAX = 40;

/**
 * Runs a script, and returns it with the outcome below each line, in the format of the file. Throws an
 * `InvariantViolation` if an invariant, an `assert` or the liveness check fails, and a `ScriptError` if the script is
 * wrong. Both name file and line.
 */
export function runScenario(text: string, name: string): string {
  const scenario = parseScenario(text, name);
  const { lines } = scenario;
  const isSetting = ({ command }: ScenarioLine): boolean =>
    command === null || command.act === null || command.turns !== undefined;
  const begins = lines.findIndex((line) => !isSetting(line));
  // A node that is a traitor from the beginning never has a core.
  const turned = lines.slice(0, begins).flatMap(({ command }) => command?.turns ?? []);
  const world = new ScenarioCluster(scenario, turned);
  const printed = new Map<NodeId, string>();
  const output = lines.flatMap((line, i) =>
    i < begins || line.command === null
      ? [line.text]
      : [
          line.text,
          ...carryOut(world, line, name, printed).map((news) => `${OUTCOME_INDENT}${news}`),
        ],
  );
  return `${output.join('\n')}\n`;
}

/** Carries out a line, and returns its outcome. */
function carryOut(
  world: ScenarioCluster,
  { number, text, command }: ScenarioLine,
  name: string,
  printed: Map<NodeId, string>,
): readonly string[] {
  try {
    command?.act?.(world);
    world.check();
    if (command?.verb === 'live') return groupEvents(world.events);
    const news = newsOf(world, printed);
    return command?.verb === 'begin' ? [] : news;
  } catch (error) {
    const news = newsOf(world, printed).slice(-NEWS_MAX);
    throw located(error, [`${name}:${number}: ${text.trim()}`, ...news].join('\n    '));
  }
}

function located(error: unknown, where: string): unknown {
  if (!(error instanceof Error)) return error;
  if (error instanceof InvariantViolation) {
    error.message = `${error.message}\n  at ${where}`;
    return error;
  }
  if (error instanceof ScriptError || error instanceof ImpossibleActionError)
    return new ScriptError(`${error.message}\n  at ${where}`);
  // A core that fails one of its own assertions has crashed.
  return new InvariantViolation('running', `${error.message}\n  at ${where}`);
}

/** The events, and the new state of every node whose state has changed. */
function newsOf({ events, honestNodes, book }: ScenarioCluster, printed: Map<NodeId, string>) {
  const places: ScenarioEvent[] = [];
  for (const node of honestNodes) {
    const what = describeNode(node, book);
    if (printed.get(node.id) !== what) places.push({ who: node.id, what });
    printed.set(node.id, what);
  }
  places.sort((a, b) => (a.what < b.what ? -1 : a.what > b.what ? 1 : 0));
  return [...groupEvents(events.splice(0)), ...groupEvents(places)];
}
