/**
 * The language of scenarios: one verb per line, `#` begins a comment. What it says of the cluster is explained here, what
 * traitors do in `traitors.ts`, what can be asked of nodes in `conditions.ts`, and kinds of messages in `selection.ts`.
 *
 * - The lines below a command that begin with four spaces show its outcome. They are not part of the script: the test
 *   writes and compares them.
 * - Entries are named by index and term: `3/1`, and `3/1b` for a second one with the same index and term. The first is
 *   `genesis`, the most recent one `newest`. The script names requests, certificates, and the entries that traitors make.
 * - A term is a number, `now` (the highest of any honest node), or `now+1`.
 * - Where a line may end in `to n2 n3`, it means all other nodes without it.
 * - A file begins with a description in a comment, the mutants that it breaks (`breaks: no-rotation`) and the number of
 *   `nodes` and `standbys`, and ends with `live`. With the mutant some line must fail, and without it none.
 */
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { readCondition } from './conditions.ts';
import { checkLiveness } from './liveness.ts';
import { readSelection } from './selection.ts';
import { readTraitorAction } from './traitors.ts';
import { ScriptError, LineTokenizer } from './tokenizer.ts';
import type { ScenarioCluster } from './cluster.ts';

export interface ScenarioCommand {
  readonly verb: string;
  /** Null for lines that only define the nodes. */
  readonly act: ((world: ScenarioCluster) => void) | null;
  /** The traitor that acts. */
  readonly by?: NodeId;
  /** The node that becomes a traitor. */
  readonly turns?: NodeId;
  readonly size?: number;
  readonly standbys?: number;
}

export interface ScenarioLine {
  readonly number: number;
  readonly text: string;
  /** Null for a comment or an empty line. */
  readonly command: ScenarioCommand | null;
}

export interface Scenario {
  readonly name: string;
  /** The mutants that this scenario breaks. */
  readonly breaks: readonly string[];
  /** The number of voters. */
  readonly size: number;
  readonly standbys: number;
  readonly traitors: readonly NodeId[];
  readonly lines: readonly ScenarioLine[];
}

/** The indentation of a line that shows the outcome of the command above it. */
export const OUTCOME_INDENT = '    ';

type Act = (world: ScenarioCluster) => void;

/** Every verb of a line that does not begin with a traitor's name, except `nodes` and `traitor`. */
const VERBS: Readonly<Record<string, (words: LineTokenizer) => Act>> = {
  /**
   * `begin`: n1 is elected, and all nodes commit its first entry, 2/1. The file does not show the messages until then.
   */
  begin: () => (world) => {
    const isDone = (): boolean => world.honestNodes.every(({ applied }) => applied.length > 0);
    world.run(1_000, isDone);
    world.events.length = 0;
  },
  /** `propose x to n1 n2`: a client sends the request x to these nodes. */
  propose: (words) => {
    const name = words.name('a name for the request');
    const to = words.to();
    return (world) => {
      const up = world.nodes.filter((node) => node.up).map(({ id }) => id);
      world.ask(name, to === 'all' ? up : to);
    };
  },
  /** `deliver append to n2`: these messages arrive, and the nodes' answers are then in flight. */
  deliver: (words) => {
    const what = readSelection(words);
    return (world) => world.deliver(what);
  },
  /** `drop vote from n3`: these messages in flight are lost. */
  drop: (words) => {
    const what = readSelection(words);
    return (world) => void world.drop(what);
  },
  /** `block response`: these messages are lost, now and until `heal`. */
  block: (words) => {
    const what = readSelection(words);
    return (world) => world.block(what);
  },
  /**
   * `partition n1 n2
   *
   * n3`: no message passes between the sides. Nodes that are not named form one more side.
   */
  partition: (words) => {
    const sides = [words.nodes()];
    while (words.take('|')) sides.push(words.nodes());
    return (world) => world.partition(...sides);
  },
  /**
   * `heal`: restores the network, and replaces the links that were cut by new ones. The file does not show repeated
   * messages.
   */
  heal: () => (world) => {
    world.loud = false;
    world.heal();
    world.loud = true;
  },
  /** Delivers messages until none is in flight. */
  settle: () => (world) => world.settle(),
  /** `tick 5`: 5 ticks of 20 ms pass, and nothing is delivered. */
  tick: (words) => {
    const count = words.next === undefined ? 1 : words.number('a number of ticks');
    return (world) => {
      for (let i = 0; i < count; i++) world.tick();
    };
  },
  /** `run 800`: 800 ms pass; a message takes one tick. */
  run: (words) => {
    const ms = words.number('milliseconds');
    return (world) => void world.run(ms);
  },
  /** `hold n1`: its writes wait, and all messages that depend on them. `sync n1`: they become durable. */
  hold: (words) => forEach(words, (world, id) => world.hold(world.honest(id).id)),
  sync: (words) => forEach(words, (world, id) => world.sync(world.honest(id).id)),
  /** `crash n1`: it loses everything that was not durable. `restart n1`: it starts with the rest. */
  crash: (words) => forEach(words, (world, id) => world.crash(world.honest(id).id)),
  restart: (words) =>
    forEach(words, (world, id) => {
      if (world.honest(id).up) throw new ScriptError(`${id} is up`);
      world.restart(id);
    }),
  /** `resign n2`: an operator asks it to hand over. */
  resign: (words) =>
    forEach(words, (world, id) => world.honest(id).step({ type: 'resign', now: world.now })),
  /** `assert not n2 n3 committed A`: the condition holds; with `not`, for none of the nodes. */
  assert: (words) => {
    const condition = readCondition(words);
    return (world) => world.demand(condition);
  },
  /** `until n2 leads 2`: time passes as with `run` until that holds, for at most a minute. */
  until: (words) => {
    const condition = readCondition(words);
    return (world) => world.until(condition);
  },
  /**
   * `live within 3000`: the network heals, all nodes are up, and clients send their requests and a new one to all
   * nodes. All honest nodes must execute all of them in time. The default is the time that f traitors in a row can
   * waste.
   */
  live: (words) => {
    const withinMs = words.take('within') ? words.number('milliseconds') : null;
    return (world) => checkLiveness(world, withinMs);
  },
};

