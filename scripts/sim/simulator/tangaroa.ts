/** Tangaroa in the simulator, with its keys, traitors and checkers. */
import { limits } from '../../../src/base/limits.ts';
import {
  leaderRotation,
  type Configuration,
  type ProtocolParameters,
} from '../../../src/consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../../../src/consensus/model/entry.ts';
import type { ClientId, Epoch, NodeId, Signature } from '../../../src/consensus/model/ids.ts';
import type { CoreStatus } from '../../../src/consensus/core.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import {
  blockingSetSize,
  faultsTolerated,
  quorumSize,
} from '../../../src/consensus/model/quorum.ts';
import type { ClientStatement, Signed } from '../../../src/consensus/model/statement.ts';
import { createTangaroa } from '../../../src/consensus/tangaroa/core.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { Keyring } from '../../../src/crypto/keyring.ts';
import {
  makeClientSigner,
  makeSigner,
  type NodeSigner,
  type SignerOptions,
} from '../../../src/crypto/sign.ts';
import type { SignatureCheckerOptions } from '../../../src/crypto/signatures.ts';
import { ReplyModeRegistry } from '../../../src/replica/clients/reply-mode-registry.ts';
import { Replica } from '../../../src/replica/replica.ts';
import type { Links } from '../../../src/replica/ports.ts';
import { tangaroaMessageCodec } from '../../../src/replica/tangaroa.ts';
import { signingKeys } from '../../../src/server/membership.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import { fakeEd25519 } from '../../lib/protocol/fake-ed25519.ts';
import { ProofVerifier } from '../../lib/protocol/proof-verifier.ts';
import { TangaroaAdversary } from '../../adversary/adversary.ts';
import { CertificateChecker } from './checkers/certificates.ts';
import type { InvariantChecker } from './checkers/checker.ts';
import { CheckerSet } from './checkers/checkers.ts';
import { TimestampChecker } from './checkers/timestamps.ts';
import { FalseConvictionChecker } from './checkers/convictions.ts';
import { EquivocationChecker } from './checkers/equivocation.ts';
import { VoterReplacementChecker } from './checkers/voter-replacements.ts';
import { MemoryBoundChecker } from './checkers/memory.ts';
import { tangaroaMemoryBounds } from './checkers/memory-bounds.ts';
import { SnapshotChecker } from './checkers/snapshots.ts';
import { EpochChecker } from './checkers/epochs.ts';
import { SpecificationChecker } from './checkers/specification.ts';
import { DurabilityChecker } from './checkers/durability.ts';
import type { ProcessAddress } from './network.ts';
import type { SimContext, SimReplicaDeps, RunningReplica, SimProtocol } from './protocol.ts';
import { withCoreCheckers } from './node/observed.ts';

/**
 * How many epochs the end of a run may need to complete a change in progress, replace lost disks, and apply one last
 * change. Each epoch begins without backoff.
 */
const EPOCHS_TO_END = 6;

/**
 * C10: an entry with at least this many requests gets shared replies. The threshold is low, because simulated entries
 * have few requests.
 */
const SHARED_REPLY_REQUESTS_MIN = 2;

export class SimTangaroa implements SimProtocol {
  readonly adversary: TangaroaAdversary;
  readonly checkers: CheckerSet<PeerMessage, TangaroaState>;
  readonly #sim: SimContext;
  readonly #specification: SpecificationChecker;
  readonly #publicVerifiers = new Map<Epoch, ProofVerifier>();

