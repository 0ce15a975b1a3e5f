/** A4, for tests: runs each command twice on the same state, and compares the effects. */
import { equalBytes } from '../base/bytes.ts';
import { ByteWriter } from '../base/writer.ts';
import { encodeCustomMachineResult } from './custom-encoding.ts';
import type { RawContext, RawMachine, RawStore } from './raw.ts';

interface Trial {
  readonly result: Uint8Array;
  readonly writes: Uint8Array;
}

const DIFFERENCE = 'the same command on the same state gave two different results';

async function attempt(
  machine: RawMachine,
  command: Uint8Array,
  context: RawContext,
): Promise<Trial> {
  const writes = new ByteWriter();
  const { state } = context;
  const recorded: RawStore = {
    get: (key) => state.get(key),
    find: (key) => state.find(key),
    write: (key, value) => recorded.put(ByteWriter.toBytes(key), ByteWriter.toBytes(value)),
    scan: (start, end) => state.scan(start, end),
    put: (key, value) => {
      writes.u8(1).bytes(key).bytes(value);
      state.put(key, value);
    },
    delete: (key) => {
      writes.u8(0).bytes(key);
      state.delete(key);
    },
    mark: (key, isSet) => state.mark(key, isSet),
  };
  const result = await machine.apply(command, {
    state: recorded,
    client: context.client,
    index: context.index,
    now: context.now,
    sealed: context.sealed,
    budget: context.budget,
    findMark: context.findMark,
    isPast: context.isPast,
    get written() {
      return context.written;
    },
    get scanReads() {
      return context.scanReads;
    },
    undo: () => context.undo(),
  });
  return { result, writes: writes.finish() };
}

export function withDeterminismCheck(machine: RawMachine): RawMachine {
  return {
    raw: true,
    name: machine.name,
    isSequential: machine.isSequential === true,
    ...(machine.sizeOf && { sizeOf: machine.sizeOf }),
    ...(machine.expiryOf && { expiryOf: machine.expiryOf }),
    query: (query, context) => machine.query(query, context),
    apply: async (command, context) => {
      const first = await attempt(machine, command, context);
      context.undo();
      const second = await attempt(machine, command, context);
      const isSame =
        equalBytes(first.result, second.result) && equalBytes(first.writes, second.writes);
      if (isSame) return second.result;
      context.undo();
      return encodeCustomMachineResult({
        type: 'rejected',
        code: 'not-deterministic',
        text: DIFFERENCE,
      });
    },
  };
}
