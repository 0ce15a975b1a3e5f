/** The keys of one configuration, and the entry with which its epoch starts. */
import type { ElectionBase } from '../consensus/model/certificate.ts';
import type { ClientRecord, Configuration, Member } from '../consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../consensus/model/entry.ts';
import type { ClientId, Epoch, Hash, NodeId, Term } from '../consensus/model/ids.ts';
import { configurationKeyProblem } from './key.ts';

/** Only administrators can sign changes, and the first one to commit ends the epoch. So few are ever checked. */
const CHECKED_CHANGES_MAX = 1_024;

export class Keyring {
  readonly configuration: Configuration;
  readonly epoch: Epoch;
  readonly voters: readonly NodeId[];
  /** The first term of the epoch: the configuration entry's term + 1 (G1). */
  readonly firstTerm: Term;
  /** The base of a node that has no certificate of this epoch; it ranks (epoch, firstTerm - 1, index). */
  readonly epochStart: ElectionBase;
  readonly #members: ReadonlyMap<string, Member>;
  readonly #clients: ReadonlyMap<string, ClientRecord>;
  /** The results of `newKeyProblem`, by the digest of the next configuration. */
  readonly #keyProblems = new Map<Hash, string | null>();

  constructor(epochStart: Entry) {
    const configuration = configurationOfEntry(epochStart);
    const { index, term } = epochStart.header;
    this.configuration = configuration;
    this.epoch = configuration.epoch;
    this.voters = configuration.voters;
    this.firstTerm = (term + 1) as Term;
    this.epochStart = {
      rank: { epoch: configuration.epoch, term, index },
      position: { index, hash: epochStart.hash },
      certificate: null,
    };
    this.#members = new Map(configuration.members.map((member) => [member.id, member]));
    this.#clients = new Map(configuration.clients.map((client) => [client.id, client]));
  }

  member(id: NodeId): Member | null {
    return this.#members.get(id) ?? null;
  }

  isVoter(id: NodeId): boolean {
    return this.voters.includes(id);
  }

  client(id: ClientId): ClientRecord | null {
    return this.#clients.get(id) ?? null;
  }

  /**
   * G4: checks the keys that the next configuration adds. Each takes a millisecond, and anybody can repeat a signed
   * change, so the result is cached (L2).
   */
  newKeyProblem(next: Configuration, digest: Hash): string | null {
    const known = this.#keyProblems.get(digest);
    if (known !== undefined) return known;
    if (this.#keyProblems.size >= CHECKED_CHANGES_MAX) this.#keyProblems.clear();
    const problem = configurationKeyProblem(next, this.configuration);
    this.#keyProblems.set(digest, problem);
    return problem;
  }
}
