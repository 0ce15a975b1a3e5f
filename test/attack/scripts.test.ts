/**
 * Tests attack scripts (docs/attacks.md): how they are loaded, how their changes to messages take effect, and how their
 * errors are reported.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { compileScript } from '../../scripts/sim/attack-script-file.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { SIM_FEATURES } from '../../scripts/sim/simulator/features.ts';
import { PROTOCOL_NAMES, type ProtocolName } from '../../src/wire/protocol.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { attackOfScript } from '../../scripts/attack/script-attack.ts';
import {
  RAFT_MESSAGES,
  REPLIES,
  TANGAROA_MESSAGES,
} from '../../scripts/adversary/script-shapes.ts';
import { STATEMENT_KINDS } from '../../src/consensus/model/statement.ts';
import {
  runScripted,
  seedsWithEffect,
  unrepeatableScriptWarnings,
} from '../../scripts/sim/run-scripted.ts';

const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa scripts '));
afterAll(() => rmSync(directory, { recursive: true }));

let files = 0;
function saved(content: string | Uint8Array, ending = 'mjs'): string {
  const file = path.join(directory, `${++files}.${ending}`);
  writeFileSync(file, content);
  return file;
}

const scriptWith = (hooks: string): string =>
  `export default {\n  name: 'mine',\n  role: 'leader',\n${hooks}\n};\n`;

/** In this seed, the first leader is the traitor. */
const SEED = 2;

/** Runs a script in four nodes without other faults. */
async function simulate(
  file: string,
  protocol: ProtocolName = 'tangaroa',
  traitors = 1,
  features: readonly string[] = [],
) {
  const without = Object.keys(SIM_FEATURES).filter((name) => !features.includes(name));
  const fixed = {
    ...NO_PLAN_OVERRIDES,
    protocol,
    nodes: 4,
    traitors,
    attacks: [file],
    stormMs: protocol === 'raft' ? 3_000 : 500,
    without,
  };
  const lines: string[] = [];
  const outcome = await runScripted(SEED, fixed, [await compileScript(file)], {
    log: (line) => lines.push(line),
  });
  return { ...outcome, trace: lines.join('\n') };
}

