/** Members that the attacker controls. They run the project's own node, with attacks around its core and links. */
import { assert } from '../../../src/base/assert.ts';
import { Random } from '../../../src/base/random.ts';
import { errorText } from '../../../src/base/text.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { makeSigner } from '../../../src/crypto/sign.ts';
import { nativeDigest, bestNativeEd25519 } from '../../../src/platform/native-crypto.ts';
import { startNode, type NodeDeps, type RunningNode } from '../../../src/server/node.ts';
import {
  raftReplicaFactory,
  tangaroaReplicaFactory,
  type ReplicaFactory,
} from '../../../src/server/protocols.ts';
import { TraitorCoordinator } from '../../adversary/coordination.ts';
import { getAttackByName } from '../../adversary/catalogue.ts';
import type { AttackScheduler } from '../../adversary/base-traitor.ts';
import { Traitor } from '../../adversary/traitor.ts';
import { getRaftAttackByName } from '../../adversary/raft/catalogue.ts';
import { ObservedRaftTraffic } from '../../adversary/raft/observed-traffic.ts';
import { RaftTraitor, tryDecodeRaftMessage } from '../../adversary/raft/traitor.ts';
import { HaltedError } from '../../../src/storage/log-errors.ts';
import { encodeBody } from '../../../src/wire/body.ts';
import { createWireContext } from '../../../src/wire/context.ts';
import type { Genesis } from '../../../src/wire/genesis.ts';
import { overrideLinks } from '../../lib/protocol/links.ts';
import type { MemberAttack } from '../attack.ts';
import type { AttackRecorder } from './recorder.ts';

/** A member's data directory, id and key, all of which the attacker has. */
export interface CompromisedMember {
  readonly directory: string;
  readonly id: NodeId;
  readonly secretKey: Uint8Array;
}

export interface TraitorMembersDeps {
  readonly genesis: Genesis;
  readonly notes: AttackRecorder;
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

const realTime: AttackScheduler = {
  get nowMs() {
    return performance.now();
  },
  after: (delayMs, run) => void setTimeout(run, delayMs),
};

export class TraitorMembers {
  readonly #members: readonly (Member & CompromisedMember)[];
  readonly #notes: AttackRecorder;
  readonly #running = new Map<string, RunningNode>();

  constructor(
    captured: readonly CompromisedMember[],
    attack: MemberAttack,
    deps: TraitorMembersDeps,
  ) {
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

  /** Stops a member and starts it again. A leader first hands over to another node. */
  async restart(id: string): Promise<void> {
    const member = this.#members.find((each) => each.id === id);
    assert(member !== undefined, `the attacker controls ${id}`);
    await this.#running.get(id)?.stop();
    member.traitor.ended();
    await this.#run(member);
  }

  async #run(member: Member & CompromisedMember): Promise<void> {
    const { directory, compose } = member;
    const node = await startNode({ directory }, { log: () => undefined, compose });
    this.#running.set(member.id, node);
    node.stopped.catch((error: unknown) => this.#onStopped(member, error));
  }

  /**
   * Restarts a node that its own attack has stopped. Its honest core detects states that an honest node cannot reach,
   * such as a quorum that committed beyond what its leader proposed. A node that holds proof of a fork never starts
   * again.
   */
  #onStopped(member: Member & CompromisedMember, error: unknown): void {
    const { id, traitor } = member;
    traitor.ended();
    this.#notes.say(`${id} was stopped by its own attack: ${errorText(error)}`);
    if (error instanceof HaltedError) return this.#notes.say(`${id} has halted permanently`);
    const again = (): Promise<void> =>
      this.#run(member).then(
        () => this.#notes.say(`${id} runs again`),
        (reason) => this.#notes.say(`${id} failed to restart: ${errorText(reason)}`),
      );
    setTimeout(() => void again(), RESTART_MS).unref();
  }

