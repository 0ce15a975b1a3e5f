/** R3: verifies receipts offline, with the voters' keys from the genesis and from later epochs. */
import { equalBytes } from '../base/bytes.ts';
import { failure, success, type Result } from '../base/result.ts';
import { formatAge } from '../base/text.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { ClusterId, Epoch, NodeId } from '../consensus/model/ids.ts';
import { isQuorum, quorumSize } from '../consensus/model/quorum.ts';
import { EpochHistory, verifyEpochs } from '../crypto/epochs.ts';
import { SignatureChecker } from '../crypto/signatures.ts';
import { firstFailure } from '../crypto/verdict.ts';
import { decodeCommand, type KeyValueCommand } from '../key-value/command.ts';
import {
  decodeCustomMachineCommand,
  type CustomMachineCommand,
} from '../machine/custom-encoding.ts';
import type { Genesis } from '../wire/genesis.ts';
import { receiptStatements, type Receipt } from '../wire/receipt.ts';
import { parseReceipt } from '../wire/receipt-file.ts';
import { encodeCommands } from '../wire/request.ts';
import {
  invalidProofResult,
  checkClusterId,
  type EvidenceDeps,
  type InvalidProofResult,
} from './admin/evidence-proof.ts';
import { resultToAnswer, decodeAnyCommandResult, type AnswerByCommandType } from './answers.ts';
import type { Bytes } from './api.ts';
import { toBytes } from './commands.ts';
import { checkArguments, notSentError } from './errors.ts';
import type { ClientClock } from './ports.ts';
import { unsealReceipt } from './sealing/unseal.ts';
import type { Sealer } from './sealing/sealer.ts';

/** The operation that a receipt proves, with the answer that the client's method of the same name returned. */
export type ReceiptContent = {
  readonly [T in (KeyValueCommand | CustomMachineCommand)['type']]: {
    readonly command: (KeyValueCommand | CustomMachineCommand) & { readonly type: T };
    readonly answer: AnswerByCommandType[T];
  };
}[(KeyValueCommand | CustomMachineCommand)['type']];

/** A valid receipt: a quorum of voters has signed everything in it. */
export type ProvenReceipt = ReceiptContent & {
  readonly clusterId: ClusterId;
  /** The name of the client that made the request. */
  readonly client: string;
  /** The index of the log entry in which the request was executed. */
  readonly index: bigint;
  /** The entry's timestamp, in milliseconds since 1970. */
  readonly timeMs: number;
  /** The epoch in which the voters signed the receipt. */
  readonly epoch: number;
  readonly signers: readonly NodeId[];
  /**
   * The signers whose keys are no longer listed in the newest known epoch. If all signers are replaced, someone who
   * kept their old keys could have forged the receipt later.
   */
  readonly replaced: readonly NodeId[];
  /** The number of voters in the epoch in which the receipt was signed. */
  readonly voters: number;
};

export type ReceiptVerdict =
  { readonly ok: true; readonly receipt: ProvenReceipt } | InvalidProofResult;

/**
 * What the verifier expects of a receipt. Without these demands, the presenter could show a valid receipt of another
 * operation.
 */
export interface ReceiptDemands {
  /** The key of the put, get, delete or increment that the receipt must prove. */
  readonly key?: Bytes | undefined;
  /** The lowest allowed index of the entry. */
  readonly minIndex?: bigint | undefined;
  readonly maxAgeMs?: number | undefined;
}

export interface ReceiptDeps extends EvidenceDeps {
  /** The clock for `maxAgeMs`. */
  readonly clock?: Pick<ClientClock, 'wallMs'> | undefined;
  /** Unseals the values in the receipt. Without it, the receipt proves only the sealed bytes. */
  readonly sealer?: Sealer | undefined;
}

/**
 * Verifies the text of a receipt against a genesis. For a receipt of a later epoch, pass the result of `parseEpochs` as
 * `epochs`; these proofs are verified, too.
 */
export function verifyReceipt(
  text: string,
  genesis: Genesis,
  deps: ReceiptDeps,
  epochs: readonly EpochProof[] = [],
  demands: ReceiptDemands = {},
): ReceiptVerdict {
  checkArguments('verifyReceipt', arguments);
  const nowMs = deps.clock?.wallMs();
  const problem = whyAgeCannotBeChecked(demands, nowMs);
  if (problem !== null) throw notSentError('invalid-argument', `verifyReceipt: ${problem}`);
  const parsed = parseReceipt(text);
  if (!parsed.ok) return parsed;
  const { clusterId, receipt } = parsed.value;
  const other = checkClusterId(clusterId, genesis);
  if (other !== null) return other;
  if (genesis.document.protocol !== 'tangaroa')
    return invalidProofResult('nodes of a Raft cluster sign nothing');
  const verified = verifyEpochs(genesis, epochs, deps);
  if (!verified.ok) return invalidProofResult(verified.reason);
  const known = new EpochHistory(genesis.entry, verified.value);
  const fault = faultOf(receipt, clusterId, known, deps);
  if (fault !== null) return invalidProofResult(fault);
  const content = contentOf(receipt);
  if (!content.ok) return invalidProofResult(content.reason);
  const unmet = unmetDemand(receipt, content.value, demands, nowMs);
  if (unmet !== null) return invalidProofResult(unmet);
  const opened = unsealContent(deps.sealer, content.value);
  return { ok: true, receipt: { ...opened, ...describe(receipt, clusterId, known) } };
}