describe('a script', () => {
  const [, WITHHOLD = ''] =
    /```js\n(\/\/ withhold[^]*?)```/u.exec(
      readFileSync(path.join(REPO_ROOT, 'docs/attacks.md'), 'utf8'),
    ) ?? [];

  test('from the manual takes effect, and the follower gets its entries from the other nodes', async () => {
    expect((await simulate(saved(WITHHOLD))).trace).toContain('withholds entries');
  });

  test('may be saved as on Windows, and import other files', async () => {
    const name = saved("export const name: string = 'imported';", 'ts');
    const text = `import { name } from './${path.basename(name)}';\r\nexport default { name, onTick() {} };\r\n`;
    for (const bytes of [Buffer.from(`\ufeff${text}`), Buffer.from(`\ufeff${text}`, 'utf16le')])
      expect((await compileScript(saved(bytes, 'js'))).name).toBe('imported');
  });

  test('counts as an attack if it changed a message without logging, and not if it changed nothing', async () => {
    const changes = saved(
      scriptWith(
        "onSend(m) { if (m.kind === 'append-entries') m.signed.statement.sequence += 1000; }",
      ),
    );
    const changed = await simulate(changes);
    expect(changed.trace).toMatch(/changes append-entries to n\d/u);
    // Followers accept the messages, so they were signed again.
    expect(changed.terms).toBe(1);
    const copies = saved(
      scriptWith(
        "onSend: (m) => [{ ...m }], onReceive: (m) => [m], onReply(m, _, node) { node.log('only looks'); }, onNetwork() {}",
      ),
    );
    const { attacks, trace } = await simulate(copies);
    expect([attacks, trace.includes('only looks')]).toEqual([{}, true]);
  });

  test('begins with fresh variables in each seed, and may delay messages', async () => {
    const hook =
      'onSend(m, to, node) { node.delay(count++ % 7, () => node.send(to, m)); return []; }';
    const file = saved(`let count = 0;\n${scriptWith(hook)}`);
    const [first, second] = [await simulate(file), await simulate(file)];
    expect([first.terms, first.schedule]).toEqual([1, second.schedule]);
  });

  test('repeats with a seed if it uses Math.random, and gets a warning if it uses a real clock', async () => {
    const file = saved(scriptWith('onSend: (m) => (Math.random() < 0.3 ? [] : [m])'));
    expect(await simulate(file)).toEqual(await simulate(file));
    const timed = await compileScript(saved(scriptWith('onTick(node) { node.log(Date.now()); }')));
    expect(unrepeatableScriptWarnings([await compileScript(file), timed])).toMatch(
      /^[^\n]*uses Date\.now.*node\.nowMs\n$/u,
    );
  });

  test.for(PROTOCOL_NAMES)('knows its accomplices in %s', async (protocol) => {
    const file = saved(
      scriptWith('onTick(node) { node.log(`${node.id} with ${node.accomplices}.`); }'),
    );
    const { trace, plan } = await simulate(file, protocol, 2);
    const [one, other] = plan.traitors.map(({ node }) => `n${node + 1}`);
    expect(trace).toContain(`${one} with ${other}.`);
    expect(trace).toContain(`${other} with ${one}.`);
  });

  test.for(["'drop'", '1e9'])(
    'holds messages between honest nodes back until the faults end: %s',
    async (choice) => {
      const isLeader = "from === node.status.leader && message.kind === 'append-entries'";
      const file = saved(
        scriptWith(`onNetwork: (message, from, to, node) => (${isLeader} ? ${choice} : 0)`),
      );
      const [held, free] = [file, saved(scriptWith('onNetwork() {}'))];
      const { trace, terms } = await simulate(held, 'raft');
      expect(trace).toMatch(/(drops|delays) append-entries from n[234] to n[234]/u);
      expect(terms).toBeGreaterThan((await simulate(free, 'raft')).terms);
    },
  );

  test('may be nothing but twins, which the lab refuses', async () => {
    const file = saved(scriptWith('twins: true'));
    const script = await compileScript(file);
    expect(seedsWithEffect(script, [await simulate(file)])).toBe(1);
    expect(() => attackOfScript(script)).toThrow('only the simulator has twins');
  });

  test.for(PROTOCOL_NAMES)(
    'may send every message of an honest node of %s again',
    async (protocol) => {
      const hooks = `onSend(m, to, node) { node.send(to, m); return []; },
      onReply(m, client, node) {
        node.mapResults(m, (bytes) => { const r = node.decodeResult(bytes); return r ? node.encodeResult(r) : bytes; });
        node.reply(client, m);
        return [];
      }`;
      const file = saved(scriptWith(hooks));
      const fixed = {
        ...NO_PLAN_OVERRIDES,
        protocol,
        nodes: 4,
        traitors: 1,
        attacks: [file],
        stormMs: 4_000,
      };
      const all = { ...fixed, changes: true, snapshots: true, without: ['etcd', 'slow-for-good'] };
      const { attacks } = await runScripted(SEED, all, [await compileScript(file)]);
      expect(attacks['mine']).toBeGreaterThan(0);
    },
  );

  test('can drop the requests of clients', async () => {
    const hook = "onReceive: (m) => (['client-request', 'forward'].includes(m.kind) ? [] : [m])";
    const { trace, terms } = await simulate(saved(scriptWith(hook)));
    expect([/drops (client-request|forward) from/u.test(trace), terms > 1]).toEqual([true, true]);
  });

  test('that equivocates is convicted by Tangaroa', async () => {
    const hook = `onSend(m, to, node) { if (m.kind === 'append-entries' && to === node.peers[0]) for (const e of m.entries) e.header.timestamp++; },
      onTick(node) { if (node.status.evidence.some(({ culprit }) => culprit === node.id)) node.log('is convicted'); }`;
    expect((await simulate(saved(scriptWith(hook)))).trace).toContain('is convicted');
  });

  test('that lies to clients deceives them in plain Raft, and is outvoted in Tangaroa', async () => {
    const file = saved(
      scriptWith(
        "onReply(m, _, node) { if (m.results) m.results = m.results.map(() => node.encodeResult({ type: 'delete', existed: true })); }",
      ),
    );
    expect((await simulate(file)).trace).toMatch(/changes (client|shared)-reply/u);
    await expect(simulate(file, 'raft')).rejects.toThrow('What breaks');
  });
});

test('a script can lie about reads, and is outvoted', async () => {
  const hook = `onReply(m, _, node) {
    node.mapResults(m, (bytes) => (node.decodeResult(bytes)?.found ? node.encodeResult({ type: 'get', found: null }) : bytes));
  }`;
  expect((await simulate(saved(scriptWith(hook)))).trace).toContain('changes read-reply');
});

