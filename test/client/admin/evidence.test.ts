/** V1: a client shows only valid evidence as proven, whichever node served it, and the rest separately. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { EvidenceChecker, verifyEvidence } from '../../../src/client/admin/evidence-proof.ts';
import type { EvidenceReport } from '../../../src/client/admin/evidence.ts';
import { evidenceId, evidenceIdFieldsOf } from '../../../src/consensus/model/evidence.ts';
import type { ClusterId, Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import type { EvidenceBody } from '../../../src/consensus/model/equivocation.ts';
import { portableDigest } from '../../../src/crypto/digest.ts';
import { decodeNodeToClientMessage } from '../../../src/wire/client.ts';
import {
  decodeEvidence,
  decodeEvidenceAnswer,
  encodeEvidence,
  encodeEvidenceAnswer,
} from '../../../src/wire/evidence.ts';
import { formatEvidenceLine } from '../../../src/wire/evidence-file.ts';
import { fakeEd25519, testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { makeEvidence, signerOf, type EvidencePlan } from '../../support/valid-evidence.ts';
import { FakeCluster } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

const DEPS = { digest: portableDigest, ed25519: fakeEd25519 };
const { genesis } = new FakeCluster();
const { clusterId } = genesis;

/** Evidence signed with the key of `n3`, under any name. */
function make(
  plan: EvidencePlan = {},
  culprit = 'n3' as NodeId,
  of: ClusterId = clusterId,
): EvidenceBody {
  const secretKey = testSecretKey(Number(culprit.slice(1)) - 1);
  return makeEvidence(
    culprit,
    signerOf({ self: culprit, secretKey, clusterId: of }, fakeEd25519),
    plan,
  );
}

const idOf = (body: EvidenceBody): string =>
  evidenceId(clusterId, evidenceIdFieldsOf(body), portableDigest);
const lineOf = (body: EvidenceBody, of = clusterId): string =>
  formatEvidenceLine(of, body, portableDigest);

const plans: fc.Arbitrary<EvidencePlan> = fc.record({
  term: fc.integer({ min: 1, max: 2 ** 40 }),
  kind: fc.constantFrom('append-entries', 'append-entries-response'),
  index: fc.integer({ min: 2, max: 2 ** 40 }),
  above: fc.nat(6),
  seed: fc.string({ maxLength: 4 }),
});

