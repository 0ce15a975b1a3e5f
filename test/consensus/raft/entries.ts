/** Builds entries of plain Raft, which identifies an entry by index and term instead of a hash. */
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import { createEntry, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Epoch, LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import {
  makeGenesisEntry as makeAnyGenesis,
  makeRequest,
} from '../../../scripts/lib/cores/cluster.ts';
import { raftEntryHash, raftHasher } from '../../../src/consensus/raft/entry-hash.ts';

export function makeGenesisEntry(configuration: Configuration): Entry {
  return makeAnyGenesis(configuration, raftHasher);
}

export function positionAt(index: number, term: number): Position {
  return { index: index as LogIndex, hash: raftEntryHash(index as LogIndex, term as Term) };
}

/** Makes entries from an index on, one for each given term. The entry before them has `previousTerm`. */
export function entriesOf(
  from: number,
  terms: readonly number[],
  previousTerm = 0,
  requests: readonly ClientRequest[] = [],
): readonly Entry[] {
  return terms.map((term, i) =>
    createEntry(
      {
        index: (from + i) as LogIndex,
        epoch: 0 as Epoch,
        term: term as Term,
        parent: positionAt(from + i - 1, i === 0 ? previousTerm : (terms[i - 1] as number)).hash,
        kind: 'batch',
        timestamp: 0,
      },
      new Uint8Array(requests.reduce((sum, { bytes }) => sum + bytes.length, 4)),
      { kind: 'batch', requests },
      raftHasher,
    ),
  );
}

let clients = 0;

/** The first request of a new client, so that no request makes another one void. */
export function nextRequest(bytes = 100): ClientRequest {
  clients++;
  return makeRequest(clients.toString(16).padStart(64, '0'), 1n, bytes);
}
