/**
 * V1, V4: collects the evidence of misbehaviour that the nodes of a cluster hold. The client verifies all evidence
 * before it reports it as proven. So a faulty node can neither forge evidence nor hide evidence that another node
 * holds.
 */
import { limits } from '../../base/limits.ts';
import type { EvidenceId } from '../../consensus/model/evidence.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import {
  EvidenceFetcher,
  type EvidenceFetcherDeps,
  type EvidenceHolder,
  type UnprovenEvidence,
} from './evidence-fetch.ts';
import type { ProvenEvidence } from './evidence-proof.ts';
import type { ClientIdentity } from '../identity.ts';
import type { CallOptions } from '../ports.ts';
import type { NodeReport } from '../status.ts';
import { parseStatusReport } from '../../wire/report.ts';

/** Proven evidence, with the nodes that claim to hold it. */
export interface HeldEvidence extends ProvenEvidence {
  readonly heldBy: readonly NodeId[];
}

export interface EvidenceReport {
  /** Whether nodes of this cluster sign messages. In plain Raft they do not, so there is no evidence. */
  readonly signs: boolean;
  /** Sorted by culprit, epoch, term and index. */
  readonly proven: readonly HeldEvidence[];
  readonly unproven: readonly UnprovenEvidence[];
  /** What each node reports about itself, including suspicions, or why it did not answer. */
  readonly nodes: readonly NodeReport[];
}

interface EvidenceReaderDeps extends Pick<EvidenceFetcherDeps, 'checker' | 'reads'> {
  readonly identity: Pick<ClientIdentity, 'nodeKeyCount'>;
}

export class EvidenceReader {
  readonly #deps: EvidenceReaderDeps;
  /** A cache of verified evidence. An item stays cached as long as some node lists it. */
  readonly #proven = new Map<EvidenceId, ProvenEvidence>();

  constructor(deps: EvidenceReaderDeps) {
    this.#deps = deps;
  }

  async gather(nodes: readonly NodeReport[], options: CallOptions): Promise<EvidenceReport> {
    const { checker, reads, identity } = this.#deps;
    const { signs } = checker;
    const proven = this.#proven;
    const unproven: UnprovenEvidence[] = [];
    const named = holdersIn(nodes, limits.evidencePerCulpritMax * identity.nodeKeyCount, unproven);
    for (const id of proven.keys()) if (!named.has(id)) proven.delete(id);
    if (signs) await new EvidenceFetcher(options, { checker, reads, proven, unproven }).run(named);
    const held = [...proven.values()].map((evidence): HeldEvidence => {
      const refuted = unproven.filter(({ id }) => id === evidence.id).map(({ node }) => node);
      const heldBy = (named.get(evidence.id) ?? []).map(({ node }) => node);
      return { ...evidence, heldBy: heldBy.filter((node) => !refuted.includes(node)) };
    });
    return { signs, proven: held.sort(compareEvidence), unproven, nodes };
  }
}

/** The nodes that list each evidence id. Ids beyond `namedMax`, the most that a node may store, are ignored. */
function holdersIn(
  nodes: readonly NodeReport[],
  namedMax: number,
  unproven: UnprovenEvidence[],
): ReadonlyMap<EvidenceId, readonly EvidenceHolder[]> {
  const holders = new Map<EvidenceId, EvidenceHolder[]>();
  for (const report of nodes) {
    if (!report.ok) continue;
    const { node } = report;
    const holder: EvidenceHolder = { node, served: 0, late: 0, givenUp: null };
    const named = parseStatusReport(report.status.report).core.evidence.map(
      ({ id }) => id as EvidenceId,
    );
    if (named.length > namedMax) {
      const reason = `it lists ${named.length} pieces of evidence, but no node keeps more than ${namedMax}`;
      unproven.push({ node, id: null, reason });
    }
    for (const id of new Set(named.slice(0, namedMax)))
      if (!/^[0-9a-f]{64}$/u.test(id))
        unproven.push({ node, id: null, reason: 'it lists evidence without an id' });
      else holders.set(id, [...(holders.get(id) ?? []), holder]);
  }
  return holders;
}

function compareEvidence(a: ProvenEvidence, b: ProvenEvidence): number {
  if (a.culprit !== b.culprit) return a.culprit < b.culprit ? -1 : 1;
  const order = a.epoch - b.epoch || a.term - b.term || a.index - b.index;
  return order === 0 ? (a.id < b.id ? -1 : 1) : order;
}
