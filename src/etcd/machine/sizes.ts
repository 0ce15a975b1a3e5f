/**
 * The sizes at which the state machine ends a page or a batch. Results in the log depend on them, so all nodes use
 * `ETCD_MACHINE_SIZES` (W7). Random tests pass tiny ones, so that a few keys cross each end.
 */
export interface EtcdMachineSizes {
  /** W5: the most keys that a command may delete. A watch sends all changes of one command at once. */
  readonly changedKeysMax: number;
  /** W5: the most bytes in the values of those keys. */
  readonly changedBytesMax: number;
  /** The most records that a command reads; at most `RECORD_READS_MAX`. */
  readonly commandReadsMax: number;
  /** A sweep stops after this many writes. Before format version 4, it first finishes their revision. */
  readonly sweepWritesMax: number;
  /** A sweep also stops after this many bytes of keys and values, because it has to read them. */
  readonly sweepBytesMax: number;
  /** A page ends after this many reads; at least 2, and at most `RECORD_READS_MAX`. */
  readonly pageReadsMax: number;
  /** A page ends after this many bytes, even if the result has space for more. */
  readonly pageBytesMax: number;
  /** How many searches for old versions run at once. Other work needs the same storage threads. */
  readonly searchesMax: number;
}

/** The most records that a command or a query reads, so that other clients do not wait long for it. */
export const RECORD_READS_MAX = 16_384;

export const ETCD_MACHINE_SIZES: EtcdMachineSizes = {
  changedKeysMax: 1_024,
  changedBytesMax: 16_777_216,
  commandReadsMax: RECORD_READS_MAX,
  sweepWritesMax: 1_024,
  sweepBytesMax: 4_194_304,
  pageReadsMax: RECORD_READS_MAX,
  pageBytesMax: Infinity,
  searchesMax: 32,
};
