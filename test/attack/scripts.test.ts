/**
 * Tests attack scripts (docs/attacks.md): how they are loaded, how their changes to messages take effect, and how their
 * errors are reported.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { compileScript } from '../../scripts/attack/script-file.ts';
import { NO_PLAN_OVERRIDES } from '../../src/tools/simulator/plan.ts';
import { SIM_FEATURES } from '../../src/tools/simulator/features.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';
import { REPO_ROOT } from '../../scripts/cluster/real-cluster.ts';
import { runScripted } from '../tools/simulator/run-scripted.ts';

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
async function simulate(file: string, protocol: ProtocolName = 'tangaroa') {
  const without = Object.keys(SIM_FEATURES);
  const fixed = {
    ...NO_PLAN_OVERRIDES,
    protocol,
    nodes: 4,
    traitors: 1,
    attacks: [file],
    stormMs: protocol === 'raft' ? 3_000 : 500,
    without,
  };
  const lines: string[] = [];
  const outcome = await runScripted(SEED, fixed, [await compileScript(file)], (line) =>
    lines.push(line),
  );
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
      scriptWith('onSend: (m) => [{ ...m }], onReceive: (m) => [m], onReply() {}'),
    );
    expect((await simulate(copies)).attacks).toEqual({});
  });

  test('begins with fresh variables in each seed, and may delay messages', async () => {
    const hook =
      'onSend(m, to, node) { node.delay(count++ % 7, () => node.send(to, m)); return []; }';
    const file = saved(`let count = 0;\n${scriptWith(hook)}`);
    const [first, second] = [await simulate(file), await simulate(file)];
    expect([first.terms, first.schedule]).toEqual([1, second.schedule]);
  });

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

describe('the examples', () => {
  const example = (name: string): string => path.join(REPO_ROOT, 'examples/attacks', `${name}.js`);

  test.for(['leaky-follower', 'disruptive-follower', 'lying-leader'])(
    '%s takes effect, and Tangaroa withstands it',
    async (name) => {
      expect(Object.keys((await simulate(example(name))).attacks)).toEqual([name.split('-')[0]]);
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
    ['export default { name: "x", onRecieve() {} };', /onRecieve is no hook/u],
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
    ['onTick(node) {\n  node.send("nobody", {});\n}', /:5: in onTick: .*nobody is no peer/u],
    ['onSend(m) {\n  return m;\n}', /:4: in onSend: .*must return an array/u],
    ['async onReply() {}', /:4: in onReply: .*must not be async/u],
    [
      'onSend() {\n  return [{ kind: "vote" }];\n}',
      /:4: in onSend: .*kind vote is not valid in tangaroa/u,
    ],
    ['onSend(m) {\n  m.term = 7;\n}', /:4: in onSend: .*has no effect.*signed\.statement/u],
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
