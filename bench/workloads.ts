/** The workloads: the operations that clients send to a cluster, and how many at once. */
import { pluralize } from '../src/base/text.ts';
import type {
  KeyDistribution,
  Workload,
  WorkloadConditions,
  WorkloadOperation,
} from './contract.ts';
import { formatTick } from '../scripts/lib/text/format.ts';

export const DEFAULT_VALUE_BYTES = 200;
export const DEFAULT_KEY_COUNT = 4_096;
export const DEFAULT_READ_PERCENT = 95;
/** C2: how many operations one client key may have in flight. More operations need more keys. */
export const SESSION_WINDOW = 256;
/** The clients of an open loop. It needs enough of them to fall behind without reaching the sessions' windows. */
const OPEN_CLIENTS = 4;

/** The conditions of every row whose label does not name others. */
export const DEFAULT_CONDITIONS_TEXT = `Unless a row says otherwise, one client uses ${formatTick(DEFAULT_KEY_COUNT)} keys, at random in rows with gets, and otherwise in sequence.`;

const READS: readonly WorkloadOperation[] = ['get', 'get-ordered', 'get-local', 'mixed'];

export const hasReads = ({ operation }: WorkloadConditions): boolean => READS.includes(operation);

function defaultClients(loop: Workload['loop']): number {
  if (loop.type === 'closed') return Math.ceil(loop.inFlight / SESSION_WINDOW);
  return loop.type === 'open' ? OPEN_CLIENTS : 1;
}

const defaultDistribution = (conditions: WorkloadConditions): KeyDistribution =>
  hasReads(conditions) ? 'uniform' : 'sequential';

export const distributionOf = (conditions: WorkloadConditions): KeyDistribution =>
  conditions.distribution ?? defaultDistribution(conditions);

export function readPercentOf(conditions: WorkloadConditions): number {
  if (conditions.operation === 'mixed') return conditions.readPercent ?? DEFAULT_READ_PERCENT;
  return hasReads(conditions) ? 100 : 0;
}

function operationName(conditions: WorkloadConditions): string {
  const { operation, valueBytes, dataSet = 'a file' } = conditions;
  const size = valueBytes % 1024 === 0 ? `${valueBytes / 1024} KiB` : `${valueBytes} B`;
  const names: Record<WorkloadOperation, string> = {
    put: `put ${size}`,
    'put-receipt': `put ${size} with a receipt`,
    get: `linearizable get ${size}`,
    'get-ordered': `ordered get ${size}`,
    'get-local': `local get ${size}`,
    mixed: `${readPercentOf(conditions)} % gets, ${size}`,
    import: `import of ${dataSet}`,
    none: 'at rest',
  };
  return names[operation];
}

/** The conditions that differ from their defaults, each as a part of an id and as a part of a label. */
function unusualConditions(conditions: WorkloadConditions): { id: string; label: string }[] {
  const { loop, clients, keys = DEFAULT_KEY_COUNT, delayMs } = conditions;
  const distribution = distributionOf(conditions);
  return [
    clients !== defaultClients(loop) && { id: `from-${clients}`, label: clientsName(clients) },
    keys !== DEFAULT_KEY_COUNT && {
      id: `keys-${keys}`,
      label: `${formatTick(keys)} ${keys === 1 ? 'key' : 'keys'}`,
    },
    distribution !== defaultDistribution(conditions) && { id: distribution, label: distribution },
    delayMs !== undefined && { id: `delay-${delayMs}`, label: `${delayMs} ms delay` },
  ].filter((part) => part !== false);
}

const clientsName = (clients: number): string => pluralize(clients, 'client');

/** The label without the operation, such as `64 in flight, 64 clients`. */
export function loadName(conditions: WorkloadConditions): string {
  const { loop, clients } = conditions;
  return [
    ...(loop.type === 'closed' ? [`${formatTick(loop.inFlight)} in flight`] : []),
    ...(loop.type === 'open' ? [`${formatTick(loop.perSecond)} due each second`] : []),
    ...(clients > 1 && clients === defaultClients(loop) ? [clientsName(clients)] : []),
    ...unusualConditions(conditions).map(({ label }) => label),
  ].join(', ');
}

/** Like `loadName`, with the share of gets if there are any: `64 in flight, 90 % gets`. */
export const mixName = (conditions: WorkloadConditions): string =>
  loadName(conditions) + (hasReads(conditions) ? `, ${readPercentOf(conditions)} % gets` : '');

function baseId(conditions: WorkloadConditions): string {
  const { operation, loop, valueBytes, dataSet } = conditions;
  if (loop.type === 'rest') return 'rest';
  const load = loop.type === 'open' ? `open-${loop.perSecond}` : loop.inFlight;
  if (operation === 'import') return `import-${load}${dataSet === undefined ? '' : ` ${dataSet}`}`;
  const readPercent = readPercentOf(conditions);
  const isUsual = operation !== 'mixed' || readPercent === DEFAULT_READ_PERCENT;
  return `${operation}-${valueBytes}-${load}${isUsual ? '' : `-reads-${readPercent}`}`;
}

/** Derives the names of a workload from its conditions. */
export function makeWorkload(conditions: WorkloadConditions): Workload {
  const name = operationName(conditions);
  const unusual = unusualConditions(conditions);
  return {
    ...conditions,
    id: [baseId(conditions), ...unusual.map(({ id }) => id)].join('-'),
    label: [name, loadName(conditions)].filter((part) => part !== '').join(', '),
    group: [name, ...unusual.map(({ label }) => label)].join(', '),
  };
}

function workloadOf(
  operation: WorkloadOperation,
  loop: Workload['loop'],
  valueBytes: number,
): Workload {
  return makeWorkload({ operation, loop, valueBytes, clients: defaultClients(loop) });
}

export function closedLoopWorkload(
  operation: WorkloadOperation,
  inFlight: number,
  valueBytes: number,
): Workload {
  return workloadOf(operation, { type: 'closed', inFlight }, valueBytes);
}

export function openLoopWorkload(perSecond: number, valueBytes: number): Workload {
  return workloadOf('put', { type: 'open', perSecond }, valueBytes);
}

export function importWorkload(dataFile: string, dataSet: string): Workload {
  return makeWorkload({ ...closedLoopWorkload('import', SESSION_WINDOW, 0), dataFile, dataSet });
}

export const IDLE_WORKLOAD: Workload = workloadOf('none', { type: 'rest' }, 0);

/** The same load, spread over a number of clients. A closed loop cannot use more clients than it has operations. */
export function withClients(workload: Workload, clients: number): Workload {
  const { loop } = workload;
  const clientsMax = loop.type === 'closed' ? loop.inFlight : loop.type === 'rest' ? 1 : Infinity;
  return makeWorkload({ ...workload, clients: Math.min(clients, clientsMax) });
}

/** Whether a client may have several operations in flight, which the client library then sends as one request. */
export function canBatch({ loop, clients }: Workload): boolean {
  return loop.type === 'open' || (loop.type === 'closed' && loop.inFlight > clients);
}
