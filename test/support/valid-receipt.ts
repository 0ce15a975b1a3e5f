/** Makes valid receipts (R3), as the voters of a cluster would sign them for an executed request. */
import type { Epoch, Hash, LogIndex, NodeId, Term } from '../../src/consensus/model/ids.ts';
import type { EntryHeader } from '../../src/consensus/model/header.ts';
import { quorumSize } from '../../src/consensus/model/quorum.ts';
import type { RequestStatement } from '../../src/consensus/model/statement.ts';
import { portableDigest as digest } from '../../src/crypto/digest.ts';
import type { Ed25519 } from '../../src/crypto/ed25519.ts';
import { encodeCommand, type KeyValueCommand } from '../../src/key-value/command.ts';
import { encodeResult, type KeyValueResult } from '../../src/key-value/result.ts';
import { utf8 } from '../../src/base/bytes.ts';
import type { Genesis } from '../../src/wire/genesis.ts';
import {
  encodeExecutionRecord,
  encodeReceiptQuery,
  type Receipt,
  type ReceiptSignature,
} from '../../src/wire/receipt.ts';
import { encodeCommands } from '../../src/wire/request.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { signerOf } from './valid-evidence.ts';

export interface ReceiptPlan {
  readonly command?: KeyValueCommand;
  readonly result?: KeyValueResult;
  readonly index?: number;
  readonly timeMs?: number;
  readonly epoch?: number;
  readonly header?: Partial<EntryHeader>;
  /** The default is a quorum. */
  readonly signers?: readonly string[];
  readonly secretOf?: (signer: string) => Uint8Array;
  readonly request?: Partial<RequestStatement>;
}

export const PUT: KeyValueCommand = { type: 'put', key: utf8('greeting'), value: utf8('kia ora') };

/** Node n1 has the first test key, n2 the second. */
export const secretOfNode = (id: string): Uint8Array => testSecretKey(Number(id.slice(1)) - 1);

export function makeReceipt(
  { clusterId, configuration: { voters, clients } }: Genesis,
  ed25519: Ed25519,
  plan: ReceiptPlan = {},
): Receipt {
  const { command = PUT, index = 5_124, timeMs = 1_797_790_169_000, epoch: of = 0 } = plan;
  const { signers = voters.slice(0, quorumSize(voters.length)), secretOf = secretOfNode } = plan;
  const epoch = of as Epoch;
  const commands = [encodeCommand(command)];
  const request: RequestStatement = {
    kind: 'client-request',
    client: clients[0]!.id,
    first: 1_797_790_168_000_000n,
    count: 1,
    commandsDigest: digest(encodeCommands(commands)),
    acknowledged: 1_797_790_167_999_999n,
    ...plan.request,
  };
  const header: EntryHeader = {
    index: index as LogIndex,
    epoch,
    term: 7 as Term,
    parent: 'aa'.repeat(32) as Hash,
    kind: 'batch',
    timestamp: timeMs,
    payloadDigest: 'bb'.repeat(32) as Hash,
    ...plan.header,
  };
  const result = plan.result ?? ({ type: 'put', revision: { index, order: 0 } } as const);
  const results = [encodeResult(result)];
  const signatures = signers.map((id, i): ReceiptSignature => {
    const self = id as NodeId;
    const said = {
      nonce: `0${i}`.repeat(16),
      applied: (index + i) as LogIndex,
      prepared: (index + 2 * i) as LogIndex,
    };
    const { signature } = signerOf({ self, secretKey: secretOf(id), clusterId }, ed25519).sign({
      kind: 'read-reply',
      epoch,
      queryDigest: digest(encodeReceiptQuery(request)),
      resultDigest: digest(encodeExecutionRecord({ header, results })),
      ...said,
    });
    return { signer: self, ...said, signature };
  });
  return { request, commands, header, results, epoch, signatures };
}
