/** The output of `evidence watch`, which prints only what has changed since the previous poll. */
import { shortHex } from '../../base/bytes.ts';
import { limits } from '../../base/limits.ts';
import type { HeldEvidence } from '../../client/admin/evidence.ts';
import { describeEquivocation } from '../../health/evidence.ts';
import type { ClusterEvidence } from '../cluster/evidence.ts';
import { toJson } from './encode.ts';
import { heldEvidenceJson } from './evidence.ts';
import { joinLines } from './text.ts';

/**
 * Remembers what was already printed. Memory is bounded, because a faulty node can equivocate and make false claims
 * without end. For each culprit, this prints no more evidence than honest nodes store. For each node, it prints only
 * the first false claim.
 */
export class EvidenceWatchFormatter {
  readonly #printed = new Map<string, Set<string>>();
  readonly #refuted = new Set<string>();
  #answering: number | null = null;

  formatUpdates(
    view: ClusterEvidence,
    isJson: boolean,
  ): { readonly out: string; readonly err: string } {
    const fresh = view.proven.filter((evidence) => this.#isNew(evidence, view));
    const out = fresh.map((evidence) =>
      isJson
        ? toJson(heldEvidenceJson(evidence))
        : `${shortHex(evidence.id)}  ${describeEquivocation(evidence)} (held by ${evidence.heldBy.join(', ')})`,
    );
    return {
      out: joinLines(out),
      err: joinLines([...this.#reachability(view), ...this.#falseClaims(view)]),
    };
  }

  #isNew({ culprit, epoch, id }: HeldEvidence, { cluster }: ClusterEvidence): boolean {
    // In another epoch, the node may have another key.
    const signer = `${culprit} ${epoch}`;
    const printed = this.#printed.get(signer) ?? new Set<string>();
    this.#printed.set(signer, printed);
    const printedMax = cluster.nodes.length * limits.evidencePerCulpritMax;
    if (printed.has(id) || printed.size >= printedMax) return false;
    printed.add(id);
    return true;
  }

  #falseClaims({ unproven }: ClusterEvidence): readonly string[] {
    return unproven.flatMap(({ node, id, reason }) => {
      if (this.#refuted.has(node)) return [];
      this.#refuted.add(node);
      const what = id === null ? '' : ` ${shortHex(id)}`;
      return [`${node} reports evidence${what} that cannot be verified: ${reason}`];
    });
  }

  #reachability({ cluster: { reports, nodes } }: ClusterEvidence): readonly string[] {
    const answering = reports.size;
    const before = this.#answering ?? nodes.length;
    this.#answering = answering;
    if (answering === before) return [];
    const others = nodes.flatMap(({ id, reason }) => (reason === null ? [] : `${id} (${reason})`));
    const but = others.length === 0 ? '' : `, not ${others.join(', ')}`;
    return [`${answering} of ${nodes.length} nodes answer${but}`];
  }
}
