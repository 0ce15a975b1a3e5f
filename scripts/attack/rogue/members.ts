/** Members that the attacker controls. They run the project's own node, with attacks around its core and links. */
import { Random } from '../../../src/base/random.ts';
import { messageOf } from '../../../src/base/text.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import { nativeDigest, nodeEd25519 } from '../../../src/platform/native-crypto.ts';
import type { Links } from '../../../src/replica/ports.ts';
import { startNode } from '../../../src/server/node.ts';
import type { NodeDeps } from '../../../src/server/node.ts';
import { composeRaft, composeTangaroa } from '../../../src/server/protocols.ts';
import type { Composition } from '../../../src/server/protocols.ts';
import { Coordinator } from '../../../src/tools/simulator/adversary/coordination.ts';
import { attackOf } from '../../../src/tools/simulator/adversary/catalogue.ts';
import type { Timing } from '../../../src/tools/simulator/adversary/possessed.ts';
import { Traitor } from '../../../src/tools/simulator/adversary/traitor.ts';
import { raftAttackOf } from '../../../src/tools/simulator/raft/adversary/catalogue.ts';
import { Overheard } from '../../../src/tools/simulator/raft/adversary/overheard.ts';
import { RaftTraitor, readRaft } from '../../../src/tools/simulator/raft/adversary/traitor.ts';
import { HaltedError } from '../../../src/storage/log-errors.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { contextOf } from '../../../src/wire/context.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import type { MemberAttack } from '../attack.ts';
import type { Notes } from './witness.ts';

/** A member's data directory, id and key, all of which the attacker has. */
export interface Captured {
  readonly directory: string;
  readonly id: NodeId;
  readonly secretKey: Uint8Array;
}

export interface MembersDeps {
  readonly genesis: Genesis;
  readonly notes: Notes;
  /** Whether the members attack now. Otherwise they are honest. */
  readonly isOn: () => boolean;
  readonly seed: number;
}

interface Member {
  readonly traitor: Traitor | RaftTraitor;
  readonly compose: NonNullable<NodeDeps['compose']>;
}

/** The delay before restarting a node that its own attack has stopped. */
const RESTART_MS = 300;

const realTime: Timing = {
  get nowMs() {
    return performance.now();
  },
  after: (delayMs, run) => void setTimeout(run, delayMs),
};

export class Members {
  readonly #members: readonly (Member & Captured)[];
  readonly #notes: Notes;

  constructor(captured: readonly Captured[], attack: MemberAttack, deps: MembersDeps) {
    this.#notes = deps.notes;
    const { protocol } = deps.genesis.document;
    const makeMember = (protocol === 'raft' ? raftMembers : tangaroaMembers)(
      captured,
      attack,
      deps,
    );
    this.#members = captured.map((one) => ({ ...one, ...makeMember(one) }));
  }

  async start(): Promise<void> {
    await Promise.all(this.#members.map((member) => this.#run(member)));
  }

  async #run(member: Member & Captured): Promise<void> {
    const { directory, compose } = member;
    const node = await startNode({ directory }, { log: () => undefined, compose });
    node.stopped.catch((error: unknown) => this.#fell(member, error));
  }

  /**
   * Restarts a node that its own attack has stopped. Its honest core detects states that an honest node cannot reach,
   * such as a quorum that committed beyond what its leader proposed. A node that holds proof of a fork never starts
   * again.
   */
  #fell(member: Member & Captured, error: unknown): void {
    const { id, traitor } = member;
    traitor.ended();
    this.#notes.say(`${id} was stopped by its own attack: ${messageOf(error)}`);
    if (error instanceof HaltedError) return this.#notes.say(`${id} has halted permanently`);
    const again = (): Promise<void> =>
      this.#run(member).then(
        () => this.#notes.say(`${id} runs again`),
        (reason) => this.#notes.say(`${id} does not start again: ${messageOf(reason)}`),
      );
    setTimeout(() => void again(), RESTART_MS).unref();
  }

  /** Reports what the attacks did. */
  tell(): void {
    for (const { traitor } of this.#members)
      for (const [name, times] of traitor.exercised) this.#notes.did(name, times);
  }
}

/**
 * Attacks of the simulator that the lab switches on and off. The first one gets the name of the lab's attack, so that
 * the lab can count it.
 */