test.for(PROTOCOL_NAMES)(
  'mapResults names the command or query of each result in %s',
  async (protocol) => {
    const hook = `onReply(m, _, node) {
    node.mapResults(m, (bytes, command) => {
      const type = node.decodeResult(bytes)?.type;
      if (type !== undefined && type !== 'error') node.log(m.kind + ' answers ' + command?.type + ' with ' + type);
    });
  }`;
    const { trace, attacks } = await simulate(saved(scriptWith(hook)), protocol, 1, [
      'bursts',
      'programs',
    ]);
    const pairs = [...trace.matchAll(/(\S+) answers (\w+) with (\w+)/gu)];
    expect(pairs.filter(([, , command, result]) => command !== result)).toEqual([]);
    const seen = pairs.map(([, kind, command]) => `${kind} ${command}`);
    // C7: an early reply has the kind of an answer to a read.
    const write = protocol === 'raft' ? 'client-reply' : 'read-reply';
    expect(seen).toEqual(expect.arrayContaining(['read-reply get', `${write} transaction`]));
    expect(attacks).toEqual({});
  },
);

test('a change in onPropose reaches the log of the leader, which is not convicted', async () => {
  const hook = `onPropose: (requests) => [...requests, requests[0]],
    onSend(m, _, node) { for (const { content } of m.entries ?? []) if (content.requests?.length === 1) node.log('unchanged'); },
    onTick(node) { if (node.status.evidence.length > 0) node.log('is convicted'); }`;
  const { trace, terms } = await simulate(saved(scriptWith(hook)));
  expect(trace).toContain('changes its next entry');
  expect(trace).not.toMatch(/unchanged|is convicted/u);
  expect(terms).toBe(1);
});

describe('the examples', () => {
  const example = (name: string): string => path.join(REPO_ROOT, 'examples/attacks', `${name}.js`);

  test.for(['leaky-follower', 'disruptive-follower', 'lying-leader'])(
    '%s takes effect, and Tangaroa withstands it',
    async (name) => {
      expect(Object.keys((await simulate(example(name))).attacks)).toEqual([name.split('-')[0]]);
    },
  );

  test.for(['colluding-fork', 'twins'])(
    '%s forks Tangaroa with two traitors, and not with one',
    async (name) => {
      await expect(simulate(example(name), 'tangaroa', 2)).rejects.toThrow(
        /What breaks:\nagreement/u,
      );
      expect(Object.keys((await simulate(example(name))).attacks)).toHaveLength(1);
    },
  );

  test('the lying leader breaks plain Raft', async () => {
    await expect(simulate(example('lying-leader'), 'raft')).rejects.toThrow('What breaks');
  });
});