describe('a line of a file', () => {
  test('proves its content to anybody with the genesis document', async () => {
    await fc.assert(
      fc.property(plans, (plan) => {
        const body = make(plan);
        const verdict = verifyEvidence(lineOf(body), genesis, DEPS);
        const { term, kind, index } = plan;
        const said = { id: idOf(body), culprit: 'n3', epoch: 0, term, kind, index };
        expect(verdict).toMatchObject({
          ok: true,
          evidence: { ...said, body, line: lineOf(body) },
        });
        if (verdict.ok) expect(new Set(verdict.evidence.hashes).size).toBe(2);
      }),
    );
  });

  test('is refused if any character is changed', async () => {
    const checker = new EvidenceChecker(genesis, DEPS);
    const changes = fc.record({ plan: plans, at: fc.nat(), to: fc.integer({ min: 0, max: 127 }) });
    await fc.assert(
      fc.property(changes, ({ plan, at, to }) => {
        const line = lineOf(make(plan));
        const place = at % line.length;
        const character = String.fromCharCode(to);
        if (line[place] === character) return;
        const changed = line.slice(0, place) + character + line.slice(place + 1);
        expect(checker.line(changed).ok).toBe(false);
      }),
      { numRuns: 800 },
    );
  });

  test('is refused if any byte of its content is changed, even with matching fields', async () => {
    const checker = new EvidenceChecker(genesis, DEPS);
    await fc.assert(
      fc.property(fc.nat(), fc.integer({ min: 1, max: 255 }), (at, by) => {
        const body = make();
        const bytes = encodeEvidence(body);
        const place = at % bytes.length;
        bytes[place] = (bytes[place] as number) ^ by;
        const decoded = decodeEvidence(bytes);
        if (decoded.ok) expect(checker.line(lineOf(decoded.value))).toMatchObject({ ok: false });
      }),
      { numRuns: 500 },
    );
  });

  test('has a different error if it belongs to another cluster than if it is invalid', () => {
    const other = 'ab'.repeat(32) as ClusterId;
    expect(
      verifyEvidence(lineOf(make({}, 'n3' as NodeId, other), other), genesis, DEPS),
    ).toMatchObject({
      ok: false,
      fault: 'other-cluster',
    });
    // Labelled as this cluster's, the statements have no valid signature.
    const relabelled = lineOf(make({}, 'n3' as NodeId, other));
    expect(verifyEvidence(relabelled, genesis, DEPS)).toEqual({
      ok: false,
      fault: 'not-proven',
      reason: 'bad append-entries signature of n3',
    });
    expect(verifyEvidence('{}', genesis, DEPS)).toMatchObject({ ok: false, fault: 'unreadable' });
  });

  test('G5: from a later epoch needs the proofs of the epochs, and each must be valid', () => {
    const cluster = new FakeCluster();
    cluster.enter({ first: 'n2' as NodeId });
    const epochs = cluster.node(1).epochs.proofsAfter(0 as Epoch);
    const line = lineOf(make({ epoch: 1 }));
    expect(verifyEvidence(line, genesis, DEPS)).toMatchObject({
      fault: 'not-proven',
      reason: 'it is from epoch 1, whose keys are unknown here',
    });
    expect(verifyEvidence(line, genesis, DEPS, epochs)).toMatchObject({ ok: true });
    const forged = epochs.map((proof) => {
      const [first, ...others] = proof.certificate.responses;
      const signed = { ...first!, signature: new Uint8Array(64) };
      return { ...proof, certificate: { ...proof.certificate, responses: [signed, ...others] } };
    });
    const refused = verifyEvidence(line, genesis, DEPS, forged);
    expect(refused).toMatchObject({
      fault: 'not-proven',
      reason: expect.stringMatching(/^the proof of epoch 1 is invalid: /u) as string,
    });
  });

  test('in the name of an unknown node, or against nodes of plain Raft, proves nothing', () => {
    expect(verifyEvidence(lineOf(make({}, 'n9' as NodeId)), genesis, DEPS)).toMatchObject({
      fault: 'not-proven',
      reason: 'n9 is not a voter of epoch 0',
    });
    const raft = new FakeCluster(4, 'raft').genesis;
    const body = make({}, 'n3' as NodeId, raft.clusterId);
    expect(verifyEvidence(lineOf(body, raft.clusterId), raft, DEPS)).toMatchObject({
      fault: 'not-proven',
      reason: 'nodes of a Raft cluster sign nothing',
    });
  });
});

const gather = (cluster: FakeCluster): Promise<EvidenceReport> =>
  cluster.until(cluster.client().evidence());

/** The number of pieces that clients asked a node for, including repetitions. */
const askedOf = ({ reads }: FakeNode): number =>
  new Set(reads.filter(({ query }) => query[0] === 0xfe).map(({ statement }) => statement.nonce))
    .size;

/** Ids of evidence that does not exist. */
const named = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, i) => String(i).padStart(64, '0'));

/** A cluster in which `n1` holds 32 pieces, with their ids. The client asks for 16 at a time. */
function full(): { readonly cluster: FakeCluster; readonly ids: readonly string[] } {
  const cluster = new FakeCluster();
  cluster.node(1).evidence = Array.from({ length: 32 }, (_, i) => make({ term: 8 + i }));
  return { cluster, ids: cluster.node(1).evidence.map(idOf) };
}

/** The proven ids, with the nodes that hold them. */
function held({ proven }: EvidenceReport): Readonly<Record<string, readonly string[]>> {
  return Object.fromEntries(proven.map(({ id, heldBy }) => [id, heldBy]));
}

