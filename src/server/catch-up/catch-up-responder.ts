/** Answers clients while the node has no replica, because it repairs its log (D6) or downloads a snapshot (K6). */
import { utf8 } from '../../base/bytes.ts';
import type { LogIndex } from '../../consensus/model/ids.ts';
import type { NodeToClientMessage } from '../../consensus/model/message.ts';
import { makeSigner } from '../../crypto/sign.ts';
import type { ClientConnection, Links } from '../../replica/ports.ts';
import type { ProcessStatus } from '../../replica/replica-deps.ts';
import { encodeBody } from '../../wire/body.ts';
import {
  decodeClientMessage,
  encodeNodeToClientMessage,
  messageIdForRefusal,
} from '../../wire/client.ts';
import { answeredQueryDigest } from '../../wire/read-nonce.ts';
import { STATUS_OPCODE } from '../../wire/report.ts';
import type { ReplicaHostComponentDeps } from '../host-deps.ts';
import { linkKeyOf } from '../membership.ts';
import type { ReplicaOwner } from '../protocols.ts';

interface CatchUpResponderDeps extends Pick<
  ReplicaHostComponentDeps,
  'machine' | 'context' | 'ed25519' | 'knownEpochs'
> {
  readonly links: Pick<Links, 'peers' | 'sendToClient'>;
  readonly processStatus: () => ProcessStatus;
}

/** The handler answers status queries, and refuses all other requests, so that clients try another node. */
export function createCatchUpResponder(
  { self, keys }: ReplicaOwner,
  { machine, context, ed25519, links, knownEpochs, processStatus }: CatchUpResponderDeps,
): (from: ClientConnection, frame: Uint8Array) => void {
  return ({ client, connection }, frame) => {
    // G4: the key may have been rotated since the node started.
    const secretKey = linkKeyOf(self, keys, knownEpochs);
    const signer = makeSigner({ self, secretKey, ...context }, { ed25519, encodeBody });
    const send = (answer: NodeToClientMessage): void =>
      void links.sendToClient(client, encodeNodeToClientMessage(answer, context.digest), [
        connection,
      ]);
    const decoded = decodeClientMessage(frame, context);
    if (!decoded.ok) return;
    const message = decoded.value;
    if (message.kind !== 'read' || message.query[0] !== STATUS_OPCODE) {
      const detail =
        'this node is not ready: it is repairing its log or fetching a snapshot; ask another node';
      const refusal = signer.signRefusal({
        code: 'stopping',
        first: messageIdForRefusal(message),
        detail,
      });
      return send(refusal);
    }
    const { applied, stateDigest } = machine;
    const position = applied.index as LogIndex;
    const { epoch } = knownEpochs.configuration;
    const core = {
      id: self,
      role: 'repairing',
      epoch,
      term: 0,
      leader: null,
      pending: 0,
      evidence: [],
      suspicions: [],
      accepted: position,
      prepared: position,
      committed: position,
    };
    const peers = [...links.peers()].map(([peer, { connected }]) => ({ peer, connected }));
    const status = {
      state: 'running',
      core,
      applied,
      stateDigest,
      links: peers,
      ...processStatus(),
    };
    const result = utf8(JSON.stringify(status));
    const resultDigest = context.digest(result);
    const signed = signer.sign({
      kind: 'read-reply',
      epoch,
      nonce: message.statement.nonce,
      queryDigest: answeredQueryDigest(message.statement, context.digest),
      applied: position,
      prepared: position,
      resultDigest,
    });
    send({ kind: 'read-reply', signed, result });
  };
}
