/** Tangaroa in the simulator, with its keys, traitors and checkers. */
import { limits } from '../../base/limits.ts';
import { candidateOrder } from '../../consensus/model/configuration.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import { configurationIn } from '../../consensus/model/entry.ts';
import type { ClientId, Epoch, NodeId, Signature } from '../../consensus/model/ids.ts';
import type { CoreStatus } from '../../consensus/core.ts';
import type { PeerMessage } from '../../consensus/model/message.ts';
import { blockingSize, faultsTolerated, quorumSize } from '../../consensus/model/quorum.ts';
import type { ClientStatement, Signed } from '../../consensus/model/statement.ts';
import { createTangaroa } from '../../consensus/tangaroa/core.ts';
import type { State } from '../../consensus/tangaroa/state.ts';
import { Keyring } from '../../crypto/keyring.ts';
import type { Signer, SignerOptions } from '../../crypto/sign.ts';
import { makeClientSigner, makeSigner } from '../../crypto/sign.ts';
import type { SignatureOptions } from '../../crypto/signatures.ts';
import { ReplyKinds } from '../../replica/reply-kinds.ts';
import { Replica } from '../../replica/replica.ts';
import type { Links } from '../../replica/ports.ts';
import { tangaroaWire } from '../../replica/tangaroa.ts';
import { signingKeys } from '../../server/membership.ts';
import { encodeBody } from '../../wire/body.ts';
import { encodeContent } from '../../wire/payload.ts';
import { fakeEd25519 } from './fake-ed25519.ts';
import { ProofVerifier } from './proof-verifier.ts';
import { Conspiracy } from './adversary/conspiracy.ts';
import { Certificates } from './checkers/certificates.ts';
import type { Checker } from './checkers/checker.ts';
import { Checkers } from './checkers/checkers.ts';
import { Clocks } from './checkers/clocks.ts';
import { Convictions } from './checkers/convictions.ts';
import { Equivocation } from './checkers/equivocation.ts';
import { Exchanges } from './checkers/exchanges.ts';
import { Memory } from './checkers/memory.ts';
import { tangaroaBounds } from './checkers/memory-bounds.ts';
import { Snapshots } from './checkers/snapshots.ts';
import { Succession } from './checkers/succession.ts';
import { Specification } from './checkers/specification.ts';
import { Survival } from './checkers/survival.ts';
import { tangaroaBoundMs } from './liveness.ts';
import type { Place } from './network.ts';
import type { Grounds, Process, Running, SimProtocol } from './protocol.ts';
import { watchCore } from './node/observed.ts';

/**
 * How many epochs the end of a run may take: to complete a change in progress, to replace lost disks, and for one last
 * change. Each epoch begins with the shortest timeouts.
 */
const EPOCHS_TO_END = 6;

/**
 * C10: the number of requests from which an entry gets shared replies. It is low, because simulated entries have few
 * requests.
 */
const CROWDED_REQUESTS = 2;

export class SimTangaroa implements SimProtocol {
  readonly conspiracy: Conspiracy;
  readonly checkers: Checkers<PeerMessage, State>;
  readonly #grounds: Grounds;
  readonly #specification: Specification;
  readonly #outsiders = new Map<Epoch, ProofVerifier>();

