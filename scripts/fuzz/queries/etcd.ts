/** Generates every query and command of the etcd service. */
import {
  encodeEtcdCommand,
  LEASE_TTL_MAX,
  TRANSACTION_PIECES_MAX,
  type EtcdCommand,
} from '../../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../../src/etcd/machine/machine.ts';
import { encodeEtcdQuery, type EtcdQuery } from '../../../src/etcd/machine/query.ts';
import { newestWriteRecordKey } from '../../../src/etcd/machine/records.ts';
import type {
  EtcdCompare,
  EtcdFormatVersion,
  EtcdOperation,
  EtcdTransaction,
} from '../../../src/etcd/machine/transaction-layout.ts';
import { NO_LEASE, type KeySelector, type WriteId } from '../../../src/etcd/machine/write.ts';
import { encodeCustomMachineCommand } from '../../../src/machine/custom-encoding.ts';
import { NEWEST_FORMAT_VERSION } from '../../../src/wire/service.ts';
import { txn } from '../../lib/fixtures/etcd-machine.ts';
import { U32_MAX, type Draw, type Generators } from './draw.ts';
import type { FuzzedService } from './service.ts';

function selector(draw: Draw): KeySelector {
  return draw.flag() ? { isRange: true, ...draw.interval() } : { isRange: false, key: draw.key() };
}

function writeId(draw: Draw): Required<WriteId> {
  return { revision: draw.position(), place: draw.place() };
}

function i64OrZero(draw: Draw): bigint {
  return draw.chance(1, 3) ? 0n : draw.i64();
}

const numberCompare: Generators<EtcdCompare, 'target'>['version'] = (draw) => ({
  keys: selector(draw),
  relation: draw.relation(),
  number: draw.flag() ? i64OrZero(draw) : BigInt(draw.position()),
});

const COMPARES: Generators<EtcdCompare, 'target'> = {
  value: (draw) => ({ keys: selector(draw), relation: draw.relation(), value: draw.value() }),
  version: numberCompare,
  created: numberCompare,
  modified: numberCompare,
  lease: numberCompare,
};

const OPERATIONS: Generators<EtcdOperation> = {
  put: (draw) => ({
    key: draw.key(),
    value: draw.orNull(draw.value()),
    lease: draw.orNull(i64OrZero(draw)),
  }),
  delete: (draw) => ({ keys: selector(draw) }),
  transaction,
};

/** Branches are often empty, so that readers may send the transaction, and the nesting ends. */
function transaction(draw: Draw): Required<EtcdTransaction> {
  const branch = (): EtcdOperation[] =>
    draw.list(draw.pick([0, 2]), () => draw.oneOf<EtcdOperation>('type', OPERATIONS));
  const compares = draw.list(2, () => draw.oneOf<EtcdCompare, 'target'>('target', COMPARES));
  return { type: 'transaction', compares, then: branch(), else: branch() };
}

const QUERIES: Generators<EtcdQuery> = {
  nothing: () => ({}),
  state: () => ({}),
  range: (draw) => ({
    keys: selector(draw),
    at: draw.orNull(writeId(draw)),
    limit: draw.pick([0, 1, 2, U32_MAX]),
    withValues: draw.flag(),
    isCounting: draw.flag(),
    resume: draw.orNull(writeId(draw)),
  }),
  history: (draw) => ({ from: writeId(draw) }),
  writes: (draw) => ({ ids: draw.list(4, () => writeId(draw)) }),
  judge: (draw) => ({ transaction: transaction(draw) }),
  leases: (draw) => ({ from: i64OrZero(draw) }),
  lease: (draw) => ({ lease: i64OrZero(draw), from: draw.orNull(draw.key()) }),
};

const COMMANDS: Generators<EtcdCommand> = {
  transaction,
  'delete-some': (draw) => ({ keys: selector(draw) }),
  grant: (draw) => ({
    lease: draw.i64(),
    ttl: draw.pick([1, LEASE_TTL_MAX]),
    prefix: draw.orNull(draw.prefix()) ?? undefined,
  }),
  renew: (draw) => ({ lease: draw.i64() }),
  end: (draw) => ({ lease: draw.i64(), renewed: draw.orNull(draw.position()) }),
  compact: (draw) => ({ revision: draw.position() }),
  sweep: (draw) => ({ from: draw.flag() ? 0 : draw.position() }),
  piece: (draw) => ({
    of: draw.orExtreme(0n, [draw.i64()]),
    place: draw.below(TRANSACTION_PIECES_MAX),
    bytes: draw.chance(1, 4) ? draw.value() : encodeEtcdCommand(transaction(draw)),
  }),
  assemble: (draw) => ({
    of: draw.orExtreme(0n, [draw.i64()]),
    pieces: draw.between(1, TRANSACTION_PIECES_MAX),
  }),
};

function encodeCommand(command: EtcdCommand): Uint8Array {
  return encodeCustomMachineCommand('command', encodeEtcdCommand(command));
}

export const ETCD_SERVICE: FuzzedService = {
  name: 'etcd',
  machines: (draw) => {
    const version = draw.orExtreme<EtcdFormatVersion>(NEWEST_FORMAT_VERSION.etcd, [1, 2, 3]);
    return () => etcdMachine(version);
  },
  query: (draw) => {
    // Ranges have the most fields, so they get more draws.
    const fields = draw.oneOf<EtcdQuery>('type', QUERIES, draw.chance(1, 3) ? 'range' : undefined);
    return { fields, bytes: encodeCustomMachineCommand('query', encodeEtcdQuery(fields)) };
  },
  command: (draw) => {
    const fields = draw.oneOf<EtcdCommand>('type', COMMANDS);
    return { fields, bytes: encodeCommand(fields) };
  },
  write: (draw) => {
    const grant = { type: 'grant', ...COMMANDS.grant(draw) } as const;
    const lease = draw.flag() ? NO_LEASE : grant.lease;
    const isDelete = draw.chance(1, 8);
    return ({ key, value }) => {
      const operation: EtcdOperation = isDelete
        ? { type: 'delete', keys: { isRange: false, key } }
        : { type: 'put', key, value, lease };
      return [grant, txn([operation])].map(encodeCommand);
    };
  },
  recordKey: newestWriteRecordKey,
};
