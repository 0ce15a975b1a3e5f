/** Tests `--encrypted`: the attacker's links over TLS, the attacks that need one kind of links, and the reports. */
import { describe, expect, test } from 'vitest';
import { parseLabArguments, type RunAttacksCommand } from '../../scripts/attack/arguments.ts';
import type { LabAttack, OutsiderAttack } from '../../scripts/attack/attack.ts';
import { handshakeAs } from '../../scripts/attack/attacker/handshake.ts';
import { RawLink } from '../../scripts/attack/attacker/link.ts';
import { AttackRecorder } from '../../scripts/attack/attacker/recorder.ts';
import { attemptIntrusion, HeldSockets } from '../../scripts/attack/attacker/unauthenticated.ts';
import { attackNamed } from '../../scripts/attack/catalogue.ts';
import { createLabCluster } from '../../scripts/attack/lab/cluster.ts';
import { formatAttackList } from '../../scripts/attack/report/help.ts';
import { htmlReport } from '../../scripts/attack/report/page.ts';
import { textReport } from '../../scripts/attack/report/text.ts';
import { runAttackSession } from '../../scripts/attack/session.ts';
import { Random } from '../../src/base/random.ts';
import { BETA, SingleRunningNode } from './one-node.ts';
import { LAB_RUN_OPTIONS, makeAttackResult, makeLabReport } from './reports.ts';
import { LEADER_ATTACK, makeRound, OUTSIDER_ATTACK } from './rounds.ts';

const NEEDS_PLAIN = attackNamed('man-in-the-middle');
const NEEDS_TLS = { ...OUTSIDER_ATTACK, needsLinks: 'encrypted' } as LabAttack;

function verdictAfter({ report }: AttackRecorder) {
  const { verdict, reasons } = makeAttackResult(OUTSIDER_ATTACK, [makeRound({ rogue: report })]);
  return { verdict, reasons };
}

describe('at a node of an encrypted cluster', () => {
  /** Claims to be `alpha`, with the key of `gamma`. */
  async function intrude(node: SingleRunningNode, address: string, isEncrypted: boolean) {
    const notes = new AttackRecorder();
    const claim = node.claim('gamma', { id: 'alpha' });
    await attemptIntrusion(notes, { node: BETA, address, isEncrypted }, 'a thief', (link) =>
      handshakeAs(link, claim),
    );
    return notes;
  }

  test.each(['alpha', 'client'])('the stolen key of %s opens a link over TLS', async (name) => {
    await using node = await SingleRunningNode.start('encrypted');
    const link = await RawLink.dial({ address: node.address, isEncrypted: true });
    expect(link?.channel).toMatch(/^[0-9a-f]{64}$/u);
    expect(await handshakeAs(link!, node.claim(name))).toEqual({ type: 'welcomed' });
    await link?.close();
  });

  test('a false signature over TLS reaches its defence', async () => {
    await using node = await SingleRunningNode.start('encrypted');
    const notes = await intrude(node, node.address, true);
    expect(notes.report.did).toEqual({ 'a thief: rejected: signature': 1 });
    expect(verdictAfter(notes)).toEqual({ verdict: 'held', reasons: [] });
  });

  test('an attack whose link is refused for being plain has not held', async () => {
    await using node = await SingleRunningNode.start('encrypted');
    const notes = new AttackRecorder();
    await attemptIntrusion(notes, { node: BETA, address: node.address }, 'a thief', (link) =>
      handshakeAs(link, node.claim('alpha')),
    );
    expect(verdictAfter(notes)).toEqual({
      verdict: 'failed',
      reasons: [
        "the attack did not take place: a node refused the attacker's kind of link (the links of this cluster are encrypted)",
      ],
    });
  });

  test('deaf-client has not held if it ends while it opens its links', async () => {
    await using node = await SingleRunningNode.start('encrypted');
    const notes = new AttackRecorder();
    await (attackNamed('deaf-client') as OutsiderAttack).act(node.outside(notes, 1));
    expect(notes.report.did).toEqual({ 'requests sent': 1 });
    expect(verdictAfter(notes).reasons.join()).toContain('it had sent no query yet');
  });

  test('an attack that gets no connection has not held', async () => {
    await using node = await SingleRunningNode.start('encrypted');
    const address = node.addressOf('delta');
    expect(verdictAfter(await intrude(node, address, true)).verdict).toBe('failed');
    const flood = async (to: string) => {
      const notes = new AttackRecorder();
      {
        using sockets = new HeldSockets(notes);
        await sockets.open({ node: BETA, address: to, isEncrypted: true }, '127.0.0.1');
      }
      return verdictAfter(notes).reasons;
    };
    expect(await flood(node.address)).toEqual([]);
    expect(await flood(address)).toEqual([
      'the attack did not take place: no node accepted a connection',
    ]);
  });
});