  constructor(grounds: Grounds) {
    this.#grounds = grounds;
    this.conspiracy = new Conspiracy(grounds, (node, key) => {
      const keys = grounds.keysOf(node);
      const { secretKey } = (key && keys.stolen(key)) ?? keys.present;
      return this.#makeSigner(node, { secretKey });
    });
    const isHonest = (node: NodeId): boolean => !this.conspiracy.ids.has(node);
    const { history } = grounds;
    this.#specification = new Specification({
      isHonest,
      votersOf: (epoch) => candidateOrder(history.configurationOf(epoch)),
      genesisOf: (epoch) => history.entryOf(epoch),
    });
    this.checkers = new Checkers(this.#ownCheckers(isHonest));
  }

  #ownCheckers(isHonest: (node: NodeId) => boolean): readonly Checker<PeerMessage, State>[] {
    const { genesis, nodeIds, history, clientKeys } = this.#grounds;
    const { parameters } = genesis.configuration;
    const members = nodeIds.length;
    return [
      new Succession({ fault: (proof) => history.note(proof) }),
      new Certificates((epoch) => this.#outsiderOf(epoch)),
      new Convictions(isHonest, (node, epoch) => this.conspiracy.isRobbed(node, epoch)),
      new Exchanges({ isHonest, configurationOf: (epoch) => history.configurationOf(epoch) }),
      new Equivocation({ candidateOf: (epoch, term) => history.candidateOf(epoch, term) }),
      new Memory(
        tangaroaBounds({
          voters: members,
          clients: clientKeys.all.length,
          capacityBytes: parameters.capacityBytes,
        }),
      ),
      new Survival((epoch) => {
        const { voters } = history.configurationOf(epoch);
        const traitors = voters.filter((id) => !isHonest(id)).length;
        return { voters, traitors, quorum: quorumSize(voters.length) };
      }),
      new Snapshots(),
      new Clocks(parameters),
      this.#specification,
    ];
  }

  run({ options, place, recovered, watch, ...deps }: Process): Running {
    const { context, clock } = deps;
    const { isChecked } = this.#grounds;
    const eagerEntries = this.#grounds.plan.batchesWait ? limits.eagerEntries : limits.window;
    const { self, configuration } = options;
    // B6: traitors do not halt when they detect a rollback. In the playground no node does, because any node may become
    // a traitor later and must behave identically until then.
    const isHonest = !this.conspiracy.ids.has(self);
    const noticesCopies = isChecked && isHonest;
    const { epochs, linkKeys } = deps;
    const verifier = this.#verifierOf(recovered.genesis, {
      linkKeys,
      pastConfiguration: (epoch) =>
        epoch < configuration.epoch ? epochs.configurationOf(epoch) : null,
    });
    const checkers = watch.isWatched ? this.checkers : null;
    const { votes, ...secrets } = signingKeys(self, configuration, this.#grounds.keysOf(self));
    const signer = this.#makeSigner(self, secrets, (signed) =>
      checkers?.notify('signed', self, signed),
    );
    const replyKinds = new ReplyKinds(CROWDED_REQUESTS);
    const nodes = this.#grounds.plan.areBesideNodes ? besideNodes(configuration) : NO_NODES;
    const core = createTangaroa(
      { ...options, votes, eagerEntries, noticesCopies },
      {
        digest: context.digest,
        encodeContent,
        sign: signer.sign,
        signBody: signer.signBody,
        proofOf: (epoch) => epochs.proofOf(epoch),
        awaitedBy: (entries) => replyKinds.awaitedBy(entries, nodes),
        keySince: (node) => epochs.keySince(node),
      },
      recovered,
      clock.now(),
    );
    const honest = watchCore(core, watch, checkers);
    this.conspiracy.enter(self, recovered.genesis);
    const possession = this.conspiracy.possessionOf(place);
    const wire = tangaroaWire({ context, verifier, signer });
    const encode: typeof wire.encode = (message) => {
      if (isChecked && isHonest) this.#specification.sent(self, message, watch.isWatched);
      return wire.encode(message);
    };
    const replica = new Replica<PeerMessage>(options, {
      ...deps,
      replyKinds,
      core: possession?.wrapCore(honest) ?? honest,
      links: possession?.wrapLinks(deps.links) ?? deps.links,
      wire: { ...wire, encode },
      verifier,
      signer,
    });
    return {
      running: { protocol: 'tangaroa', core },
      replica,
      look: (status) => checkers?.polled(self, status, core.state),
      ended: () => possession?.ended(),
    };
  }

  sharing(place: Place, links: Links): Pick<Links, 'sendToPeer'> {
    return this.conspiracy.possessionOf(place)?.wrapSharing(links) ?? links;
  }

  #makeSigner(
    self: NodeId,
    secrets: Pick<SignerOptions, 'secretKey' | 'readyKey'>,
    onSigned: (signed: Signed) => void = () => undefined,
  ): Signer {
    return makeSigner(
      { self, ...secrets, ...this.#grounds.context },
      { ed25519: fakeEd25519, encodeBody, onSigned },
    );
  }

  believedOf(voters: number): number {
    return blockingSize(voters);
  }

  /** A verifier that has only the public keys of an epoch. */
  #outsiderOf(epoch: Epoch): ProofVerifier {
    const known = this.#outsiders.get(epoch);
    if (known !== undefined) return known;
    const outsider = this.makeVerifier(this.#grounds.history.entryOf(epoch));
    this.#outsiders.set(epoch, outsider);
    return outsider;
  }

  makeVerifier(genesis: Entry): ProofVerifier {
    return this.#verifierOf(genesis, {});
  }

  #verifierOf(
    genesis: Entry,
    known: Pick<SignatureOptions, 'linkKeys' | 'pastConfiguration'>,
  ): ProofVerifier {
    const { clusterId, digest } = this.#grounds.context;
    const keyring = new Keyring({ configuration: configurationIn(genesis), genesis });
    return new ProofVerifier({ keyring, clusterId, digest, ...known }, { ed25519: fakeEd25519 });
  }

  makeClientSigner(self: ClientId): (statement: ClientStatement) => Signature {
    const { clusterId } = this.#grounds.genesis;
    const secretKey = this.#grounds.clientSecret(self);
    return makeClientSigner({ self, secretKey, clusterId }, { ed25519: fakeEd25519 });
  }

  livenessBoundMs(honest: readonly CoreStatus[]): number {
    const lowestBackoff = Math.min(...honest.map(({ backoff }) => backoff));
    const { history, plan } = this.#grounds;
    const { parameters, voters } = history.configuration;
    // G10: each traitor may also be replaced, which takes another epoch.
    const exchanges = plan.changes?.replacesConvicted === true ? faultsTolerated(voters.length) : 0;
    const epochs = plan.changes === null ? 1 : EPOCHS_TO_END + exchanges;
    return epochs * tangaroaBoundMs(parameters, voters.length, lowestBackoff);
  }
}

const NO_NODES: ReadonlyMap<ClientId, NodeId> = new Map();

/** Assigns each client to a node, in round-robin order. */
function besideNodes({ clients, voters }: Configuration): ReadonlyMap<ClientId, NodeId> {
  return new Map(clients.map(({ id }, at) => [id, voters[at % voters.length] as NodeId]));
}
