/**
 * Compares the committed entries of honest nodes with what the clients sent, and with each other. The records at the end
 * do not show a forged or dropped write whose key has expired or been deleted since.
 */
import { BackupError } from '../../../src/backup/backup-error.ts';
import { equalBytes } from '../../../src/base/bytes.ts';
import { makeDefaultTrustModel, type MakeTrust } from '../../../src/client/trust.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import type { RequestStatement } from '../../../src/consensus/model/statement.ts';
import { decodeCommand, encodeCommand } from '../../../src/key-value/command.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { describeCommand, type ClientHistory } from './history.ts';

/** What can be wrong with a log. Each text continues with the node's name. */
export const LOG_DEFECTS = {
  forged: 'the log has a request that no client sent',
  omitted: 'an acknowledged write is not in its log entry',
  forked: 'a committed entry differs from that of another honest node',
  backdated: 'the time of the log goes back',
  unproven: 'the log has an invalid certificate',
} as const;
export type LogDefect = keyof typeof LOG_DEFECTS;

export interface LogAuditResult extends Readonly<Record<LogDefect, number>> {
  readonly node: string;
  /** The entries that were compared, and the index of the first. A node deletes older ones after snapshots (K4). */
  readonly entries: number;
  readonly from: number | null;
  /** The first entries with each defect. Each line begins with the name of the defect. */
  readonly examples: readonly string[];
}

const EXAMPLES = 2;

export class LogAuditor {
  readonly #history: Pick<ClientHistory, 'writesByIndex'>;
  readonly #sent = new Set<string>();
  /** By index: the entry of the first node that had one. */
  readonly #committed = new Map<number, { readonly node: string; readonly content: string }>();

  constructor(history: Pick<ClientHistory, 'writesByIndex'>) {
    this.#history = history;
  }

  /** A dependency for the clients of the load, which records each request that they make. */
  readonly makeTrust: MakeTrust = (options, deps) => {
    const trust = makeDefaultTrustModel(options, deps);
    return {
      ...trust,
      sign: (statement) => {
        if (statement.kind === 'client-request') this.recordSent(statement);
        return trust.sign(statement);
      },
    };
  };

  recordSent(statement: RequestStatement): void {
    this.#sent.add(identityOf(statement));
  }

  /** `stolen` are the ids of the clients whose keys the attacker has. Their requests are no forgeries. */
  async audit(
    node: string,
    log: AsyncIterable<Entry> | Iterable<Entry>,
    stolen: readonly string[],
  ): Promise<LogAuditResult> {
    const counts = { entries: 0, forged: 0, omitted: 0, forked: 0, backdated: 0, unproven: 0 };
    const examples: string[] = [];
    let from: number | null = null;
    let previousMs = -Infinity;
    try {
      for await (const entry of log) {
        const { index, timestamp } = entry.header;
        from ??= index;
        counts.entries++;
        for (const [kind, detail] of this.#defectsOf(node, entry, previousMs, stolen))
          if (counts[kind]++ < EXAMPLES) examples.push(`${kind} entry ${index}: ${detail}`);
        previousMs = timestamp;
      }
    } catch (error) {
      // N5: such a log cannot be read because its node has accepted a false proof.
      if (!(error instanceof BackupError) || error.code !== 'not-proven') throw error;
      counts.unproven++;
      examples.push(`unproven ${error.message}`);
    }
    return { node, from, ...counts, examples };
  }

  *#defectsOf(
    node: string,
    { header, payload, content }: Entry,
    previousMs: number,
    stolen: readonly string[],
  ): Generator<readonly [LogDefect, string]> {
    // N2: the audit of records can miss this, because clients learn the timestamps of only a few entries.
    if (header.timestamp < previousMs)
      yield ['backdated', `${previousMs - header.timestamp} ms before its parent`];
    const requests = content.kind === 'batch' ? content.requests : [];
    for (const request of requests)
      if (
        !this.#sent.has(identityOf(request.statement)) &&
        !stolen.includes(request.statement.client)
      )
        yield ['forged', describeRequest(request)];
    const commands = requests.flatMap((request) => request.commands);
    for (const write of this.#history.writesByIndex.get(header.index) ?? []) {
      const bytes = encodeCommand(write);
      if (!commands.some((command) => equalBytes(command, bytes)))
        yield ['omitted', describeCommand(write)];
    }
    // The hash of an entry in plain Raft stands only for its index and term.
    const own = { node, content: `${header.term} ${header.timestamp} ${nativeDigest(payload)}` };
    const other = this.#committed.get(header.index) ?? own;
    this.#committed.set(header.index, other);
    if (other.content !== own.content) yield ['forked', `${other.node} has another`];
  }
}

function identityOf({
  client,
  session,
  first,
  acknowledged,
  commandsDigest,
}: RequestStatement): string {
  return `${client} ${session} ${first} ${acknowledged} ${commandsDigest}`;
}

function describeRequest({ commands: [first = new Uint8Array(0)] }: ClientRequest): string {
  const decoded = decodeCommand(first);
  return `a request that begins with ${decoded.ok ? describeCommand(decoded.value) : 'an invalid command'}`;
}