  constructor(sim: SimContext) {
    this.#sim = sim;
    this.adversary = new TangaroaAdversary(sim, (node, key) => {
      const keys = sim.keysOf(node);
      const { secretKey } = (key && keys.stolen(key)) ?? keys.present;
      return this.#makeSigner(node, { secretKey });
    });
    const isHonest = (node: NodeId): boolean => !this.adversary.ids.has(node);
    const { history } = sim;
    this.#specification = new SpecificationChecker({
      isHonest,
      votersOf: (epoch) => leaderRotation(history.configurationOf(epoch)),
      genesisOf: (epoch) => history.entryOf(epoch),
    });
    this.checkers = new CheckerSet(this.#ownCheckers(isHonest));
  }

  #ownCheckers(
    isHonest: (node: NodeId) => boolean,
  ): readonly InvariantChecker<PeerMessage, TangaroaState>[] {
    const { genesis, nodeIds, history, clientKeys } = this.#sim;
    const { parameters } = genesis.configuration;
    const members = nodeIds.length;
    return [
      new EpochChecker({ fault: (proof) => history.note(proof) }),
      new CertificateChecker((epoch) => this.#publicVerifierOf(epoch)),
      new FalseConvictionChecker(isHonest, (node, epoch) =>
        this.adversary.isKeyStolen(node, epoch),
      ),
      new VoterReplacementChecker({
        isHonest,
        configurationOf: (epoch) => history.configurationOf(epoch),
      }),
      new EquivocationChecker({ candidateOf: (epoch, term) => history.candidateOf(epoch, term) }),
      new MemoryBoundChecker(
        tangaroaMemoryBounds({
          voters: members,
          clients: clientKeys.all.length,
          // The administrator of a calm seed may raise the capacity.
          capacityBytes: this.#sim.plan.calm === undefined ? parameters.capacityBytes : Infinity,
        }),
      ),
      new DurabilityChecker((epoch) => {
        const { voters } = history.configurationOf(epoch);
        const traitors = voters.filter((id) => !isHonest(id)).length;
        return { voters, traitors, quorum: quorumSize(voters.length) };
      }),
      new SnapshotChecker(),
      new TimestampChecker(parameters),
      this.#specification,
    ];
  }

  run({ options, address, recovered, watch, ...deps }: SimReplicaDeps): RunningReplica {
    const { context, clock } = deps;
    const { isChecked } = this.#sim;
    const eagerEntries = this.#sim.plan.batchesWait ? limits.eagerEntries : limits.window;
    const { self, configuration } = options;
    // B6: only honest nodes halt when they detect that their disk was rolled back. In the playground no node halts,
    // because any node may become a traitor later and must behave identically until then.
    const isHonest = !this.adversary.ids.has(self);
    const detectsRollback = isChecked && isHonest;
    const { epochs, linkKeys } = deps;
    const verifier = this.#verifierOf(recovered.genesis, {
      linkKeys,
      pastConfiguration: (epoch) =>
        epoch < configuration.epoch ? epochs.configurationOf(epoch) : null,
    });
    const checkers = watch.isWatched ? this.checkers : null;
    const { votes, holdsNextVotingKey, ...secrets } = signingKeys(
      self,
      configuration,
      this.#sim.keysOf(self),
    );
    const signer = this.#makeSigner(self, secrets, (signed) =>
      checkers?.notify('signed', self, signed),
    );
    const replyModes = new ReplyModeRegistry(SHARED_REPLY_REQUESTS_MIN);
    const nodes = this.#sim.plan.areBesideNodes ? assignClientsToNodes(configuration) : NO_NODES;
    const core = createTangaroa(
      { ...options, votes, holdsNextVotingKey, eagerEntries, detectsRollback },
      {
        digest: context.digest,
        encodeContent: encodeEntryContent,
        sign: signer.sign,
        signBody: signer.signBody,
        proofOf: (epoch) => epochs.proofOf(epoch),
        knownEpochEnd: () => deps.knownEpochs?.endOf(configuration.epoch) ?? null,
        awaitedBy: (entries) => replyModes.awaitedBy(entries, nodes),
        keySince: (node) => epochs.keySince(node),
      },
      recovered,
      clock.now(),
    );
    const honest = withCoreCheckers(core, watch, checkers);
    this.adversary.enter(self, recovered.genesis);
    const wrapper = this.adversary.wrapperFor(address);
    const wire = tangaroaMessageCodec({ context, verifier, signer });
    const encode: typeof wire.encode = (message) => {
      if (isChecked && isHonest)
        this.checkers.guard(() => this.#specification.sent(self, message, watch.isWatched));
      return wire.encode(message);
    };
    const replica = new Replica<PeerMessage>(options, {
      ...deps,
      replyModes,
      core: wrapper?.wrapCore(honest) ?? honest,
      links: wrapper?.wrapLinks(deps.links) ?? deps.links,
      wire: { ...wire, encode },
      verifier,
      signer,
    });
    return {
      running: { protocol: 'tangaroa', core },
      replica,
      poll: (status) => checkers?.polled(self, status, core.state),
      ended: () => wrapper?.ended(),
    };
  }

  snapshotLinks(address: ProcessAddress, links: Links): Pick<Links, 'sendToPeer'> {
    return this.adversary.wrapperFor(address)?.wrapSnapshotLinks(links) ?? links;
  }

  #makeSigner(
    self: NodeId,
    secrets: Pick<SignerOptions, 'secretKey' | 'readyKey'>,
    onSigned: (signed: Signed) => void = () => undefined,
  ): NodeSigner {
    return makeSigner(
      { self, ...secrets, ...this.#sim.context },
      { ed25519: fakeEd25519, encodeBody, onSigned },
    );
  }

  repliesNeeded(voters: number): number {
    return blockingSetSize(voters);
  }

  /** A verifier that has only the public keys of an epoch. */
  #publicVerifierOf(epoch: Epoch): ProofVerifier {
    const known = this.#publicVerifiers.get(epoch);
    if (known !== undefined) return known;
    const verifier = this.makeVerifier(this.#sim.history.entryOf(epoch));
    this.#publicVerifiers.set(epoch, verifier);
    return verifier;
  }

  makeVerifier(genesis: Entry): ProofVerifier {
    return this.#verifierOf(genesis, {});
  }

  #verifierOf(
    genesis: Entry,
    known: Pick<SignatureCheckerOptions, 'linkKeys' | 'pastConfiguration'>,
  ): ProofVerifier {
    const { clusterId, digest } = this.#sim.context;
    const keyring = new Keyring({
      configuration: configurationOfEntry(genesis),
      epochStart: genesis,
    });
    return new ProofVerifier({ keyring, clusterId, digest, ...known }, { ed25519: fakeEd25519 });
  }

  makeClientSigner(self: ClientId): (statement: ClientStatement) => Signature {
    const { clusterId } = this.#sim.genesis;
    const secretKey = this.#sim.clientSecret(self);
    return makeClientSigner({ self, secretKey, clusterId }, { ed25519: fakeEd25519 });
  }

  livenessBoundMs(honest: readonly CoreStatus[]): number {
    const lowestBackoff = Math.min(...honest.map(({ backoff }) => backoff));
    const { history, plan } = this.#sim;
    const { parameters, voters } = history.configuration;
    // G10: each traitor may also be replaced, which takes another epoch.
    const exchanges = plan.changes?.replacesConvicted === true ? faultsTolerated(voters.length) : 0;
    const epochs = plan.changes === null ? 1 : EPOCHS_TO_END + exchanges;
    return epochs * tangaroaLivenessBoundMs(parameters, voters.length, lowestBackoff);
  }
}

