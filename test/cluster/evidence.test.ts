/**
 * V1, V4: tests a member that contradicts itself, and everything that an operator does with the evidence.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { addStandbys } from '../../scripts/attack/lab/standbys.ts';
import type { EvidenceReport } from '../../src/client/admin/evidence.ts';
import type { Effect } from '../../src/consensus/core.ts';
import {
  ALL_PEERS,
  type Hash,
  type LogIndex,
  type AppendEntriesSequence,
} from '../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../src/consensus/model/message.ts';
import type { ConsensusProtocol } from '../../src/replica/protocol.ts';
import { startNode, type RunningNode } from '../../src/server/node.ts';
import { tangaroaReplicaFactory } from '../../src/server/protocols.ts';
import { runCliProcess, RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { once, until } from '../support/wait.ts';

const ID = /^[0-9a-f]{64}$/u;

type Heard = Extract<Effect, { type: 'send' }>;

/**
 * An honest node, except that it names two entries at one index: as leader in two heartbeats, and otherwise in two
 * Responses. It repeats this until it learns of the evidence against itself, because a term may end between the two.
 */
function equivocator(honest: ConsensusProtocol<PeerMessage>): ConsensusProtocol<PeerMessage> {
  const { core, signer } = honest;
  let saidMs = 0;
  const say = (message: PeerMessage): Heard => ({
    type: 'send',
    to: ALL_PEERS,
    message,
    after: null,
  });
  const contradict = (digit: string, sequence: number): Heard => {
    const { epoch, term, role, committed } = core.status();
    const head = { index: 4_000 as LogIndex, hash: digit.repeat(64) as Hash };
    if (role !== 'leader') {
      const kind = 'append-entries-response';
      const statement = { kind, epoch, term, accepted: head, prepared: committed } as const;
      return say({ kind, signed: signer.sign(statement) });
    }
    const kind = 'append-entries';
    const counted = { previous: head, head, sequence: sequence as AppendEntriesSequence };
    const signed = signer.sign({ kind, epoch, term, ...counted });
    return say({ kind, signed, entries: [], commit: null });
  };
  return {
    ...honest,
    core: {
      shouldHold: () => false,
      wants: (message, from) => core.wants(message, from),
      proven: () => core.proven(),
      certified: () => core.certified(),
      basicStatus: () => core.basicStatus(),
      status: () => core.status(),
      step: (input) => {
        const effects = core.step(input);
        const { evidence, committed } = core.status();
        const nowMs = input.now.monotonicMs;
        // A node with committed entries had links to a quorum.
        if (evidence.length > 0 || committed.index < 3 || nowMs - saidMs < 1_000) return effects;
        saidMs = nowMs;
        return [...effects, contradict('a', 1_000_000), contradict('b', 1_000_001)];
      },
    },
  };
}

function startTraitor(cluster: RealCluster): Promise<RunningNode> {
  return startNode(
    { directory: cluster.dataDirectory('node1') },
    {
      log: () => undefined,
      compose: (data, ed25519) => tangaroaReplicaFactory(data, ed25519, equivocator),
    },
  );
}

/** The host may be busy, so commands have more time. */
const PATIENT = { env: { TANGAROA_TIMEOUT: '1m' } } as const;

/** Polls until the nodes hold the expected evidence. */
async function awaitEvidence(
  cluster: RealCluster,
  isThere: (report: EvidenceReport) => boolean,
): Promise<EvidenceReport> {
  await using client = await cluster.client('reader');
  let report = await client.evidence();
  await until(async () => isThere((report = await client.evidence())), {
    what: `evidence with ${String(isThere)}`,
    intervalMs: 100,
    timeoutMs: 240_000,
  });
  return report;
}

/** The nodes that hold all pieces. */
function heldBy({ proven }: EvidenceReport): readonly string[] {
  return [...new Set(proven.flatMap((evidence) => evidence.heldBy))].sort();
}

