import { limits } from '../base/limits.ts';

/**
 * The CPU cost of each kind of work, in microseconds on a computer from 2020, rounded up (L2). Rate limits and the
 * event loop's time budget use these figures instead of measured times, on real nodes and in the simulator. So only the
 * proportions matter.
 */
export const WORK_COST_US = {
  /** A frame or a ping: read from the stream, decoded, and checked by the core. */
  frame: 25,
  /** A byte that is read from a socket, copied, decoded and collected as garbage. */
  byteRead: 0.0085,
  /** A byte of a configuration: decoded, and validated. */
  byteConfigured: 0.06,
  /** Decoding an entry without its content, which takes two hashes. */
  entryRead: 8,
  /** Verifying a signature. */
  signature: 70,
  /** Decoding a signature, or finding it in the signature cache. */
  signatureRead: 9,
  /** Storing a request in the log, the state and its session. */
  request: 60,
  /** A byte of a request: forwarded, hashed, and written twice. */
  byteOrdered: 0.028,
  /**
   * One operation of a command, or one row that it reads. The figure is twice the measured time, because all later
   * entries wait for this work.
   */
  operation: 12,
  /** Comparing a watched query with an older one for the same keys. */
  watcherCompared: 0.05,
  /** Signing an answer. */
  answer: 30,
  /** A byte sent over a connection: read from the state, encoded, hashed, sent. */
  byteAnswered: 0.01,
  /** Collecting and encoding a node's status. */
  statusReport: 100,
  /** Reading an entry or a header from the log for a peer. */
  recordServed: 30,
  handshake: 2_000,
} as const;

export function frameReadUs(bytes: number): number {
  return WORK_COST_US.frame + bytes * WORK_COST_US.byteRead;
}

/** The further cost of a frame of this size that holds a configuration. */
export function configurationReadUs(bytes: number): number {
  return Math.min(bytes, limits.configurationBytesMax) * WORK_COST_US.byteConfigured;
}

/**
 * The share of its cost that is charged for a frame which a node drops undecoded. An honest sender cannot know that its
 * frames are dropped, so this must leave it the traffic of a busy cluster: 20,000 frames or 58 MB a second.
 */
export const DROPPED_SHARE: number = 1 / 25;
