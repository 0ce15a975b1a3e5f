/** The client library for a browser: `import { TangaroaClient, browserDeps } from 'tangaroa/client'`. */
export { TangaroaClient } from './client.ts';
export type {
  AbortSignalLike,
  CallOptions,
  ClientClock,
  ClientDeps,
  ClientOptions,
  Connection,
  ConnectionEvents,
  Transport,
} from './ports.ts';
export { TangaroaError, describeMissing } from './errors.ts';
export type {
  ErrorOutcome,
  MissingNode,
  Rejection,
  TangaroaErrorCode,
  TangaroaErrorDetail,
} from './errors.ts';
export type { EvidenceReport, HeldEvidence } from './admin/evidence.ts';
export type { UnprovenEvidence } from './admin/evidence-fetch.ts';
export { EvidenceChecker, verifyEvidence } from './admin/evidence-proof.ts';
export type {
  EvidenceDeps,
  EvidenceVerdict,
  ProvenEvidence,
  InvalidProofResult,
} from './admin/evidence-proof.ts';
export { verifyReceipt } from './receipt-proof.ts';
export type {
  ProvenReceipt,
  ReceiptContent,
  ReceiptDemands,
  ReceiptDeps,
  ReceiptVerdict,
} from './receipt-proof.ts';
export * from './api.ts';
export { revisionIndex, revisionOrder } from './answers.ts';
export { formatRevision, keyText, parseRevision } from './readable.ts';
export type { ChangeOptions, ChangeStep, SubmitChangeOptions } from './admin/reconfigurer.ts';
export type { Lock, LockOptions, LockSignal } from './locks/lock.ts';
export type { Sealer } from './sealing/sealer.ts';
export type { Joining } from './admin/joining.ts';
export type { ChangeTexts, SignedChange } from './admin/signed-change.ts';
export type { Edit, EditOptions, NewClient, NewMember } from './admin/edit.ts';
export type {
  Configuration as ClusterConfiguration,
  ClientRecord,
  Member,
  ProtocolParameters,
} from '../consensus/model/configuration.ts';
export type { NodeReport, NodeStatus, StatusOptions } from './status.ts';
export type { ReportedFields } from '../wire/reported-fields.ts';
export type { Check, MakeTrust, Trust, TrustDeps, TrustOptions } from './trust.ts';
export { browserDeps, webSocketTransport } from './browser.ts';
export type {
  BrowserGlobals,
  WebSocketConstructor,
  WebSocketLike,
  WebSocketOptions,
} from './browser.ts';
export { formatEpochs, parseEpochs } from './epochs.ts';
export type { EpochsResult } from './epochs.ts';
export { parseGenesis, parseKeyFile, portableDigest, portableEd25519 } from './portable.ts';
export type {
  Genesis,
  GenesisResult,
  GenesisClient,
  GenesisDocument,
  GenesisVoter,
} from '../wire/genesis.ts';
export type { KeyFile, KeyFileResult, KeyKind } from '../wire/key-file.ts';
export type {
  ClientId,
  ClusterId,
  Epoch,
  Hash,
  HashFunction,
  LogIndex,
  NodeId,
  PublicKey,
  Signature,
  Term,
} from '../consensus/model/ids.ts';
export type { EpochProof } from '../consensus/model/certificate.ts';
export type { EvidenceBody } from '../consensus/model/equivocation.ts';
export type { EvidenceId, EvidenceKind } from '../consensus/model/evidence.ts';
export type { HandshakeRejectCode } from '../consensus/model/handshake.ts';
export type { Ed25519 } from '../crypto/ed25519.ts';
export type { VerifiedEpochs } from '../crypto/epochs.ts';
export type { KeyValueCommand, KeyValueOperation } from '../key-value/command.ts';
export type { CustomMachineCommand } from '../machine/custom-encoding.ts';
export type { Role } from '../base/role.ts';
export type { SpaceLimit, SpaceLimitChange } from '../base/space-limit.ts';
export type { JsonFields } from '../base/json.ts';
export type { DecodeFailure } from '../base/binary.ts';
export type { ServiceName } from '../wire/service.ts';
export type { ProtocolName } from '../wire/protocol.ts';
