/** The workloads: the operations that clients send to a cluster, and how many at once. */
import type { Workload, WorkloadOperation } from './contract.ts';
import { formatTick } from './text/format.ts';

/** C2: how many operations one client key may have in flight. More operations need more keys. */
const SESSION_WINDOW = 256;
/** The clients of an open loop. It needs enough of them to fall behind without reaching the sessions' windows. */
const OPEN_CLIENTS = 4;

const clientsFor = (inFlight: number) => Math.ceil(inFlight / SESSION_WINDOW);

const OPERATIONS: Readonly<Record<WorkloadOperation, string>> = {
  put: 'put',
  'put-receipt': 'put with a receipt',
  get: 'get, linearizable',
  'get-ordered': 'get, ordered in the log',
  'get-local': 'get, local',
  mixed: '95 % get, 5 % put, linearizable',
  import: 'import of a file',
  none: 'at rest',
};

const sizeOf = (bytes: number) => (bytes % 1024 === 0 ? `${bytes / 1024} KiB` : `${bytes} B`);

function nameOf(operation: WorkloadOperation, valueBytes: number): string {
  if (operation === 'put') return `put ${sizeOf(valueBytes)}`;
  const name = OPERATIONS[operation];
  return operation === 'put-receipt' ? `${name}, ${sizeOf(valueBytes)}` : name;
}

export function closedLoopWorkload(
  operation: WorkloadOperation,
  inFlight: number,
  valueBytes: number,
): Workload {
  const name = nameOf(operation, valueBytes);
  return {
    id: `${operation}-${valueBytes}-${inFlight}`,
    label: `${name}, ${formatTick(inFlight)} in flight`,
    group: name,
    operation,
    loop: { type: 'closed', inFlight },
    clients: clientsFor(inFlight),
    valueBytes,
  };
}

/** The same load, spread over a number of client keys. */
export function withClientKeys(workload: Workload, clients: number): Workload {
  const keys = `${clients} client keys`;
  return {
    ...workload,
    id: `${workload.id}-from-${clients}`,
    label: `${workload.label}, ${keys}`,
    group: `${workload.group}, ${keys}`,
    clients,
  };
}

export function openLoopWorkload(perSecond: number, valueBytes: number): Workload {
  return {
    id: `put-${valueBytes}-open-${perSecond}`,
    label: `put ${sizeOf(valueBytes)}, ${formatTick(perSecond)} due each second`,
    group: `put ${sizeOf(valueBytes)}, open loop`,
    operation: 'put',
    loop: { type: 'open', perSecond },
    clients: OPEN_CLIENTS,
    valueBytes,
  };
}

export function importWorkload(dataFile: string): Workload {
  const inFlight = SESSION_WINDOW;
  return {
    ...closedLoopWorkload('import', inFlight, 0),
    id: `import-${inFlight}`,
    dataFile,
  };
}

export const IDLE_WORKLOAD: Workload = {
  id: 'rest',
  label: OPERATIONS.none,
  group: OPERATIONS.none,
  operation: 'none',
  loop: { type: 'rest' },
  clients: 1,
  valueBytes: 0,
};

export function maxClientCount(workloads: readonly Workload[]): number {
  return Math.max(...workloads.map(({ clients }) => clients));
}
