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
export type { ErrorOutcome, MissingNode, Rejection, TangaroaErrorCode } from './errors.ts';
export type { EvidenceReport, HeldEvidence } from './admin/evidence.ts';
export type { UnprovenEvidence } from './admin/evidence-fetch.ts';
export { EvidenceChecker, verifyEvidence } from './admin/evidence-proof.ts';
export type { EvidenceDeps, EvidenceVerdict, ProvenEvidence } from './admin/evidence-proof.ts';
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
export type { ChangeOptions, ChangeStep } from './admin/reconfigurer.ts';
export type { Sealer } from './sealing/sealer.ts';
export type { Joining } from './admin/joining.ts';
export type { ChangeTexts, SignedChange } from './admin/signed-change.ts';
export type { Edit, EditOptions, NewMember } from './admin/edit.ts';
export type { Configuration as ClusterConfiguration } from '../consensus/model/configuration.ts';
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
export type { Genesis, GenesisResult } from '../wire/genesis.ts';
export type { KeyFile, KeyFileResult, KeyKind } from '../wire/key-file.ts';
