/** R1: an honest node's answer about a request. */
import type { Epoch, Hash, LogIndex, Term } from '../../src/consensus/model/ids.ts';
import { decodeReceiptQuery, encodeExecutionRecord } from '../../src/wire/receipt.ts';
import { requestDigest } from '../../src/wire/request.ts';
import type { FakeCluster } from './fake-cluster.ts';
import type { FakeExecutionResult } from './fake-machine.ts';

export function executionOf(
  query: Uint8Array,
  nonce: string,
  { context, machine, clock }: FakeCluster,
): Uint8Array {
  const asked = decodeReceiptQuery(query);
  if (!asked.ok) throw new Error(asked.reason);
  const inSession = (session: string | undefined): FakeExecutionResult | null => {
    const statement = { ...asked.value, session };
    return machine.known({ statement, digest: requestDigest(statement, context) });
  };
  const ofProcess = inSession(nonce.slice(0, 16));
  const known = (ofProcess?.index ?? 0) > 0 ? ofProcess : inSession(undefined);
  if (known === null || known.index === 0) return encodeExecutionRecord(null);
  const header = {
    index: known.index as LogIndex,
    epoch: 0 as Epoch,
    term: 1 as Term,
    parent: 'aa'.repeat(32) as Hash,
    kind: 'batch',
    timestamp: clock.wallStartMs,
    payloadDigest: 'bb'.repeat(32) as Hash,
  } as const;
  return encodeExecutionRecord({ header, results: known.results });
}
