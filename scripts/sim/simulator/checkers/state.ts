/**
 * Checks that honest nodes have equal states at equal indexes. It compares the state machine's digest of all writes,
 * including sessions, and the signed snapshots (K2), which cover every record.
 */
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import { InvariantViolation, type AppliedEntry, type InvariantChecker } from './checker.ts';

export class EqualStateChecker implements InvariantChecker {
  readonly name = 'state';
  readonly #digests = new Map<number, { readonly digest: string; readonly node: NodeId }>();

  readonly #snapshots = new Map<number, { readonly digest: string; readonly node: NodeId }>();

  applied(node: NodeId, { index, stateDigest }: AppliedEntry): void {
    this.#compare(this.#digests, index, { node, digest: stateDigest });
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (statement.kind === 'checkpoint')
      this.#compare(this.#snapshots, statement.index, { node, digest: statement.snapshot });
  }

  #compare(
    all: Map<number, { readonly digest: string; readonly node: NodeId }>,
    index: number,
    { node, digest }: { readonly digest: string; readonly node: NodeId },
  ): void {
    const known = all.get(index);
    if (known === undefined) all.set(index, { digest, node });
    else if (known.digest !== digest) {
      throw new InvariantViolation(
        this.name,
        `${node} has digest ${digest} at ${index}, ${known.node} ${known.digest}`,
      );
    }
  }
}
