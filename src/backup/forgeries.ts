/**
 * B5: forgeries that a faulty peer could make an honest node store, in releases before 0.10.0. Unlike other invalid
 * records, they do not show that the node is faulty.
 */
import { groupDigits } from '../base/text.ts';
import { leaderRotation } from '../consensus/model/configuration.ts';
import type { Entry } from '../consensus/model/entry.ts';
import type { LogIndex, NodeId } from '../consensus/model/ids.ts';
import type { SignatureChecker } from '../crypto/signatures.ts';
import { requestsOfEntry } from '../replica/machine-entry.ts';
import { BackupError } from './backup-error.ts';
import type { StoppedNodeLog } from './offline-log.ts';

/** A log can hold millions of requests, so an audit only counts further ones. */
export const FORGED_REQUESTS_LISTED_MAX = 10_000;

export interface ForgedRequest {
  readonly index: LogIndex;
  /** The name of the client that did not sign it, or its id if no configuration lists it. */
  readonly client: string;
  /** The leader that ordered it; null if this log does not prove that the entry is committed. */
  readonly leader: NodeId | null;
}

export class Forgeries {
  readonly requests: ForgedRequest[] = [];
  requestCount = 0;
  /** Describes the first forgery that is not a request. */
  record: string | null;
  readonly #log: StoppedNodeLog;

  constructor(log: StoppedNodeLog) {
    this.#log = log;
    this.record = log.forgedElection;
  }

  addRequestsOf(entry: Entry, signatures: SignatureChecker): void {
    const { known, recovered } = this.#log;
    const { index, term } = entry.header;
    // E1, N2: voters accept an entry only from the leader of its term.
    const { configuration, firstTerm } = signatures.keyring;
    const leaders = leaderRotation(configuration);
    const isCommitted = index <= recovered.committed.index;
    const leader = isCommitted ? (leaders[(term - firstTerm) % leaders.length] ?? null) : null;
    for (const request of requestsOfEntry(entry)) {
      if (signatures.request(request) === null) continue;
      const { client } = request.statement;
      if (this.requestCount++ < FORGED_REQUESTS_LISTED_MAX)
        this.requests.push({ index, client: known.nameOf(client) ?? client, leader });
    }
  }

  /** `from` and `to` are the first and the last entry that were checked. @throws ForgeryError */
  throwIfAny(from: LogIndex, to: LogIndex): void {
    const [first] = this.requests;
    if (first === undefined && this.record === null) return;
    const sentences = [
      first &&
        `entry ${first.index} is invalid: the client ${first.client} did not sign its request`,
      this.record,
    ].filter((text) => typeof text === 'string');
    const count = `Forged requests in entries ${from} to ${to}: ${groupDigits(this.requestCount)}`;
    throw new ForgeryError(this.#log.path, `${sentences.join(', and ')}. ${count}`, this);
  }
}

export class ForgeryError extends BackupError {
  readonly requests: readonly ForgedRequest[];
  readonly requestCount: number;

  constructor(path: string, findings: string, { requests, requestCount }: Forgeries) {
    super(
      'not-proven',
      path,
      `${findings}. Before release 0.10.0, a faulty member could make an honest node store this. Keep the directory, which a restore can use, and follow "Logs from before 0.10.0" in docs/upgrading.md`,
    );
    this.requests = requests;
    this.requestCount = requestCount;
  }
}
