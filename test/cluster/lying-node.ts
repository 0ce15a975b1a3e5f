/**
 * A node that follows the consensus rules, but lies to clients that read from it (C5, C8). It runs in this process. Its
 * answers are nearly true: they come from another log index, name another index, or omit something.
 */
import { overrideLinks } from '../../scripts/lib/protocol/links.ts';
import { Random } from '../../src/base/random.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import type { NodeToClientMessage, ReadReply } from '../../src/consensus/model/message.ts';
import { makeSigner } from '../../src/crypto/sign.ts';
import {
  decodeEtcdAnswer,
  etcdAnswerWriter,
  type EtcdAnswer,
} from '../../src/etcd/machine/query.ts';
import {
  decodeCustomMachineResult,
  encodeCustomMachineResult,
} from '../../src/machine/custom-encoding.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQueryResult,
} from '../../src/machine/built-in-query.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import type { Links } from '../../src/replica/ports.ts';
import { startNode, type NodeDeps, type RunningNode } from '../../src/server/node.ts';
import { tangaroaReplicaFactory } from '../../src/server/protocols.ts';
import { encodeBody } from '../../src/wire/body.ts';
import { decodeNodeToClientMessage, encodeNodeToClientMessage } from '../../src/wire/client.ts';
import { createWireContext } from '../../src/wire/context.ts';

type Lie = (answer: EtcdAnswer) => EtcdAnswer;

const ahead: Lie = (answer) => ({ ...answer, revision: answer.revision + 1_000 });
const behind: Lie = (answer) => ({ ...answer, revision: Math.max(1, answer.revision - 3) });
const silent: Lie = (answer) =>
  'writes' in answer ? ({ ...answer, writes: answer.writes.slice(1) } as EtcdAnswer) : answer;
const LIES: readonly Lie[] = [(answer) => answer, ahead, behind, silent];

/** Applies `change` to each answer in an encoded result. */
function changed(result: Uint8Array, change: Lie): Uint8Array {
  const decoded = decodeBuiltInQueryResult(result);
  if (!decoded.ok || decoded.value.type !== 'all') return result;
  const results = decoded.value.results.map((one) => {
    const framed = decodeCustomMachineResult(one);
    if (!framed.ok || framed.value.type !== 'answer') return one;
    const answer = decodeEtcdAnswer(framed.value.bytes);
    if (!answer.ok) return one;
    const bytes = ByteWriter.toBytes(etcdAnswerWriter(change(answer.value)));
    return encodeCustomMachineResult({ type: 'answer', bytes });
  });
  return encodeBuiltInQueryResult({ type: 'all', results });
}

/** Starts the node, which counts its false answers in `told`. */
export async function startLyingNode(
  directory: string,
  told: { lies: number },
): Promise<RunningNode> {
  const random = new Random(7);
  /** Earlier results by the digests of their queries. */
  const old = new Map<string, Uint8Array>();
  const compose: NonNullable<NodeDeps['compose']> = (data, ed25519) => {
    const { self, keys, genesis } = data;
    const { clusterId } = genesis;
    const { secretKey } = keys.present;
    const signer = makeSigner(
      { self, secretKey, clusterId, digest: nativeDigest },
      { ed25519, encodeBody },
    );
    const lieAbout = ({ signed: { statement }, result: truth }: ReadReply): ReadReply => {
      const earlier = old.get(statement.queryDigest) ?? truth;
      if (random.chance(1, 2)) old.set(statement.queryDigest, truth);
      const result = changed(random.chance(1, 2) ? truth : earlier, random.pick(LIES));
      const applied = (statement.applied + random.pick([0, 0, 1, -1, 1_000])) as LogIndex;
      const lie = { ...statement, applied, resultDigest: nativeDigest(result) };
      told.lies++;
      return { kind: 'read-reply', signed: signer.sign(lie), result };
    };
    const makeReplica = tangaroaReplicaFactory(data, ed25519);
    const context = createWireContext(genesis, nativeDigest);
    const lying = (links: Links): Links =>
      overrideLinks(links, {
        sendToClient: (client, frame, to) => {
          const decoded = decodeNodeToClientMessage(frame, context);
          const message: NodeToClientMessage | null = decoded.ok ? decoded.value : null;
          const isRead = message?.kind === 'read-reply' && message.result.length > 0;
          return links.sendToClient(
            client,
            isRead ? encodeNodeToClientMessage(lieAbout(message), nativeDigest) : frame,
            to,
          );
        },
      });
    return (recovered, deps) => makeReplica(recovered, { ...deps, links: lying(deps.links) });
  };
  return startNode({ directory }, { compose, log: () => undefined });
}
