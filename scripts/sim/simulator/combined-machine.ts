/**
 * A state machine that combines the key-value service with the etcd service or a custom one, for runs with clients of
 * both. The first byte of a command or of a record's key selects the service.
 */
import { CUSTOM_MACHINE_OPCODES } from '../../../src/base/node-codes.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import { RECORD_PREFIX } from '../../../src/etcd/machine/records.ts';
import type { EtcdFormatVersion } from '../../../src/etcd/machine/transaction-layout.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import type { RecordExpiryLookup } from '../../../src/machine/expiry.ts';
import type { RawContext, RawMachine } from '../../../src/machine/raw.ts';
import { NEWEST_FORMAT_VERSION } from '../../../src/wire/service.ts';

export const SIM_ETCD_FORMAT_VERSION: EtcdFormatVersion = NEWEST_FORMAT_VERSION.etcd;

export function isCustomMachineCommand([code]: Uint8Array): boolean {
  return code === CUSTOM_MACHINE_OPCODES.command || code === CUSTOM_MACHINE_OPCODES.query;
}

/** Whether a record's key belongs to the etcd service. Simulated key-value clients never use such keys. */
function isOfEtcd(key: Uint8Array): boolean {
  const isState = key[0] === RECORD_PREFIX.state;
  return isState ? key.length === 1 : (Object.values(RECORD_PREFIX) as unknown[]).includes(key[0]);
}

class TwoServices implements RawMachine {
  readonly raw = true;
  readonly isSequential = true;
  readonly name = 'key-value';
  readonly #keyValue = keyValueMachine();
  readonly #other: RawMachine;
  /** How many writes of the present entry the other service has made. */
  #foreign = 0;

  constructor(other: RawMachine) {
    this.#other = other;
  }

  async apply(command: Uint8Array, context: RawContext): Promise<Uint8Array> {
    const before = context.written;
    if (before === 0) this.#foreign = 0;
    if (!isCustomMachineCommand(command))
      return this.#keyValue.apply(command, this.#numbered(context));
    const result = await this.#other.apply(command, context);
    this.#foreign += context.written - before;
    return result;
  }

  /**
   * Returns a context whose count of writes excludes those of the other service. The key-value service derives revisions
   * from that count, and they must match the model in `LinearizabilityChecker`, which sees only key-value writes.
   */
  #numbered(context: RawContext): RawContext {
    const { state, client, budget, scanReads, findMark, isPast, index, now, sealed } = context;
    const foreign = this.#foreign;
    return {
      state,
      client,
      budget,
      scanReads,
      findMark,
      isPast,
      index,
      now,
      sealed,
      get written() {
        return context.written - foreign;
      },
      undo: () => context.undo(),
    };
  }

  readonly expiryOf: RecordExpiryLookup = (key, record) =>
    isOfEtcd(key) ? null : (this.#keyValue.expiryOf?.(key, record) ?? null);

  writtenAt(key: Uint8Array, record: Uint8Array): number {
    return isOfEtcd(key) ? 0 : (this.#keyValue.writtenAt?.(key, record) ?? 0);
  }

  query(...asked: Parameters<RawMachine['query']>): ReturnType<RawMachine['query']> {
    return (isCustomMachineCommand(asked[0]) ? this.#other : this.#keyValue).query(...asked);
  }
}

export function keyValueAndEtcdMachine(): RawMachine {
  return new TwoServices(etcdMachine(SIM_ETCD_FORMAT_VERSION));
}

/** The keys of `custom` must begin like those of the etcd service. */
export function keyValueAndCustomMachine(custom: RawMachine): RawMachine {
  return new TwoServices(custom);
}