const NO_NODES: ReadonlyMap<ClientId, NodeId> = new Map();

/** Assigns each client to a node, in round-robin order. */
function assignClientsToNodes({ clients, voters }: Configuration): ReadonlyMap<ClientId, NodeId> {
  return new Map(clients.map(({ id }, at) => [id, voters[at % voters.length] as NodeId]));
}

/** How many times the bound allows a node to ask each peer for entries that a traitor withholds (F2). */
const ROUNDS_OF_FETCHING = 2;

/**
 * How long the cluster may take to answer everything after the faults end. A failed term lasts at most D, the election
 * timeout plus the request timeout, and S3 doubles D with each term. The bound is the sum of four parts. First come the
 * terms until the lowest backoff of an honest node reaches the maximum. Then come f+1 terms at that maximum, because at
 * most f traitors lead before an honest node does. Fetching missing entries from one peer after another adds timeouts,
 * which slow links lengthen (F1). One more D is the margin for messages and disks.
 */
export function tangaroaLivenessBoundMs(
  { electionTimeoutMs, requestTimeoutMs, heartbeatIntervalMs }: ProtocolParameters,
  voters: number,
  lowestBackoff: number,
): number {
  const termMs = electionTimeoutMs + requestTimeoutMs;
  let boundMs = termMs;
  for (let k = lowestBackoff; k < limits.backoffMax; k++) boundMs += termMs * 2 ** k;
  boundMs += (faultsTolerated(voters) + 1) * termMs * 2 ** limits.backoffMax;
  const fetchMs = 2 * heartbeatIntervalMs * 2 ** limits.backoffMax;
  return boundMs + ROUNDS_OF_FETCHING * voters * fetchMs;
}
