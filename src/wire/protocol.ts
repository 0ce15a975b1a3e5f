/** The protocols that a genesis document can name. A cluster never changes its protocol. */
import { hashChain } from '../consensus/model/entry.ts';
import type { Naming } from '../consensus/model/entry.ts';
import type { Digest } from '../consensus/model/ids.ts';
import { faultsTolerated, noByzantineFaults } from '../consensus/model/quorum.ts';
import type { Faults } from '../consensus/model/quorum.ts';
import { termNaming } from '../consensus/raft/naming.ts';

/** `tangaroa`: f of 3f+1 nodes may be faulty in any way. `raft`: nodes may only crash. */
export type ProtocolName = 'tangaroa' | 'raft';

export const PROTOCOL_NAMES: readonly ProtocolName[] = ['tangaroa', 'raft'];

export function isProtocolName(text: string): text is ProtocolName {
  return (PROTOCOL_NAMES as readonly string[]).includes(text);
}

export function namingOf(protocol: ProtocolName, digest: Digest): Naming {
  switch (protocol) {
    case 'tangaroa':
      return hashChain(digest);
    case 'raft':
      return termNaming;
  }
}

/** How many voters may be faulty in a protocol. The size of quorums follows from it. */
export function faultsOf(protocol: ProtocolName): Faults {
  switch (protocol) {
    case 'tangaroa':
      return faultsTolerated;
    case 'raft':
      return noByzantineFaults;
  }
}