  /** Reports what the attacks did. */
  reportActions(): void {
    for (const { traitor } of this.#members)
      for (const [name, times] of traitor.exercised) this.#notes.did(name, times);
  }
}

/**
 * Attacks of the simulator that the lab switches on and off. The first one gets the name of the lab's attack, so that
 * the lab can count it.
 */
function switchableAttacks<K extends { readonly name: string; readonly make: unknown }>(
  name: string,
  behaviours: readonly (string | K['make'])[],
  named: (name: string) => K,
  isOn: () => boolean,
) {
  return behaviours.map((behaviour, at) => {
    const kind =
      typeof behaviour === 'string' ? named(behaviour) : { name, tries: '', make: behaviour };
    const trigger = { type: 'switch', isOn } as const;
    return { kind: { ...kind, name: at === 0 ? name : kind.name } as K, trigger };
  });
}

/** The members share a coordinator, so each knows what the others receive, and can sign for them. */
function tangaroaMembers(
  captured: readonly CompromisedMember[],
  { name, tangaroa, script }: MemberAttack,
  { genesis, notes, isOn, seed }: TraitorMembersDeps,
): (member: CompromisedMember) => Member {
  const random = new Random(seed);
  const { clusterId } = genesis;
  const signers = captured.map(({ id, secretKey }) => {
    const options = { self: id, secretKey, clusterId, digest: nativeDigest };
    return [id, makeSigner(options, { ed25519: bestNativeEd25519(), encodeBody })] as const;
  });
  const coordinator = new TraitorCoordinator({
    genesis,
    context: createWireContext(genesis, nativeDigest),
    random: random.fork(),
    signers: new Map(signers),
  });
  // A script decides itself what to drop, as in the simulator.
  const attacks = switchableAttacks(name, tangaroa, getAttackByName, isOn).map((each) =>
    script === undefined ? each : { ...each, kind: { ...each.kind, suspectsTraitors: true } },
  );
  return ({ id }) => {
    const traitor = new Traitor(id, attacks, {
      coordinator,
      scheduler: realTime,
      random: random.fork(),
      trace: (what) => notes.say(`${id}: ${what}`),
    });
    const compose: Member['compose'] = (data, ed25519) =>
      tapped(
        tangaroaReplicaFactory(
          data,
          ed25519,
          (honest) => ({ ...honest, core: traitor.wrapCore(honest.core) }),
          false,
        ),
        {
          onEpochStart: (entry) => coordinator.enter(entry),
          onReceive: (from, frame) => coordinator.overhear(from, id, frame),
          onSend: (to, frame) => coordinator.overhear(id, to, frame),
          traitor,
        },
      );
    return { traitor, compose };
  };
}

function raftMembers(
  captured: readonly CompromisedMember[],
  { name, raft = [] }: MemberAttack,
  { genesis, notes, isOn, seed }: TraitorMembersDeps,
): (member: CompromisedMember) => Member {
  const random = new Random(seed);
  const context = createWireContext(genesis, nativeDigest);
  const overheard = new ObservedRaftTraffic(genesis.entry);
  const ids = new Set(captured.map(({ id }) => id));
  return ({ id }) => {
    const traitor = new RaftTraitor(id, switchableAttacks(name, raft, getRaftAttackByName, isOn), {
      genesis,
      traitors: [...ids],
      context,
      overheard,
      scheduler: realTime,
      random: random.fork(),
      trace: (what) => notes.say(`${id}: ${what}`),
    });
    const compose: Member['compose'] = (data) =>
      tapped(
        raftReplicaFactory(data, { random: random.fork() }, (honest) => ({
          ...honest,
          core: traitor.wrapCore(honest.core),
        })),
        {
          onReceive: (from, frame) => {
            const message = tryDecodeRaftMessage(frame, context);
            if (message === null) return;
            if (!ids.has(from)) overheard.learn(from, id, message);
            traitor.overhear(from, id, message);
          },
          // A faulty node's reports say nothing about the state of the others, so they are ignored.
          onSend: () => undefined,
          traitor,
        },
      );
    return { traitor, compose };
  };
}

interface Tap {
  /** The member begins an epoch with this entry. */
  readonly onEpochStart?: (genesis: Entry) => void;
  readonly onReceive: (from: NodeId, frame: Uint8Array) => void;
  readonly onSend: (to: NodeId, frame: Uint8Array) => void;
  readonly traitor: Member['traitor'];
}

/** Lets the attacker read what its member receives, and what it sends after the attacks have changed it. */
function tapped(
  makeReplica: ReplicaFactory,
  { onEpochStart, onReceive, onSend, traitor }: Tap,
): ReplicaFactory {
  return (recovered, surroundings) => {
    onEpochStart?.(recovered.genesis);
    const { links } = surroundings;
    const listening = overrideLinks(links, {
      sendToPeer: (peer, frame) => {
        onSend(peer, frame);
        return links.sendToPeer(peer, frame);
      },
    });
    const replica = makeReplica(recovered, {
      ...surroundings,
      links: traitor.wrapLinks(listening),
    });
    traitor.tapClientFrames(replica);
    const hear = replica.peerFrame.bind(replica);
    replica.peerFrame = (from, frame) => {
      onReceive(from, frame);
      hear(from, frame);
    };
    return replica;
  };
}
