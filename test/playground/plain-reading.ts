/** Reads the pictures of a run as a student would, without the verdict's code, and lists where a verdict contradicts them. */
import type { ClusterRecording } from '../../scripts/playground/run/record.ts';
import type {
  ClientRequestView,
  ClusterDiagramState,
  LogEntryView,
} from '../../scripts/playground/run/scene.ts';
import type { ClusterVerdict } from '../../scripts/playground/run/verdict.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';

/** A node executes an entry within this time after it has committed it. */
const EXECUTION_MS = 50;

type Commit = LogEntryView & { node: string; atMs: number };

/** Each committed block that a picture has shown so far. */
function commitsUpTo(record: ClusterRecording, ms: number): Commit[] {
  const all = new Map<string, Commit>();
  for (const { atMs, scene } of record.moments.filter((moment) => moment.atMs <= ms))
    for (const { id: node, log } of scene.nodes)
      for (const entry of log) {
        const name = `${node} ${entry.index} ${entry.content}`;
        if (entry.phase === 'committed' && !all.has(name)) all.set(name, { ...entry, node, atMs });
      }
  return [...all.values()];
}

/** Tries every order of the requests for one key that real time allows. */
function hasOrder(requests: readonly ClientRequestView[], value = 'nothing there'): boolean {
  if (requests.every(({ answer }) => answer === null)) return true;
  return requests.some((next) => {
    if (requests.some(({ answeredMs }) => answeredMs < next.askedMs)) return false;
    if (next.value === null && next.answer !== value) return false;
    return hasOrder(
      requests.filter((one) => one !== next),
      next.value ?? value,
    );
  });
}

function hasLeaderWithQuorum({ nodes, cut }: ClusterDiagramState, quorum: number): boolean {
  const running = nodes.filter(({ isUp }) => isUp);
  return running.some(({ id, role, term }) => {
    const followers = running
      .filter((node) => node.votes && [id, null].includes(node.leader) && node.term === term)
      .filter((node) => !cut.includes([id, node.id].sort().join('-')));
    return role === 'leader' && followers.length >= quorum;
  });
}

export function findContradictions(
  { headline, sentences, isBroken }: ClusterVerdict,
  record: ClusterRecording,
  protocol: ProtocolName,
  ms: number,
): string[] {
  const scene = record.sceneAt(ms);
  const commits = commitsUpTo(record, ms);
  const requests = scene.clients.flatMap((client) => client.requests);
  const answered = requests.filter(({ answer }) => answer?.startsWith('refused') === false);
  const holds = (entry: LogEntryView, { digest }: { digest: string }) =>
    entry.requests.some((one) => one.digest === digest);
  const committedMs = (request: ClientRequestView) =>
    commits.find((entry) => holds(entry, request))?.atMs ?? Infinity;
  const blocks = [...commits, ...scene.nodes.flatMap(({ log }) => log)];

  const isSplit = commits.some((a) =>
    commits.some((b) => a.index === b.index && a.content !== b.content),
  );
  const isForged = commits.some((entry) =>
    entry.requests.some(({ digest }) => requests.every((one) => one.digest !== digest)),
  );
  const isLost = answered.some(
    (one) =>
      one.value !== null && one.answer === 'done' && !blocks.some((entry) => holds(entry, one)),
  );
  const isEarly = (marginMs: number) =>
    answered.some((one) => committedMs(one) + marginMs > one.answeredMs);
  const counted = requests.filter(
    (one) => answered.includes(one) || (one.answer === null && one.value !== null),
  );
  const isOrdered = requests.every(({ key }) => hasOrder(counted.filter((one) => one.key === key)));

  const voters = scene.nodes.filter(({ votes }) => votes);
  const tolerated = protocol === 'raft' ? 0 : Math.floor((voters.length - 1) / 3);
  const quorum = Math.floor((voters.length + tolerated) / 2) + 1;
  const isLed = hasLeaderWithQuorum(scene, quorum);
  const isShort = voters.filter(({ isUp }) => isUp).length < quorum;
  const liars = scene.nodes.filter(({ hasLied }) => hasLied).map(({ id }) => id);
  const hasLiar = record.moments.some(
    (one) => one.atMs <= ms && one.scene.nodes.some((node) => node.hasLied),
  );
  const hasProof = scene.nodes.some(({ convicted }) => convicted.length > 0);

  const text = sentences.join(' ');
  const names = (harm: string) => headline.includes(harm);
  const isHarmed = headline.startsWith('Broken');
  const blamesAnswer = ['false answer', 'premature answer', 'lost write'].some(names);
  const deposed = /(n\d+) lied as the leader/u.exec(text)?.[1];
  const rules = {
    'a split is named, and no other': names('logs that differ') === isSplit,
    'a forged write is named, and no other': names('forged write') === isForged,
    'a lost write is named, and no other': names('lost write') === isLost,
    'a halted node is named, and no other':
      names('halted') === scene.nodes.some((node) => node.isHalted),
    'an answer before the commit is named': !isEarly(0) || blamesAnswer,
    'a premature answer came before the execution': !names('premature') || isEarly(EXECUTION_MS),
    'answers that no order explains are named': isOrdered || blamesAnswer,
    'a false answer has a cause':
      !names('false answer') || !isOrdered || isEarly(EXECUTION_MS) || isSplit || isForged,
    'green needs a leader with a quorum': headline !== 'Nothing is broken' || isLed,
    'waiting needs the lack of one': headline !== 'Waiting for a leader' || !isLed,
    'too few voters are named': isShort === /(?:is|are) down/u.test(text),
    'the colour fits the words': isBroken === /^(?:Broken|Stopped|Stalled)/u.test(headline),
    'harm needs a liar': !isHarmed || hasLiar,
    'harm names all liars': !isHarmed || liars.every((id) => sentences.at(-1)!.includes(id)),
    'too many liars are named':
      !isHarmed || protocol === 'raft' || text.includes('tolerate') === liars.length > tolerated,
    'the defence needs a proof or a deposed liar':
      !text.includes('defence') || hasProof || deposed !== undefined,
    'a deposed liar has lied': deposed === undefined || hasLiar,
  };
  return Object.entries(rules).flatMap(([rule, isKept]) => (isKept ? [] : [rule]));
}
