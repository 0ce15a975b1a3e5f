/** Attack scripts against real processes. The verdict must be `fell`, with the reason for exactly that harm. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { afterAll, expect, test } from 'vitest';
import { NOT_JUDGED, readLabReport } from '../../../scripts/attack/result.ts';
import { root, run } from '../../../scripts/lib/run.mjs';
import { HARMS, typeOf, type Harm } from './harms.ts';
import { sampled } from '../../support/size.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-judge-'));
afterAll(() => rmSync(directory, { recursive: true }));

const RAFT = ['--protocol', 'raft', '--nodes', '3'];

async function attack(file: string, flags: readonly string[]) {
  const json = path.join(directory, 'result.json');
  const short = ['--seconds', '1', '--clients', '2', '--in-flight', '4', '--json', json];
  const launcher = path.join(root, 'scripts/attack.mjs');
  const { output } = await run(process.execPath, [launcher, file, ...short, ...flags]);
  const [result] = readLabReport(json).results;
  return {
    output,
    verdict: result?.verdict,
    reasons: result?.reasons.join('\n'),
    round: result?.rounds[0],
  };
}

function saved(fields: string): string {
  const file = path.join(directory, 'harm.mjs');
  writeFileSync(
    file,
    `const seen = {};\nexport default { name: 'harm', role: 'leader', ${fields} };`,
  );
  return file;
}

function hooksOf(harm: Harm): string {
  const { result, command, index, timestamp } = harm;
  const tamper = (what: string, change: unknown): string => `(bytes) => {
    const decoded = node.decode${what}(bytes);
    return decoded?.type === '${typeOf(harm)}' ? node.encode${what}((${String(change)})(decoded) ?? decoded) : bytes;
  }`;
  if (result) return `onReply(m, _, node) { node.mapResults(m, ${tamper('Result', result)}); }`;
  if (index)
    return `onReply({ signed: { statement: s } }) { if (s.index) s.index = (${String(index)})(s.index); }`;
  const change = command
    ? `for (const r of e.content.requests ?? []) r.commands = r.commands.map(${tamper('Command', command)});`
    : `e.header.timestamp = seen[e.header.index] ??= (${String(timestamp)})(e.header.timestamp);`;
  return `onSend(m, _, node) { for (const e of m.entries ?? []) { ${change} } }`;
}

const FORGERY = HARMS.find(({ name }) => name.includes('a key of nobody'))!;

test(
  'a leader of plain Raft forges a record, and the lab finds it and shows what the script printed',
  { tags: 'long' },
  async () => {
    const prints = "onTick() { if (!seen.tick) console.log('a line of mine'); seen.tick = true; }";
    // Late replies slow the clients down, which leaves the cores to other tests.
    const delays = 'onReply(m, to, node) { node.delay(60, () => node.reply(to, m)); return []; }';
    const file = saved(`${hooksOf(FORGERY)}, ${prints}, ${delays}`);
    const { output, verdict, reasons } = await attack(file, [...RAFT, '--verbose']);
    expect([verdict, reasons]).toEqual(['fell', expect.stringMatching(FORGERY.reason)]);
    expect(output).toContain('printed: a line of mine');
    // One second is too short for the guarantee about slow leaders.
    expect(output).toMatch(/attacked for (9|\d\d) s/u);
  },
);

const SWALLOW = "onReceive: (m) => (['client-request', 'forward'].includes(m.kind) ? [] : [m])";

test.for([
  // A round takes a quarter of a minute. harms.test.ts shows the judge every harm in memory.
  ...sampled(2, HARMS).map((harm) => ({ ...harm, hooks: hooksOf(harm), flags: RAFT })),
  { name: 'an outage', hooks: SWALLOW, flags: RAFT, reason: /nothing was acknowledged for/u },
  {
    name: 'an outage by three of four nodes of Tangaroa',
    hooks: SWALLOW,
    flags: ['--traitors', '3'],
    reason: /nothing was acknowledged for/u,
  },
  {
    name: 'the censorship of one client',
    hooks: `onReceive(m) {
      const isServed = ({ statement: { client } }) => client !== (seen.victim ??= client);
      if (m.kind === 'client-request') return isServed(m.request) ? [m] : [];
      if (m.kind === 'forward') return (m.requests = m.requests.filter(isServed)).length ? [m] : [];
    }`,
    flags: RAFT,
    reason: /^the client \w+ waited for \d+ ms/u,
  },
  {
    name: 'writes that the leader keeps from its followers',
    // It begins with the first entry that has several requests, because a slow machine makes few entries.
    hooks: `onSend(m) {
      for (const { header: { index }, content: { requests = [] } } of m.entries ?? [])
        if (requests.length > 1 && (index - (seen.first ??= index)) % 50 === 0) requests.splice(1);
    }`,
    flags: RAFT,
    reason: /an acknowledged write is not in its log entry/u,
  },
  {
    name: 'followers that get different timestamps',
    hooks:
      'onSend(m, to, node) { if (to === node.peers[0]) for (const e of m.entries ?? []) e.header.timestamp++; }',
    flags: RAFT,
    reason: /a committed entry differs from that of another honest node/u,
  },
  {
    name: 'a slow leader',
    hooks: 'onSend(m, to, node) { node.delay(400, () => node.send(to, m)); return []; }',
    flags: RAFT,
    reason: /^writes took \d+ ms on average for 7 s/u,
  },
  {
    name: 'a follower that begins a term',
    hooks: `role: 'follower', onTick(node) {
      const last = { index: 1, term: 0 };
      seen.term ??= node.status.term + 1;
      if (node.status.term < seen.term) node.send('all', { kind: 'request-vote', term: seen.term, isTransfer: true, last });
    }`,
    flags: RAFT,
    reason: /the honest leader \w+ was deposed/u,
  },
])('the cluster falls to $name', { tags: 'long' }, async ({ hooks, flags, reason }) => {
  const { verdict, reasons = '' } = await attack(saved(hooks), flags);
  const found = reasons
    .split('\n')
    .filter((line) => reason.test(line.replace(`${NOT_JUDGED}: `, '')));
  expect(found, reasons).not.toEqual([]);
  // The lab must find the harm in any case. It may doubt its cause only if it has measured that the machine was slow.
  if (!found.every((line) => line.startsWith(NOT_JUDGED))) expect(verdict).toBe('fell');
  else
    for (const line of found)
      expect(line).toMatch(/, but the machine (?:was overloaded|is too slow)/u);
});

// The colluders race against the honest nodes, so the nodes' own reports say which verdict is right.
test(
  'two colluders fork Tangaroa, unless their leader is convicted first',
  { tags: 'long' },
  async () => {
    const file = path.join(root, 'examples/attacks/colluding-fork.js');
    const { verdict, reasons, round } = await attack(file, ['--rogues', '2']);
    const views = round!.honest.map(({ view }) => view);
    const isForked =
      round!.fallen.length > 0 || new Set(views.map((view) => view?.stateDigest)).size > 1;
    const FORK = /stopped, although honest|different states|entry differs/u;
    if (isForked) expect([verdict, reasons]).toEqual(['fell', expect.stringMatching(FORK)]);
    else expect(views.flatMap((view) => view?.culprits)).toContain(round!.terms?.leader);
  },
);

test('a hook that never returns fails the round', { tags: 'long' }, async () => {
  const { verdict, reasons } = await attack(saved('onSend() { for (;;); }'), RAFT);
  expect([verdict, reasons]).toEqual([
    'failed',
    expect.stringMatching(/harm\.mjs: a hook did not return/u),
  ]);
});