test('evidence is found, reaches a node that was down, can be shown, exported and verified, and survives a restart', async () => {
  await using cluster = await RealCluster.make();
  const run = (args: readonly string[]) => cluster.run(args, PATIENT);
  const rogue = await startTraitor(cluster);
  try {
    await cluster.start('node2', 'node3');
    expect(await run(['put', 'a', '1'])).toMatchObject({ code: 0 });
    await awaitEvidence(cluster, (report) => heldBy(report).includes('node3'));
    // This node was down when the evidence was found.
    await cluster.start('node4');
    const { proven } = await awaitEvidence(cluster, (report) => heldBy(report).includes('node4'));
    for (const { culprit, index } of proven) expect([culprit, index]).toEqual(['node1', 4_000]);

    const list = await run(['evidence', 'list', '--json']);
    expect(list).toMatchObject({ code: 0, err: '' });
    const listed = JSON.parse(list.out) as { evidence: { id: string }[] };
    const ids = listed.evidence.map((evidence) => evidence.id);
    expect(ids).toEqual(proven.map((evidence) => evidence.id));
    const id = ids[0] ?? '';
    expect(id).toMatch(ID);
    const table = await run(['evidence', 'list']);
    expect(table.out).toContain(`${id.slice(0, 16)}  node1`);
    const status = await run(['status']);
    expect(status.err).toContain('evidence that node1 signed contradictions');

    const shown = await run(['evidence', 'show', id.slice(0, 6), '--explain']);
    expect(shown).toMatchObject({ code: 0, err: '' });
    expect(shown.out).toMatch(/^node1 signed two AppendEntries\w* of epoch 0, term /u);
    expect(shown.out).toMatch(
      /^at the index +a{16}… +≠ b{16}…$|^at the index +b{16}… +≠ a{16}…$/mu,
    );

    const exported = await run(['evidence', 'export', id, '--output', 'proof.jsonl']);
    expect(exported).toMatchObject({ code: 0, out: '' });
    expect(exported.err).toBe('exported 1 piece of evidence to proof.jsonl\n');
    await rogue.stop();

    // After a restart without the culprit, the log still has the evidence.
    await cluster.end('SIGKILL');
    await cluster.start('node2', 'node3', 'node4');
    const again = await awaitEvidence(cluster, (report) => heldBy(report).length === 3);
    expect(again.proven.map((evidence) => evidence.id)).toEqual(ids);
    expect(again.unproven).toEqual([]);

    await checkOffline(cluster, id);
    await checkWatch(cluster, id);
  } finally {
    await rogue.stop();
  }
});

test('G10: a standby replaces a faulty voter, which returns as a standby under another key', async () => {
  await using cluster = await RealCluster.make();
  const run = async (...args: readonly string[]): Promise<string> => {
    const { code, out, err } = await cluster.run(args, PATIENT);
    expect({ code, err }).toMatchObject({ code: 0 });
    return out;
  };
  const [{ address } = { address: '' }] = cluster.genesis.document.voters;
  await cluster.start(...cluster.nodes);
  await addStandbys(cluster, 1);
  await cluster.end('SIGTERM', 'node1');
  const rogue = await startTraitor(cluster);
  try {
    await until(async () => (await cluster.status()).configuration.suspended.length > 0, {
      intervalMs: 100,
      timeoutMs: 240_000,
    });
  } finally {
    await rogue.stop();
  }
  expect(await run('why')).toMatch(/node5 votes in its place; .* member replace .* node1 REQUEST/u);

  const again = cluster.dataDirectory('again');
  const request = await run('join', again, '--name', 'node1', '--address', address);
  writeFileSync(path.join(cluster.cwd, 'node1.json'), request);
  await run('member', 'replace', 'node1', 'node1.json');
  for (const file of ['genesis.json', 'epochs.json'])
    copyFileSync(path.join(cluster.directory, file), path.join(again, file));
  await cluster.spawn('again').ready;
  expect(await run('member', 'list')).toMatch(/^node1 .* standby .* up /mu);
});

/** Checks the evidence with only the genesis document and the file, without a running node. */
async function checkOffline(cluster: RealCluster, id: string): Promise<void> {
  const away = path.join(cluster.cwd, 'away');
  mkdirSync(away);
  copyFileSync(path.join(cluster.directory, 'genesis.json'), path.join(away, 'genesis.json'));
  copyFileSync(path.join(cluster.cwd, 'proof.jsonl'), path.join(away, 'proof.jsonl'));
  const args = ['evidence', 'verify', 'proof.jsonl', '--cluster', 'genesis.json', '--json'];
  const held = await runCliProcess(args, { cwd: away });
  expect(held.code).toBe(0);
  expect(JSON.parse(held.out)).toMatchObject({ line: 1, ok: true, id, culprit: 'node1' });
}

async function checkWatch(cluster: RealCluster, id: string): Promise<void> {
  const child = spawn(process.execPath, [CLI_MAIN_PATH, 'evidence', 'watch', '--json'], {
    cwd: cluster.cwd,
    env: { ...process.env, TANGAROA_CLUSTER: cluster.directory },
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const [chunk] = (await once(child.stdout, 'data')) as [Buffer];
  child.kill('SIGINT');
  const [code] = (await once(child, 'exit')) as [number | null];
  expect(code).toBe(0);
  const [first = ''] = chunk.toString().split('\n');
  expect(JSON.parse(first)).toMatchObject({ id, culprit: 'node1' });
}
