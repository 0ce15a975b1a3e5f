/** Judges what honest nodes accept, send and store. No oracle knows a particular bug. */
import { auditLog } from '../../../src/backup/audit-log.ts';
import { readStoppedNodeLog } from '../../../src/backup/offline-log.ts';
import type { Certificate } from '../../../src/consensus/model/certificate.ts';
import { hashHeaders, isOnHashChain } from '../../../src/consensus/model/chain.ts';
import {
  leaveJointConfiguration,
  sameConfiguration,
  type ConfigurationChange,
} from '../../../src/consensus/model/change.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClientId,
  type Epoch,
  type Hash,
  type NodeId,
  type PublicKey,
  type Signature,
} from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import { quorumSize } from '../../../src/consensus/model/quorum.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { signingBytes } from '../../../src/consensus/model/signing.ts';
import type { Signed, Statement } from '../../../src/consensus/model/statement.ts';
import { applyVoterReplacement } from '../../../src/consensus/model/voter-replacement.ts';
import type { VerificationResult } from '../../../src/crypto/verdict.ts';
import { MessageVerifier } from '../../../src/crypto/verify.ts';
import { memoryDatabase } from '../../lib/fixtures/machine.ts';
import { fakeEd25519 } from '../../lib/protocol/fake-ed25519.ts';
import { InvariantViolation } from '../../sim/simulator/checkers/checker.ts';
import type { SimCluster } from '../../sim/simulator/cluster.ts';
import type { SimNode } from '../../sim/simulator/node/node.ts';
import { isPeerMessage, type NodeMessage } from './generators.ts';
import { walk } from './knowledge.ts';

export class Oracles {
  readonly #world: SimCluster;
  /** B3: the entries of the cluster from which this one was restored. */
  readonly #foreign: ReadonlySet<Hash>;
  readonly #verifiers: MessageVerifier[] = [];

  constructor(world: SimCluster, foreign: readonly Entry[]) {
    this.#world = world;
    this.#foreign = new Set(foreign.map(({ hash }) => hash));
  }

