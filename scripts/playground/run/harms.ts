/** Finds all harm to data at a moment, from the logs of all nodes and the answers that clients have accepted. */
import { formatList } from '../../../src/base/text.ts';
import type { CommitHistory } from './commits.ts';
import { DONE, NOTHING_THERE, REFUSED } from './entry-text.ts';
import type { ClientRequestView, ClusterDiagramState } from './scene.ts';

export interface Harm {
  /** Two or three words, such as `a lost write`. */
  readonly name: string;
  readonly text: string;
}

/** Returns one example of each kind of harm. */
export function findHarms(
  scene: ClusterDiagramState,
  commits: CommitHistory,
  ms: number,
): readonly Harm[] {
  const requests = scene.clients.flatMap((client) => client.requests);
  const ofAnswers = scene.clients.flatMap(({ name: client, requests: own }) =>
    own.flatMap((request) => {
      const fault = findAnswerFault(request, { scene, requests, commits, ms });
      if (fault === null) return [];
      const text = `${client} was told “${request.answer}” for ${request.text}${fault.text}.`;
      return [{ name: fault.name, text, atMs: request.answeredMs }];
    }),
  );
  // The picture shows each client's newest answer.
  const newest = new Map(ofAnswers.sort((a, b) => a.atMs - b.atMs).map((one) => [one.name, one]));
  return [...findLogHarms(scene, commits, ms), ...newest.values()];
}

function findLogHarms(
  { nodes, clients }: ClusterDiagramState,
  commits: CommitHistory,
  ms: number,
): readonly Harm[] {
  const harms: Harm[] = [];
  const sent = new Set(clients.flatMap(({ requests }) => requests.map(({ digest }) => digest)));
  const [, forged] =
    [...commits.requests].find(([digest, { atMs }]) => atMs <= ms && !sent.has(digest)) ?? [];
  // The picture of a simulator seed has no clients.
  if (forged !== undefined && clients.length > 0) {
    const text = `${forged.node} has committed ${forged.text}, which no client sent.`;
    harms.push({ name: 'a forged write', text });
  }
  const [split] = commits.splits.values();
  if (split !== undefined && split.second.atMs <= ms) {
    const { index, first, second } = split;
    const both =
      first.node === second.node ? `${first.node} has` : `${first.node} and ${second.node} have`;
    const text = `${both} committed different entries at index ${index}.`;
    harms.push({ name: 'logs that differ', text });
  }
  const halted = nodes.filter(({ isHalted }) => isHalted).map(({ id }) => id);
  if (halted.length > 0) {
    const text = `${formatList(halted)} halted permanently, because other nodes contradict what was committed.`;
    harms.push({ name: 'a halted node', text });
  }
  return harms;
}

interface ShownMoment {
  readonly scene: ClusterDiagramState;
  /** The requests of all clients. */
  readonly requests: readonly ClientRequestView[];
  readonly commits: CommitHistory;
  readonly ms: number;
}

/** The text continues the sentence that quotes the answer. */
function findAnswerFault(
  request: ClientRequestView,
  { scene, requests, commits, ms }: ShownMoment,
): Harm | null {
  const { digest, answer, answeredMs, value } = request;
  if (answer === null) return null;
  const results = commits.resultsAt(ms, digest);
  const [result] = results;
  if (result !== undefined && results.every(({ text }) => text !== answer))
    return { name: 'a false answer', text: `, but the log gives “${result.text}”` };
  // C2: a node may refuse a request without the log.
  if (answer.startsWith(REFUSED)) return null;
  const objection = value === null ? findObjection(request, requests) : null;
  if (objection !== null) return { name: 'a false answer', text: `, but ${objection}` };
  if (result !== undefined && result.atMs <= answeredMs) return null;
  const isInLog =
    result !== undefined ||
    scene.nodes.some(({ log }) =>
      log.some((entry) => entry.requests.some((one) => one.digest === digest)),
    );
  return answer === DONE && value !== null && !isInLog
    ? { name: 'a lost write', text: ', but no log has it' }
    : { name: 'a premature answer', text: ' before any node had executed it' };
}

/** Why the clients' own writes rule out the answer to a read; null if they do not. */
function findObjection(
  { key, answer, askedMs, answeredMs }: ClientRequestView,
  requests: readonly ClientRequestView[],
): string | null {
  const writes = requests.filter((one) => one.key === key && one.value !== null);
  const [last] = writes
    .filter((write) => write.answer === DONE && write.answeredMs < askedMs)
    .sort((a, b) => b.askedMs - a.askedMs);
  if (answer === NOTHING_THERE && last === undefined) return null;
  const sources = writes.filter((write) => write.value === answer && write.askedMs <= answeredMs);
  if (sources.length === 0 && answer !== NOTHING_THERE) return 'no client wrote that';
  // A write that was answered before the last one began is overwritten.
  if (last === undefined || sources.some((write) => write.answeredMs >= last.askedMs)) return null;
  return `${last.text} was done before`;
}
