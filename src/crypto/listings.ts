/**
 * What all configurations so far say about each node and client. Adding a configuration and each lookup take the same
 * time after any number of epochs.
 */
import { equalBytes } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { ClientRecord, Member } from '../consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../consensus/model/entry.ts';
import type { Epoch, PublicKey } from '../consensus/model/ids.ts';

/** When a client's previous key and its current key were added to the configuration, in milliseconds since 1970. */
export interface ClientKeyRotation {
  readonly formerMs: number;
  readonly sinceMs: number;
}

export interface NodeListing {
  /** The last epoch that lists the node, and how it does. */
  readonly epoch: Epoch;
  readonly member: Member;
  /** The epoch since which the node had been listed with that key, without interruption. */
  readonly keySince: Epoch;
  /** The last epoch in which the node was a voter. */
  readonly votedIn: Epoch | null;
  /** L1: its most recently listed keys, the newest first. */
  readonly keys: readonly PublicKey[];
}

export interface ClientListing {
  /** The last epoch that lists the client, and how it does. */
  readonly epoch: Epoch;
  readonly client: ClientRecord;
}

export class Listings {
  readonly nodes: Map<string, NodeListing> = new Map();
  /** By id. An id has only one key, because it is derived from the key (C1). */
  readonly clients: Map<string, ClientListing> = new Map();
  /** W14: by name, for each client whose key was replaced. */
  readonly keyChanges: Map<string, ClientKeyRotation> = new Map();
  /** How many keys the nodes have had. A key counts again if it is listed again. */
  nodeKeyCount = 0;
  readonly #keysByName = new Map<string, { readonly key: PublicKey; readonly sinceMs: number }>();

  /** `beginning` is the entry with which the next epoch begins. */
  add(beginning: Entry): void {
    const { epoch, members, voters, clients } = configurationOfEntry(beginning);
    for (const member of members) this.#addNode(member, epoch, voters.includes(member.id));
    for (const client of clients) {
      this.clients.set(client.id, { epoch, client });
      this.#addClientKey(client, beginning.header.timestamp);
    }
  }

  #addNode(member: Member, epoch: Epoch, isVoter: boolean): void {
    const { id, publicKey, nextKey } = member;
    const before = this.nodes.get(id);
    const keepsKey = before?.epoch === epoch - 1 && equalBytes(before.member.publicKey, publicKey);
    if (!keepsKey) this.nodeKeyCount++;
    const listed = nextKey === null ? [publicKey] : [nextKey, publicKey];
    const former = (before?.keys ?? []).filter(
      (key) => !listed.some((one) => equalBytes(one, key)),
    );
    this.nodes.set(id, {
      epoch,
      member,
      keySince: keepsKey ? before.keySince : epoch,
      votedIn: isVoter ? epoch : (before?.votedIn ?? null),
      keys: [...listed, ...former].slice(0, limits.linkKeysMax),
    });
  }

  #addClientKey({ name, publicKey: key }: ClientRecord, sinceMs: number): void {
    const former = this.#keysByName.get(name);
    if (former !== undefined && (former.key === key || equalBytes(former.key, key))) return;
    this.#keysByName.set(name, { key, sinceMs });
    if (former !== undefined) this.keyChanges.set(name, { formerMs: former.sinceMs, sinceMs });
  }
}