  get #configurations(): readonly Configuration[] {
    const { history } = this.#world;
    return Array.from({ length: history.configuration.epoch + 1 }, (_, epoch) =>
      history.configurationOf(epoch as Epoch),
    );
  }

  #keysOf(id: string): readonly PublicKey[] {
    return this.#configurations.flatMap(({ members, clients }) => {
      const member = members.find((each) => each.id === id);
      const client = clients.find((each) => each.id === id);
      return [member?.publicKey ?? client?.publicKey ?? null, member?.nextKey ?? null].filter(
        (key) => key !== null,
      );
    });
  }

  /** The verdict of an honest node in `epoch`. @throws InvariantViolation if that node accepts a falsehood */
  verify(message: PeerMessage, epoch: Epoch): VerificationResult<PeerMessage> {
    const { history, context } = this.#world;
    this.#verifiers[epoch] ??= new MessageVerifier(
      {
        ...context,
        epochStart: history.entryOf(epoch),
        linkKeys: (_, id) => this.#keysOf(id),
        pastConfiguration: (past) => (past < epoch ? history.configurationOf(past) : null),
      },
      { ed25519: fakeEd25519 },
    );
    const verdict = this.#verifiers[epoch].peerMessage(message);
    if (verdict.type === 'verified')
      this.checkGenuine(message, `a verifier of epoch ${epoch} accepts`);
    return verdict;
  }

  /** M1: looks at every part of a message, without shortcuts, and with no code of `src/crypto`. */
  checkGenuine(message: NodeMessage, action: string): void {
    walk(message, (part, name) => {
      const falsehood = this.#falsehoodOf(part, name) ?? this.#misplacementIn(part);
      if (falsehood !== null)
        throw new InvariantViolation(
          'certificates',
          `${action} ${message.kind} with ${falsehood} in its ${name}`,
        );
    });
  }

  #falsehoodOf(part: object, name: string): string | null {
    if (
      ('payload' in part || 'responses' in part) &&
      this.#foreign.has((part as Entry | Certificate).hash)
    )
      return 'an entry from before the restore';
    if (!signaturesIn(part).every((signed) => this.#holds(signed))) return 'a false signature';
    const [first] = Array.isArray(part) ? (part as readonly Partial<Signed>[]) : [];
    if (
      first?.signer === undefined ||
      first.statement === undefined ||
      !('epoch' in first.statement)
    )
      return null;
    const { voters = [], target = null } = this.#configurations[first.statement.epoch] ?? {};
    const counted = name === 'ready' ? (target ?? []) : voters;
    const signers = counted.filter((id) =>
      (part as readonly Signed[]).some(({ signer }) => signer === id),
    );
    return signers.length < Math.max(1, quorumSize(counted.length)) ? 'a short quorum' : null;
  }

  /** N5, E4, G3: genuine signatures prove only what they were made for. */
  #misplacementIn(part: object): string | null {
    if ('responses' in part) {
      const { phase, headers, responses } = part as Certificate;
      const links = hashHeaders(headers, this.#world.context.digest);
      const counted = phase === 'commit' ? 'prepared' : 'accepted';
      const fits = responses.every(({ statement }) => isOnHashChain(links, statement[counted]));
      return fits ? null : 'a Response for another chain';
    }
    if ('signatures' in part && 'configuration' in part) {
      const { configuration, signatures } = part as ConfigurationChange;
      const { clients = [] } = this.#configurations[configuration.epoch - 1] ?? {};
      const roles = signatures.map(({ client }) => clients.find(({ id }) => id === client)?.role);
      return roles.every((role) => role === 'admin') ? null : 'a change by an ordinary client';
    }
    return 'payload' in part ? this.#misplacementInEntry(part as Entry) : null;
  }

  #misplacementInEntry({ header, content }: Entry): string | null {
    if (content.kind === 'term')
      return content.bundle.votes.every(({ statement }) => statement.base.hash === header.parent)
        ? null
        : 'votes for another base';
    if (content.kind !== 'configuration') return null;
    const { configuration, reason } = content;
    if (!('ready' in reason)) return this.#misplacementIn({ configuration, ...reason });
    const present = this.#world.history.configurationOf(header.epoch);
    const first = configuration.first as NodeId;
    const next =
      reason.type === 'ready'
        ? leaveJointConfiguration(present, first)
        : applyVoterReplacement(present, reason, first);
    return sameConfiguration(configuration, next) ? null : 'the reason of another change';
  }

  #holds({ signer, statement, signature }: AnySignature): boolean {
    const bytes = signingBytes(this.#world.context.clusterId, signer, statement);
    return this.#keysOf(signer).some((key) => fakeEd25519.verify(signature, bytes, key));
  }

  /** Every honest node must accept an honest node's message, unless the message is of another epoch. */
  checkSent(from: NodeId, message: NodeMessage | null): void {
    if (message === null)
      throw new InvariantViolation('certificates', `${from} sends a malformed frame`);
    if (!isPeerMessage(message)) return this.checkGenuine(message, `${from} sends`);
    for (const { epoch } of this.#configurations.slice(-2)) {
      const verdict = this.verify(message, epoch);
      if (verdict.type === 'invalid' || verdict.type === 'accused')
        throw new InvariantViolation(
          'certificates',
          `${from} sends ${message.kind}, which a verifier of epoch ${epoch} rejects: ${verdict.reason}`,
        );
    }
  }

  /** B5: audits the log of a stopped node. That includes the signature of each committed request. */
  async audit({ id, directory }: SimNode): Promise<void> {
    const { genesis, context, history } = this.#world;
    const verifier = { genesis: genesis.entry, context, ed25519: fakeEd25519 };
    const database = memoryDatabase();
    const records = await directory.log.image();
    if (records.length === 0) return;
    await database.batch(records.map(([key, value]) => ({ type: 'put', key, value })));
    const copy = { path: id, database, damage: null, proofs: history.proofsAfter(0 as Epoch) };
    await auditLog(await readStoppedNodeLog(copy, null, verifier), verifier, () => undefined);
  }
}

interface AnySignature {
  readonly signer: NodeId | ClientId;
  readonly statement: Statement;
  readonly signature: Signature;
}

/** The signatures that one part holds directly: a node's, a client's, or those of administrators. */
function signaturesIn(part: object): readonly AnySignature[] {
  if ('signer' in part) return [part as Signed];
  if ('commands' in part) {
    const request = part as ClientRequest;
    return [{ ...request, signer: request.statement.client }];
  }
  const { signatures = [], digest = ZERO_HASH } = part as Partial<ConfigurationChange>;
  const statement = { kind: 'change', configurationDigest: digest } as const;
  return signatures.map(({ client, signature }) => ({ signer: client, statement, signature }));
}