describe('the floods of TLS reach a real node', () => {
  const act = (name: string) => (attackNamed(name) as OutsiderAttack).act;

  test('tls-flood, also on plain links', async () => {
    await using node = await SingleRunningNode.start();
    const notes = new AttackRecorder();
    const addresses = new Map([[BETA, node.address]]);
    await act('tls-flood')({ ...node.outside(notes, 10), addresses });
    expect(Object.keys(notes.report.did).sort()).toEqual([
      'connections with key updates',
      'endless ClientHellos in tiny and empty records',
    ]);
    expect(verdictAfter(notes).verdict).toBe('held');
  });

  test('tls-flood has not held if no node speaks TLS', async () => {
    await using node = await SingleRunningNode.start();
    const notes = new AttackRecorder();
    const addresses = new Map([[BETA, node.addressOf('alpha')]]);
    await act('tls-flood')({ ...node.outside(notes, 2), addresses });
    expect(verdictAfter(notes).reasons.join()).toContain('no node completed TLS');
  });

  test.for([
    [0, 'authenticated links with session tickets'],
    [1, 'costly certificate chains'],
    [2, 'authenticated links with key updates'],
    [3, 'session tickets in place of a handshake'],
    [4, 'authenticated links with empty records'],
  ] as const)('member-tls-flood, answer %i: %s', async ([first, what]) => {
    await using node = await SingleRunningNode.start('encrypted');
    const notes = new AttackRecorder();
    const random = Object.assign(new Random(1), { below: () => first });
    await act('member-tls-flood')({ ...node.outside(notes, 1), random });
    expect(notes.report.did).toEqual({ [what]: 1 });
  });
});

test.for([
  ['plain', LEADER_ATTACK, false],
  ['encrypted', LEADER_ATTACK, true],
  ['plain', NEEDS_TLS, true],
] as const)('the cluster of a run with %s links, case %#', async ([links, attack, isEncrypted]) => {
  await using cluster = await createLabCluster({ ...LAB_RUN_OPTIONS, links }, attack);
  expect(cluster.genesis.configuration.encrypted).toBe(isEncrypted);
});

describe('reports', () => {
  async function reportOf(attacks: readonly LabAttack[], ...flags: string[]) {
    const asked = parseLabArguments(['all', '--seed', '3', ...flags]) as RunAttacksCommand;
    const [report] = await runAttackSession(attacks, asked, {
      play: () => Promise.resolve(makeRound()),
      stop: new AbortController().signal,
      say: () => undefined,
    });
    return report!;
  }

  test('--encrypted leaves out an attack that needs plain links, and names it', async () => {
    const report = await reportOf([LEADER_ATTACK, NEEDS_PLAIN], '--encrypted');
    expect(report.options.links).toBe('encrypted');
    expect(report.results).toMatchObject([{ attack: { name: 'liar' }, links: 'encrypted' }]);
    const text = textReport(report);
    expect(text).toMatch(/^Tangaroa, 4 nodes, encrypted links;/u);
    expect(text).toContain('note: man-in-the-middle is left out, because it needs plain links');
    expect(text).not.toContain('rounds ran before');
    expect(text).toContain('again: npm run attack -- all --encrypted --seed 3\n');
  });

  test('a plain run plays every attack, and names those with encrypted links', async () => {
    const report = await reportOf([NEEDS_PLAIN, NEEDS_TLS]);
    expect(report.results.map(({ links }) => links)).toEqual(['plain', 'encrypted']);
    expect(textReport(report)).toContain('4 nodes, plain links (encrypted for stranger);');
    expect(textReport(report)).toContain('again: npm run attack -- all --seed 3\n');
    expect(textReport(await reportOf([NEEDS_TLS]))).toContain('4 nodes, encrypted links;');
  });

  test('a page tells two runs apart that differ only in their links', () => {
    const reports = (['plain', 'encrypted'] as const).map((links) =>
      makeLabReport([makeAttackResult(LEADER_ATTACK, [makeRound()], { options: { links } })], {
        links,
      }),
    );
    const titles = [...htmlReport(reports).matchAll(/<h4>([^<]*)/gu)].map(([, title]) => title);
    expect(titles).toEqual(['Tangaroa', 'Tangaroa, encrypted']);
  });

  test('--list says which links an attack needs', () => {
    expect(formatAttackList([NEEDS_PLAIN]).replaceAll(/\s+/gu, ' ')).toContain(
      '(needs plain links)',
    );
  });
});