describe('evidence of a running cluster', () => {
  test('is merged by id, with the nodes that hold it, and the report names nodes that are down', async () => {
    const cluster = new FakeCluster();
    cluster.node(3).stop();
    const [a, b, c] = [make({ term: 9 }), make({ term: 8 }), make({}, 'n2' as NodeId)];
    const same = { ...a, first: a.second, second: a.first };
    cluster.node(1).evidence = [a, c];
    cluster.node(2).evidence = [same, b];
    cluster.node(4).evidence = [a];
    const report = await gather(cluster);
    expect(held(report)).toEqual({
      [idOf(c)]: ['n1'],
      [idOf(b)]: ['n2'],
      [idOf(a)]: ['n1', 'n2', 'n4'],
    });
    expect(report.proven.map(({ culprit, term }) => [culprit, term])).toEqual([
      ['n2', 7],
      ['n3', 8],
      ['n3', 9],
    ]);
    expect(report).toMatchObject({ signs: true, unproven: [] });
    expect(report.nodes.map(({ ok }) => ok)).toEqual([true, true, false, true]);
  });

  test('false evidence is attributed to the node that served it, and shown beside the true evidence', async () => {
    const cluster = new FakeCluster();
    const body = make();
    const forged = { ...body, culprit: 'n4' as NodeId };
    const lies: Readonly<Record<string, () => Uint8Array>> = {
      'its evidence is invalid: the evidence was not signed by the accused node': () =>
        encodeEvidenceAnswer(forged),
      'the node returned different evidence than it listed': () =>
        encodeEvidenceAnswer(make({ index: 5 })),
      'the node lists this evidence, but does not return it': () => encodeEvidenceAnswer(null),
      'its answer is not evidence: invalid presence flag 7: expected 0 or 1': () =>
        Uint8Array.of(7),
    };
    cluster.node(2).evidence = [body];
    for (const [reason, serve] of Object.entries(lies)) {
      cluster.node(1).evidenceLie = [idOf(body), idOf(forged)];
      cluster.node(1).serveEvidence = serve;
      const report = await gather(cluster);
      expect(held(report)).toEqual({ [idOf(body)]: ['n2'] });
      expect(report.unproven).toContainEqual({ node: 'n1', id: idOf(body), reason });
      expect(report.unproven.map(({ node }) => node)).toEqual(['n1', 'n1']);
    }
  });

  test('a node that names invalid or endless ids is queried for no more pieces than an honest one can hold', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).evidenceLie = ['7', 'ID', null];
    cluster.node(2).evidenceLie = named(5_000);
    const report = await gather(cluster);
    expect(report.proven).toEqual([]);
    const namedMax = 4 * limits.evidencePerCulpritMax;
    expect(report.unproven.filter(({ node }) => node === 'n1')).toHaveLength(3);
    expect(report.unproven.filter(({ node }) => node === 'n2')).toHaveLength(namedMax + 1);
    expect(askedOf(cluster.node(2))).toBe(limits.readsPerClientMax / 4);
  });

  test('a client does not wait again for a node that did not serve the evidence that it named', async () => {
    const cluster = new FakeCluster();
    const bodies = Array.from({ length: 20 }, (_, i) => make({ term: 8 + i }));
    cluster.node(1).evidenceLie = [...bodies.map(idOf), ...named(12)];
    cluster.node(1).refusesReads = 'forbidden';
    cluster.node(2).evidence = bodies;
    const report = await gather(cluster);
    expect(askedOf(cluster.node(1))).toBe(limits.readsPerClientMax / 4);
    // A faulty node does not count as a holder, and the report also lists evidence that no node proved.
    const refuted = report.unproven.map(({ id }) => id);
    expect(report.proven).toHaveLength(20);
    for (const { id, heldBy } of report.proven)
      expect(heldBy).toEqual(refuted.includes(id) ? ['n2'] : ['n1', 'n2']);
    for (const id of named(12)) expect(refuted).toContain(id);
    expect(report.unproven[0]?.reason).toMatch(/^the node did not return it: .*because forbidden/u);
    expect(report.unproven.at(-1)?.reason).toBe(
      'the node was skipped: its other evidence was invalid',
    );
  });

  /** Drops the answers of `n1` about these pieces. */
  function slow(cluster: FakeCluster, isSlow: (id: string) => boolean): void {
    cluster.plan = (frame) => {
      const decoded = decodeNodeToClientMessage(frame, cluster.context);
      if (!decoded.ok || decoded.value.kind !== 'read-reply') return [1];
      const { signed, result } = decoded.value;
      const served = decodeEvidenceAnswer(result);
      if (signed.signer !== 'n1' || !served.ok || served.value === null) return [1];
      return isSlow(idOf(served.value)) ? [] : [1];
    };
  }

  test('a client keeps querying a slow node while some of its answers arrive, and retries late queries once', async () => {
    const { cluster, ids } = full();
    // The answer about one of the first 16 pieces is dropped until the client has timed out once. No other node has
    // this piece.
    const lost = new Set(ids.slice(0, 1));
    const client = cluster.client();
    slow(cluster, (id) => lost.has(id));
    const gathered = client.evidence({ timeoutMs: 2_000 });
    await cluster.clock.advance(2_050);
    lost.clear();
    const report = await cluster.until(gathered);
    expect(report.unproven).toEqual([]);
    expect(report.proven).toHaveLength(32);
  });

  test('the report lists each unanswered piece of a slow node once', async () => {
    const { cluster, ids } = full();
    const [first = '', other = ''] = ids;
    cluster.node(2).evidence = cluster.node(1).evidence.slice(1, 2);
    slow(cluster, (id) => id === first || id === other);
    const report = await gather(cluster);
    expect(report.proven).toHaveLength(31);
    expect(report.unproven).toMatchObject([{ node: 'n1', id: first }]);
    expect(report.unproven[0]?.reason).toMatch(/^the node did not return it: n1 is unavailable: /u);
    // Its silence does not count against evidence that another node proves.
    expect(held(report)[other]).toEqual(['n1', 'n2']);
  });

  test('a client stops asking a node that never answers, or is late too often', async () => {
    const { cluster, ids } = full();
    slow(cluster, () => true);
    const silent = await gather(cluster);
    expect(silent.unproven).toHaveLength(32);
    expect(silent.unproven.at(-1)?.reason).toBe(
      'the node was skipped: it was too slow to return other evidence',
    );
    expect(askedOf(cluster.node(1))).toBe(16);

    // The node serves one piece meanwhile. Once all queries of a batch have timed out, the client does not ask for the
    // rest.
    slow(cluster, (id) => id !== ids[0]);
    expect(Object.keys(held(await gather(cluster)))).toEqual(ids.slice(0, 1));
    expect(askedOf(cluster.node(1))).toBe(16 + 17);
  });

  test('a client that is closed gets no partial report', async () => {
    const cluster = new FakeCluster();
    cluster.node(1).evidence = [make()];
    cluster.node(1).serveEvidence = () => {
      client.close().catch(() => undefined);
      return encodeEvidenceAnswer(null);
    };
    const client = cluster.client();
    await expect(cluster.until(client.evidence())).rejects.toMatchObject({ code: 'closed' });
  });

  test('a client does not ask again for evidence that it has verified', async () => {
    const cluster = new FakeCluster();
    for (const node of cluster.nodes) node.evidence = [make()];
    const client = cluster.client();
    const asked = (): number => cluster.nodes.map(askedOf).reduce((sum, count) => sum + count);
    await cluster.until(client.evidence());
    expect(asked()).toBe(1);
    const again = await cluster.until(client.evidence());
    expect(asked()).toBe(1);
    expect(held(again)).toEqual({ [idOf(make())]: ['n1', 'n2', 'n3', 'n4'] });
  });

  test('a cluster of plain Raft has no evidence, whatever a node names', async () => {
    const cluster = new FakeCluster(3, 'raft');
    cluster.node(1).evidence = [make()];
    const report = await gather(cluster);
    expect(report).toMatchObject({ signs: false, proven: [] });
    expect(askedOf(cluster.node(1))).toBe(0);
  });
});