function armed<K extends { readonly name: string; readonly make: unknown }>(
  name: string,
  deeds: readonly (string | K['make'])[],
  named: (name: string) => K,
  isOn: () => boolean,
) {
  return deeds.map((deed, at) => {
    const kind = typeof deed === 'string' ? named(deed) : { name, tries: '', make: deed };
    const trigger = { type: 'switch', isOn } as const;
    return { kind: { ...kind, name: at === 0 ? name : kind.name } as K, trigger };
  });
}

/** The members share a coordinator, so each knows what the others receive, and can sign for them. */
function tangaroaMembers(
  captured: readonly Captured[],
  { name, tangaroa }: MemberAttack,
  { genesis, notes, isOn, seed }: MembersDeps,
): (member: Captured) => Member {
  const random = new Random(seed);
  const { clusterId } = genesis;
  const signers = captured.map(({ id, secretKey }) => {
    const options = { self: id, secretKey, clusterId, digest: nativeDigest };
    return [id, makeSigner(options, { ed25519: nodeEd25519(), encodeBody })] as const;
  });
  const coordinator = new Coordinator({
    genesis,
    context: contextOf(genesis, nativeDigest),
    random: random.fork(),
    signers: new Map(signers),
  });
  return ({ id }) => {
    const traitor = new Traitor(id, armed(name, tangaroa, attackOf, isOn), {
      coordinator,
      scheduler: realTime,
      random: random.fork(),
      trace: (what) => notes.say(`${id}: ${what}`),
    });
    const compose: Member['compose'] = (data, ed25519) =>
      tapped(
        composeTangaroa(
          data,
          ed25519,
          (honest) => ({ ...honest, core: traitor.wrapCore(honest.core) }),
          false,
        ),
        {
          enters: (entry) => coordinator.enter(entry),
          heard: (from, frame) => coordinator.overhear(from, id, frame),
          said: (to, frame) => coordinator.overhear(id, to, frame),
          wrap: (links) => traitor.wrapLinks(links),
        },
      );
    return { traitor, compose };
  };
}

function raftMembers(
  captured: readonly Captured[],
  { name, raft = [] }: MemberAttack,
  { genesis, notes, isOn, seed }: MembersDeps,
): (member: Captured) => Member {
  const random = new Random(seed);
  const context = contextOf(genesis, nativeDigest);
  const overheard = new Overheard(genesis.entry);
  const ids = new Set(captured.map(({ id }) => id));
  return ({ id }) => {
    const traitor = new RaftTraitor(id, armed(name, raft, raftAttackOf, isOn), {
      genesis,
      context,
      overheard,
      scheduler: realTime,
      random: random.fork(),
      trace: (what) => notes.say(`${id}: ${what}`),
    });
    const compose: Member['compose'] = (data) =>
      tapped(
        composeRaft(data, (honest) => ({ ...honest, core: traitor.wrapCore(honest.core) })),
        {
          heard: (from, frame) => {
            const message = readRaft(frame, context);
            if (message === null) return;
            if (!ids.has(from)) overheard.learn(from, id, message);
            traitor.overhear(from, id, message);
          },
          // A faulty node's reports say nothing about the state of the others, so they are ignored.
          said: () => undefined,
          wrap: (links) => traitor.wrapLinks(links),
        },
      );
    return { traitor, compose };
  };
}

interface Tap {
  /** The member begins an epoch with this entry. */
  readonly enters?: (genesis: Entry) => void;
  readonly heard: (from: NodeId, frame: Uint8Array) => void;
  readonly said: (to: NodeId, frame: Uint8Array) => void;
  readonly wrap: (links: Links) => Links;
}

/** Lets the attacker read what its member receives, and what it sends after the attacks have changed it. */
function tapped(
  { naming, makeReplica }: Composition,
  { enters, heard, said, wrap }: Tap,
): Composition {
  return {
    naming,
    makeReplica: (recovered, surroundings) => {
      enters?.(recovered.genesis);
      const { links } = surroundings;
      const listening: Links = {
        sendToPeer: (peer, frame) => {
          said(peer, frame);
          return links.sendToPeer(peer, frame);
        },
        sendToClient: (client, frame) => links.sendToClient(client, frame),
        isClientConnected: (client) => links.isClientConnected(client),
        closePeer: (peer, reason) => links.closePeer(peer, reason),
        closeClient: (client, reason) => links.closeClient(client, reason),
        enter: (proof) => links.enter(proof),
        peers: () => links.peers(),
      };
      const replica = makeReplica(recovered, { ...surroundings, links: wrap(listening) });
      const hear = replica.peerFrame.bind(replica);
      replica.peerFrame = (from, frame) => {
        heard(from, frame);
        hear(from, frame);
      };
      return replica;
    },
  };
}