function forEach(words: LineTokenizer, act: (world: ScenarioCluster, id: NodeId) => void): Act {
  const ids = words.nodes();
  return (world) => {
    for (const id of ids) act(world, id);
  };
}

function readCommand(words: LineTokenizer): ScenarioCommand {
  const verb = words.next ?? '';
  if (words.atNode) {
    const { by, deed } = readTraitorAction(words);
    return { verb, by, act: (world) => world.act(by, deed) };
  }
  const verbs = [...Object.keys(VERBS), 'nodes', 'standbys', 'traitor', 'every', 'try'];
  if (!verbs.includes(verb))
    throw words.expected(`a verb (${verbs.join(', ')}) or a traitor's name`);
  words.word('a verb');
  switch (verb) {
    /** `nodes 4`: n1 to n4, all honest. */
    case 'nodes':
      return { verb, act: null, size: words.number('a number of nodes') };
    /**
     * `standbys 1`, after `nodes 4`: n5 follows the log. It replaces a voter that is convicted (G10), or silent for two
     * seconds (G9).
     */
    case 'standbys':
      return { verb, act: null, standbys: words.number('a number of standbys') };
    /**
     * `traitor n1`: from here on, n1 has no core, and sends only messages of the script. At most f nodes can be
     * traitors.
     */
    case 'traitor': {
      const turns = words.node();
      return { verb, turns, act: (world) => world.turn(turns) };
    }
    /** `every 100 n1 heartbeats 2/1`: the traitor repeats this every 100 ms from now on, also during `live`. */
    case 'every': {
      const ms = words.number('milliseconds');
      const { by, deed } = readTraitorAction(words);
      return { verb, by, act: (world) => world.every(ms, by, deed) };
    }
    /** `try n1 asks 2 on C`: the traitor does this if it can. */
    case 'try': {
      const { by, deed } = readTraitorAction(words);
      return { verb, by, act: (world) => world.try(by, deed) };
    }
    default:
      return { verb, act: VERBS[verb]!(words) };
  }
}

/** Reads a script; throws a `ScriptError` that names file, line and what was expected. */
export function parseScenario(text: string, name: string): Scenario {
  const lines: ScenarioLine[] = [];
  const breaks: string[] = [];
  let size = 0;
  let standbys = 0;
  for (const [i, raw] of text.trimEnd().split('\n').entries()) {
    if (raw.startsWith(OUTCOME_INDENT)) continue;
    const number = i + 1;
    const header = /^breaks:\s*(\S+)$/u.exec(raw.trim())?.[1];
    if (header !== undefined) breaks.push(header);
    const script = header === undefined ? raw.replace(/#.*/u, '') : '';
    const words = new LineTokenizer(script, `${name}:${number}`, size + standbys);
    const command = words.next === undefined ? null : readCommand(words);
    words.end();
    if (command !== null && size === 0 && command.size === undefined)
      throw new ScriptError(`${name}:${number}: expected “nodes” first, found “${command.verb}”`);
    size = command?.size ?? size;
    standbys = command?.standbys ?? standbys;
    lines.push({ number, text: raw.trimEnd(), command });
  }
  const traitors = lines.flatMap(({ command }) => command?.turns ?? []);
  const scenario = { name, breaks, size, standbys, traitors, lines };
  checkWhole(scenario);
  return scenario;
}

/**
 * Checks the whole file: the number of traitors is bounded, only traitors have commands of their own, and the file ends
 * with `live`.
 */
function checkWhole({ name, size, traitors, lines }: Scenario): void {
  if (new Set(traitors).size > faultsTolerated(size))
    throw new ScriptError(
      `${name}: ${size} nodes tolerate ${faultsTolerated(size)} traitors, not ${traitors.length}`,
    );
  const turned = new Set<NodeId>();
  let last = '';
  for (const { command, number } of lines) {
    if (command === null) continue;
    const { verb, by, turns } = command;
    if (last === 'live')
      throw new ScriptError(`${name}:${number}: expected nothing after “live”, which is the end`);
    if (turns !== undefined) turned.add(turns);
    if (by !== undefined && !turned.has(by))
      throw new ScriptError(`${name}:${number}: expected a traitor, found ${by}`);
    if (verb === 'nodes' && last !== '')
      throw new ScriptError(`${name}:${number}: “nodes” stands first`);
    last = verb;
  }
  if (last !== 'live')
    throw new ScriptError(`${name}: a scenario ends in liveness: expected “live” as the last line`);
}
