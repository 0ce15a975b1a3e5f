/**
 * Writes random scripts with all commands of the language, in any order, and with traitors that sign anything. Most of
 * their attempts are impossible or ignored. The others are cases that no person would think of.
 */
import { Random } from '../../src/base/random.ts';
import { faultsTolerated, quorumSize } from '../../src/consensus/model/quorum.ts';
import { MESSAGE_KINDS } from '../../scripts/sim/scenario/selection.ts';

/** The same number always gives the same script. */
export function randomScript(seed: number, size: number): string {
  const random = new Random(seed);
  const percent = (share: number): boolean => random.chance(share, 100);
  const shuffled = (list: readonly string[]): readonly string[] => {
    const rest = [...list];
    return list.map(() => rest.splice(random.below(rest.length), 1)[0] as string);
  };
  /** Picks at least one element. */
  const some = (list: readonly string[]): string =>
    shuffled(list)
      .slice(0, 1 + random.below(list.length))
      .join(' ');

  const ids = Array.from({ length: size }, (_, i) => `n${i + 1}`);
  const traitors = shuffled(ids).slice(0, faultsTolerated(size));
  const honest = ids.filter((id) => !traitors.includes(id));
  const turned: string[] = [];
  const down = new Set<string>();
  const made = { requests: 0, entries: 0, certificates: 0 };

  const to = (): string => (percent(60) ? ` to ${some(ids)}` : '');
  const maybe = (word: string, what: string): string => (percent(50) ? ` ${word} ${what}` : '');
  const term = (): string => random.pick(['now', 'now', 'now', 'now+1', '1', '2']);
  /** An entry that a traitor made, or a possible name of an honest node's entry. */
  const entry = (): string => {
    if (percent(35)) return 'newest';
    if (made.entries > 0 && percent(60)) return `E${Math.max(1, made.entries - random.below(4))}`;
    const ofTerm = 1 + random.below(4);
    return `${1 + ofTerm + random.below(4)}/${ofTerm}`;
  };
  const certificate = (): string =>
    made.certificates === 0 ? 'genesis' : `C${Math.max(1, made.certificates - random.below(4))}`;
  const base = (): string => (percent(40) ? 'genesis' : certificate());
  const request = (): string =>
    percent(30) && made.requests > 0 ? `r${made.requests}` : `q${made.entries}`;

  const deeds: readonly (() => string)[] = [
    () => `makes E${++made.entries} = ${request()} on ${entry()}`,
    () => `makes E${++made.entries} = bundle ${term()} on ${base()}`,
    () => `appends ${entry()}${maybe('after', entry())}${to()}`,
    () => `heartbeats ${entry()} in now${to()}`,
    () => `responds ${entry()}${maybe('prepared', entry())}${maybe('in', term())}${to()}`,
    () => `responds ${entry()}${maybe('prepared', entry())}${to()}`,
    () => `suspects ${random.pick(['now+1', 'now+1', 'now+2'])}${to()}`,
    () => `${random.pick(['asks', 'votes'])} ${term()} on ${base()}${to()}`,
    () => `refuses ${term()} with ${certificate()}${to()}`,
    () => `shows ${certificate()}${to()}`,
    () => `serves ${entry()}${maybe('after', entry())}${maybe('linked', entry())}${to()}`,
    () => {
      const others = shuffled(honest).slice(0, quorumSize(size) - turned.length);
      const phase = random.pick(['prepare', 'prepare', 'commit']);
      const signers = [...others, ...turned].join(' ');
      return `assembles C${++made.certificates} = ${phase} ${entry()} of ${signers}${maybe('in', term())}`;
    },
  ];
  const power = (node: string): string => {
    if (down.delete(node)) return `restart ${node}`;
    down.add(node);
    return `crash ${node}`;
  };
  const events: readonly ((node: string) => string)[] = [
    (node) => `propose r${++made.requests} to ${node}`,
    (node) => `propose r${++made.requests} to ${node}`,
    () => 'heal',
    () => 'heal',
    () => `partition ${some(ids)}`,
    () => `run ${random.pick([40, 100, 300])}`,
    () => `run ${random.pick([900, 1_700, 3_300])}`,
    () => `run ${random.pick([900, 1_700, 3_300])}`,
    (node) => `${random.pick(['hold', 'sync', 'sync'])} ${node}`,
    power,
  ];
  const delivery = (): string => {
    const verb = random.pick(['deliver', 'deliver', 'deliver', 'drop', 'block', 'settle']);
    if (verb === 'settle') return verb;
    const kinds = percent(50) ? ` ${random.pick(Object.keys(MESSAGE_KINDS))}` : '';
    return `${verb}${kinds}${percent(50) ? ` from ${some(ids)}` : ''}${to()}`;
  };
  const line = (): string => {
    const next = traitors[turned.length];
    if (next !== undefined && percent(10)) {
      turned.push(next);
      return `traitor ${next}`;
    }
    if (turned.length > 0 && percent(45))
      return `try ${random.pick(turned)} ${random.pick(deeds)()}`;
    return percent(45) ? delivery() : random.pick(events)(random.pick(honest));
  };
  const lines = Array.from({ length: 30 + random.below(60) }, line);
  // G10: in every other script, a standby replaces the first traitor that is convicted.
  const standbys = seed % 2 === 0 ? ['standbys 1'] : [];
  return [`nodes ${size}`, ...standbys, ...lines, 'live', ''].join('\n');
}