/** Every comparison with NaN is false, so a receipt of any age would pass. */
function whyAgeCannotBeChecked({ maxAgeMs }: ReceiptDemands, nowMs: unknown): string | null {
  if (maxAgeMs === undefined) return null;
  if (nowMs === undefined) return 'maxAgeMs needs a clock in deps';
  if (Number.isNaN(maxAgeMs))
    return 'demands.maxAgeMs is NaN: pass a number of milliseconds, or Infinity for any age';
  return Number.isNaN(Number(nowMs))
    ? 'deps.clock.wallMs() must return milliseconds since 1970: pass the clock { wallMs: Date.now }'
    : null;
}

/** R3, points 1 to 3: says what is wrong with a receipt of this cluster, or null. */
function faultOf(
  receipt: Receipt,
  clusterId: ClusterId,
  epochs: EpochHistory,
  { digest, ed25519 }: EvidenceDeps,
): string | null {
  const { request, commands, header, epoch } = receipt;
  if (digest(encodeCommands(commands)) !== request.commandsDigest)
    return "the receipt's command does not match its signed request";
  if (header.kind !== 'batch') return `entry ${header.index} executed no request`;
  const newest = epochs.configuration.epoch;
  if (epoch > newest)
    return (
      `it is signed by the voters of epoch ${epoch}, but the newest epoch ` +
      `known here is ${newest}: get the current epochs.json of the cluster`
    );
  const end = epochs.proofOf((epoch + 1) as Epoch)?.entry.header;
  if (end !== undefined && (header.index >= end.index || header.timestamp > end.timestamp))
    return `entry ${header.index} lies after the end of epoch ${epoch}, whose voters have signed it`;
  const configuration = epochs.configurationOf(epoch);
  const epochStart = epochs.beginningOf(epoch);
  const signatures = new SignatureChecker({ epochStart, clusterId, digest }, { ed25519 });
  const statements = receiptStatements(receipt, digest);
  const fault = firstFailure(statements, (signed) => signatures.voter(signed));
  if (fault !== null)
    return 'reason' in fault ? fault.reason : 'it is signed by the voters of another epoch';
  const { voters } = configuration;
  const signers = new Set(statements.map(({ signer }) => signer));
  return isQuorum(voters, signers)
    ? null
    : `${signers.size} of ${voters.length} voters have signed it, but ${quorumSize(voters.length)} are needed`;
}

/** Decodes the receipt's command and its result. */
function contentOf({ commands, results, header }: Receipt): Result<ReceiptContent> {
  const [encoded = new Uint8Array()] = commands;
  const asKeyValue = decodeCommand(encoded);
  const decoded = asKeyValue.ok ? asKeyValue : decodeCustomMachineCommand(encoded);
  if (!decoded.ok) return failure(`this version cannot read the command: ${decoded.reason}`);
  const command = decoded.value;
  const result = decodeAnyCommandResult(results[0]);
  if (result?.type === 'error')
    return failure(`the nodes did not execute the command: ${result.code}`);
  if (result?.type === 'rejected')
    return failure(`the state machine rejected the command: ${result.code}`);
  const provenance = { index: BigInt(header.index), verified: true, node: null };
  const answer = resultToAnswer(command.type, result, provenance);
  if (answer === null) return failure('this version cannot read the answer to the command');
  return success({ command, answer } as ReceiptContent);
}

function unsealContent(sealer: Sealer | undefined, content: ReceiptContent): ReceiptContent {
  if (sealer === undefined || 'body' in content.command) return content;
  return unsealReceipt(sealer, content.command, content.answer as never) as ReceiptContent;
}

/** How far the clocks of the cluster and of the verifier may differ. */
const AHEAD_MS_MAX = 60_000;

/** R3, point 4: the first demand that the receipt does not meet, or null. */
function unmetDemand(
  { header }: Receipt,
  { command }: ReceiptContent,
  { key, minIndex = 0n, maxAgeMs = Infinity }: ReceiptDemands,
  nowMs = 0,
): string | null {
  if (key !== undefined && !('key' in command && equalBytes(command.key, toBytes(key))))
    return 'it is not about the requested key';
  if (header.index < minIndex)
    return `it is from entry ${header.index}, but entry ${minIndex} or later was required`;
  const ageMs = nowMs - header.timestamp;
  // N1: a timestamp far in the future is rejected. While the log's time is ahead of real time it does not advance, so
  // the receipt's age is unknown.
  if (-ageMs > Math.max(maxAgeMs, AHEAD_MS_MAX))
    return `its time is ${formatAge(-ageMs)} ahead of this clock, so its age is unknown`;
  return ageMs > maxAgeMs
    ? `it is ${formatAge(ageMs)} old, but the maximum age is ${formatAge(maxAgeMs)}`
    : null;
}

function describe(
  { request, header, epoch, signatures }: Receipt,
  clusterId: ClusterId,
  epochs: EpochHistory,
): Omit<ProvenReceipt, keyof ReceiptContent> {
  const signers = signatures.map(({ signer }) => signer);
  return {
    clusterId,
    client: epochs.nameOf(request.client) ?? request.client,
    index: BigInt(header.index),
    timeMs: header.timestamp,
    epoch,
    signers,
    replaced: epochs.replacedSince(epoch, signers),
    voters: epochs.configurationOf(epoch).voters.length,
  };
}
