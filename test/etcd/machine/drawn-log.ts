/** Executes a drawn log, and returns all that must be equal in each release. */
import { Random } from '../../../src/base/random.ts';
import { encodeEtcdCommand } from '../../../src/etcd/machine/command.ts';
import { readRevisionCounters } from '../../../src/etcd/machine/machine.ts';
import { encodeEtcdQuery } from '../../../src/etcd/machine/query.ts';
import { INITIAL_REVISION_COUNTERS } from '../../../src/etcd/machine/records.ts';
import { encodeCustomMachineCommand } from '../../../src/machine/custom-encoding.ts';
import { openExecutor } from '../../../src/machine/executor.ts';
import type { RawMachine } from '../../../src/machine/raw.ts';
import { entryAt, memoryDatabase, request, sha256 } from '../../../scripts/lib/fixtures/machine.ts';
import { drawCommands, times } from './drawn-commands.ts';

const LEASES = encodeCustomMachineCommand('query', encodeEtcdQuery({ type: 'leases', from: 0n }));

/** The trace has the budget after each command, and each state's digest, which covers all results. */
export async function traceDrawnLog(
  seed: number,
  etcd: RawMachine,
  open: typeof openExecutor = openExecutor,
): Promise<readonly string[]> {
  const random = new Random(seed);
  const trace: string[] = [];
  let counters = INITIAL_REVISION_COUNTERS;
  const apply = etcd.apply.bind(etcd);
  etcd.apply = async (command, context) => {
    const result = await apply(command, context);
    trace.push(`${context.budget.reads} reads left, ${context.budget.bytesRead} bytes read`);
    counters = readRevisionCounters(context);
    return result;
  };
  const executor = await open({
    database: memoryDatabase(),
    digest: sha256,
    machine: etcd,
    queryLimit: undefined,
  });
  const limits = seed % 2 === 0 ? [] : [{ prefix: 'a', bytes: 1_500 }];
  for (let index = 1; index <= 60; index++) {
    const commands = times(1 + random.below(4), () => drawCommands(random, counters)).flat();
    const raw = commands.map((one) =>
      encodeCustomMachineCommand('command', encodeEtcdCommand(one)),
    );
    const first = 100n * BigInt(index);
    const sent = request({ first, acknowledged: first - 1n, raw: [...raw, LEASES] });
    await executor.apply({ ...entryAt(index, [sent]), limits, isMetered: index > 10 });
    trace.push(executor.stateDigest);
  }
  return trace;
}
