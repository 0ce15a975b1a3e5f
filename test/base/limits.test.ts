/**
 * Tests the relations between limits: each component of a node must have the capacity for the data that another one may
 * send.
 */
import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';

const RELATIONS: readonly (readonly [string, boolean])[] = [
  ['a request fits the session window', limits.commandsPerRequestMax <= limits.sessionWindow],
  ['no process is the only one of its key', limits.processRequestsMax < limits.clientRequestsMax],
  [
    'the largest put fits a request',
    limits.keyBytesMax + limits.valueBytesMax + 4_096 <= limits.requestBytesMax,
  ],
  ['the largest request fits a batch', limits.requestBytesMax + 4_096 <= limits.batchBytesMax],
  [
    'the targets are within the bounds',
    limits.batchBytesTarget <= limits.batchBytesMax &&
      limits.requestsPerBatchTarget <= limits.requestsPerBatchMax,
  ],
  ['a full batch fits a frame', limits.batchBytesMax + 1_048_576 <= limits.frameBytesMax],
  [
    'a full fetch answer fits a frame',
    limits.fetchBytesMax + limits.batchBytesMax + 1_048_576 <= limits.frameBytesMax,
  ],
  ['an honest window can be certified (N5)', limits.window <= limits.certificateHeadersMax],
  [
    'entries that all nodes lose in a power failure delay no term, and a fetch always reaches a stored certificate',
    limits.certificateSpacing + limits.acceptAheadMax + limits.window < limits.openingsMax &&
      limits.openingsMax + 13 * limits.votersMax + limits.certificateSpacing <=
        limits.fetchHeadersMax,
  ],
  ['a manifest fits a frame', 32 * limits.snapshotPartsMax + 4_096 <= limits.frameBytesMax],
  ['the largest frame fits a queue', limits.frameBytesMax < limits.peerQueueBytesMax],
  ['a request fits a queue', limits.requestBytesMax + 4_096 < limits.clientQueueBytesMax],
  ['a follower accepts an honest window', limits.window <= limits.acceptAheadMax],
  ['a batch can be worth an entry', limits.entryBytesWorthwhile <= limits.batchBytesTarget],
  [
    'a node remembers statements about all entries that a follower accepts, and about a whole message of entries',
    2 * limits.acceptAheadMax <= limits.witnessedIndexesMax,
  ],
  [
    'remembered statements can be proven',
    limits.witnessedIndexesMax <= limits.fetchHeadersMax &&
      limits.fetchHeadersMax < limits.recentHeaders,
  ],
  ['the largest value can be answered', limits.valueBytesMax + 64_096 <= limits.resultBytesMax],
  ['the largest frame fits an empty queue', limits.frameBytesMax <= limits.clientQueueBytesMax],
  [
    'a handshake fits the bytes that an unauthenticated end may send',
    2 * limits.handshakeFrameBytesMax < limits.handshakeBytesMax,
  ],
  [
    'the largest transaction can run',
    2 * limits.operationsPerTransactionMax + limits.commandsPerRequestMax <=
      limits.operationsPerRequestMax,
  ],
  ['a whole answer fits an entry', limits.resultBytesMax <= limits.entryResultBytesMax],
  ['an empty entry has the budget for any command', limits.commandStepsMax <= limits.entryReadsMax],
  [
    'an honest window and a fetch answer fit into memory together',
    limits.acceptAheadMax + limits.fetchEntriesMax <= limits.heldEntriesMax &&
      limits.acceptAheadBytesMax + limits.fetchBytesMax <= limits.heldBytesMax,
  ],
  [
    'a full AppendEntries fits a frame',
    limits.fetchBytesMax + limits.batchBytesMax + 1_048_576 <= limits.frameBytesMax,
  ],
  [
    'evidence with all its headers fits an answer to a client',
    2 * limits.fetchHeadersMax * 97 + 1_024 <= limits.evidenceBytesMax &&
      limits.evidenceBytesMax + 64 <= limits.resultBytesMax,
  ],
  [
    'a handshake can hold an epoch that began with the longest evidence',
    limits.configurationBytesMax +
      limits.evidenceBytesMax +
      (limits.fetchHeadersMax + limits.certificateHeadersMax) * 97 +
      256 * limits.votersMax <=
      limits.epochProofBytesMax,
  ],
  ['any result can have a receipt', limits.resultBytesMax + 105 <= limits.answerBytesMax],
  [
    'every receipt fits a file',
    ((limits.requestBytesMax + limits.answerBytesMax + 130 * limits.votersMax) / 3) * 4 + 1_024 <=
      limits.receiptCharactersMax,
  ],
  [
    'all evidence against the tolerated number of faulty nodes fits a file',
    (limits.evidenceBytesMax / 3) * 4 + 1_536 <= limits.evidenceLineBytesMax &&
      Math.floor((limits.votersMax - 1) / 3) *
        limits.evidencePerCulpritMax *
        limits.evidenceLineBytesMax <=
        limits.evidenceFileBytesMax,
  ],
  [
    'every valid entry can be sent',
    limits.requestsPerBatchMax <= limits.unprovenSignaturesMax &&
      2 * limits.votersMax <= limits.unprovenSignaturesMax &&
      limits.unprovenSignaturesMax <= limits.fetchSignaturesMax,
  ],
  [
    'all entries that an honest leader has in flight are accepted',
    2 * limits.window * limits.requestsPerBatchTarget <= limits.acceptAheadRequestsMax,
  ],
  ['all open requests of a client are kept', limits.sessionWindow <= limits.pendingPerClientMax],
  ['all entries in memory may wait for the disk', limits.heldBytesMax < limits.writesBytesMax],
  [
    "L2: the reserves and all budgets of clients fit a node's memory",
    limits.runtimeReserveBytes +
      limits.levelDbReserveBytes +
      limits.recentChangesReserveBytes +
      limits.garbageReserveBytes +
      limits.connectionBuffersBytesMax +
      2 * limits.inboxBytesMax +
      limits.deferredBytesMax +
      limits.queuedReadsBytesMax +
      limits.deferredReadsBytesMax +
      limits.awaitedReadsBytesMax +
      limits.watchedBytesMax <=
      limits.nodeMemoryBytesMax,
  ],
  [
    'W17: the budgets of the etcd API leave a quarter of its memory to its thread',
    3 * (limits.apiRequestsBytesMax + limits.apiAnswersBytesMax) <= 0.75 * limits.apiMemoryBytesMax,
  ],
  [
    '100 slow uploads of the largest request fit the buffers',
    100 * limits.requestBytesMax <= limits.connectionBuffersBytesMax,
  ],
];

test.each(RELATIONS)('%s', (_, holds) => {
  expect(holds).toBe(true);
});