describe('the error of a script names its file', () => {
  test.for([
    ['export default { name: "x", onSend( { };', /does not compile.*:1:/su],
    ['\nthrow new Error("early");', /:2: Error: early$/u],
    ['export const name = "x";', /must export the attack as an object/u],
    ['export default { name: "a b", onTick() {} };', /needs a name/u],
    ['export default { name: "x", role: "boss", onTick() {} };', /role must be/u],
    ['export default { name: "x", onRecieve() {} };', /onRecieve is not a hook/u],
    ['export default { name: "x" };', /needs one of the hooks/u],
  ] as const)('before any run: %s', async ([text, reason]) => {
    const file = saved(text);
    await expect(compileScript(file)).rejects.toThrow(file);
    await expect(compileScript(file)).rejects.toThrow(reason);
  });

  test.for([
    ['onSend(m: object): void {\n  type Gone = 1;\n  m.no.thing;\n}', /:6: in onSend: TypeError/u],
    [
      'onTick(node) {\n  node.delay(1, () => {\n    throw new Error("late");\n  });\n}',
      /:6: in onTick: Error: late/u,
    ],
    ['onTick(node) {\n  node.send("nobody", {});\n}', /:5: in onTick: .*nobody is not a peer/u],
    ['onSend(m) {\n  return m;\n}', /:4: in onSend: .*must return an array/u],
    ['async onReply() {}', /:4: in onReply: .*must not be async/u],
    [
      'onSend() {\n  return [{ kind: "vote" }];\n}',
      /:4: in onSend: .*kind vote is not valid in tangaroa/u,
    ],
    ['onSend(m) {\n  m.term = 7;\n}', /:4: in onSend: .*has no effect.*signed\.statement/u],
    [
      'onSend(m) { if (m.entries) m.commit = m.signed.statement.head; }',
      /message\.commit\.phase is missing/u,
    ],
    [
      "onSend(m) { if (m.entries) m.signed.statement.head.hash = 'ab'; }",
      /statement\.head\.hash is 'ab', and must be 64/u,
    ],
    [
      "onReceive(m) { if (m.body?.requests) m.body.requests[0].commands = ['put']; }",
      /message\.body\.requests\[0\]\.commands\[0\] is 'put'/u,
    ],
    ['onReply(m) { m.signed.statement.epoch = -1; }', /message\.signed\.statement\.epoch is -1/u],
    [
      "onReply(m, _, node) { node.mapResults(m, () => ({ type: 'put' })); }",
      /mapResults got is \{ type \}/u,
    ],
    [
      'onSend(m, to, node) { node.send(to, { ...m, term: 99 }); }',
      /message\.term is an unknown field: message has signed/u,
    ],
    [
      'onSend(m, to, node) { m.signed.statement.trem = 1; node.send(to, m); }',
      /statement\.trem is an unknown field/u,
    ],
    [
      'onReply(m, to, node) { node.reply(to, { ...m, index: 1 }); }',
      /message\.index is an unknown field/u,
    ],
    ["onReply(m, _, node) { node.reply('alice', m); }", /the client is 'alice'/u],
    [
      "onReply(m, to, node) { node.reply(to, { kind: 'refusal', body: {} }); }",
      /message\.body\.code is missing/u,
    ],
    [
      "onTick(node) { node.send('all', { kind: 'voet' }); }",
      /message\.kind is 'voet', and must be one of/u,
    ],
    [
      "onTick(node) { node.sign({ kind: 'vote', epoch: 0, term: 1 }); }",
      /statement\.baseRank is missing/u,
    ],
    [
      "onTick(node) { node.encodeCommand({ type: 'increment', key: 'a', by: 1 }); }",
      /command\.by is 1, and must be a signed bigint/u,
    ],
    ["onTick(node) { node.encodeResult({ type: 'get' }); }", /result\.found is missing/u],
    ['onPropose: (requests) => requests[0]', /in onPropose: .*must return an array/u],
    ['onPropose: () => [{}]', /in onPropose: .*request\.statement is missing/u],
    ['onPropose: ([first]) => Array(5_000).fill(first)', /holds up to 4096 requests/u],
    ['onPropose(requests) { requests[0].mine = 1; }', /in onPropose: .*has no effect/u],
    ['onNetwork: () => []', /in onNetwork: .*must return 'drop'/u],
    ['onNetwork(m) { m.kind = 1; }', /in onNetwork: .*cannot change/u],
    ['onSend() {\n  throw "a text";\n}', /:4: in onSend: a text/u],
  ] as const)('and line, and is not a failure of the cluster: %j', async ([hook, reason]) => {
    const file = saved(scriptWith(hook), 'ts');
    const error: unknown = await simulate(file).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      name: 'ScriptError',
      message: expect.stringContaining(file) as string,
    });
    expect((error as Error).message).toMatch(reason);
  });
});

test('the page names every field of every message', () => {
  const page = readFileSync(path.join(REPO_ROOT, 'docs/attacks.md'), 'utf8');
  const derived = ['signed', 'signed?', 'body', 'bodyDigest', 'resultsDigest', 'resultDigest'];
  const tables = {
    'Messages of Tangaroa': TANGAROA_MESSAGES,
    'Messages of plain Raft': RAFT_MESSAGES,
    Replies: REPLIES,
  };
  for (const [title, messages] of Object.entries(tables))
    for (const [kind, fields] of Object.entries(messages)) {
      const rows = page.split(`### ${title}\n`)[1]?.split('\n') ?? [];
      const row = rows.find((line) => line.split('|')[1]?.includes(`\`${kind}\``));
      const signed = 'signed' in fields ? STATEMENT_KINDS[kind as 'vote'].fields : {};
      expect(row, kind).toBeDefined();
      for (const name of Object.keys({ ...fields, ...signed }))
        if (!derived.includes(name))
          expect(row, kind).toMatch(new RegExp(`\\b${name.replace('?', '')}\\b`, 'u'));
    }
});
