/** The workloads: the operations that clients send to a cluster, and how many at once. */
import type { Operation, Workload } from './contract.ts';
import { formatTick } from './text/format.ts';

/** C2: how many numbers of one client key may be open at once. More operations in flight need more keys. */
const WINDOW_OF_A_KEY = 256;
/** The clients of an open loop. It needs enough of them to fall behind without reaching the sessions' windows. */
const OPEN_CLIENTS = 4;

const clientsFor = (inFlight: number) => Math.ceil(inFlight / WINDOW_OF_A_KEY);

const OPERATIONS: Readonly<Record<Operation, string>> = {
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

function nameOf(operation: Operation, valueBytes: number): string {
  if (operation === 'put') return `put ${sizeOf(valueBytes)}`;
  const name = OPERATIONS[operation];
  return operation === 'put-receipt' ? `${name}, ${sizeOf(valueBytes)}` : name;
}

export function closed(operation: Operation, inFlight: number, valueBytes: number): Workload {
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
export function fromClients(workload: Workload, clients: number): Workload {
  const keys = `${clients} client keys`;
  return {
    ...workload,
    id: `${workload.id}-from-${clients}`,
    label: `${workload.label}, ${keys}`,
    group: `${workload.group}, ${keys}`,
    clients,
  };
}

/** @param perSecond puts */
export function open(perSecond: number, valueBytes: number): Workload {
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

export function importOf(dataFile: string): Workload {
  const inFlight = WINDOW_OF_A_KEY;
  return {
    ...closed('import', inFlight, 0),
    id: `import-${inFlight}`,
    dataFile,
  };
}

/** An idle cluster, to which no client sends anything. */
export const AT_REST: Workload = {
  id: 'rest',
  label: OPERATIONS.none,
  group: OPERATIONS.none,
  operation: 'none',
  loop: { type: 'rest' },
  clients: 1,
  valueBytes: 0,
};

/** @returns how many clients the largest needs */
export function clientsOf(workloads: readonly Workload[]): number {
  return Math.max(...workloads.map(({ clients }) => clients));
}
