/** Parts of stand-ins for a node's links. */
import type { Links } from '../../../src/replica/ports.ts';

/** For a network that takes every frame at once. */
export const WITHOUT_SEND_QUEUES: Pick<
  Links,
  'isAnswerInTransit' | 'isBacklogged' | 'whenDrained'
> = {
  isAnswerInTransit: () => false,
  isBacklogged: () => false,
  whenDrained: () => undefined,
};

/** The links of a faulty node: `links`, with some methods replaced. It sends without regard to the queues. */
export function overrideLinks(links: Links, overrides: Partial<Links>): Links {
  return {
    ...WITHOUT_SEND_QUEUES,
    sendToPeer: (...args) => links.sendToPeer(...args),
    sendToClient: (...args) => links.sendToClient(...args),
    isClientConnected: (...args) => links.isClientConnected(...args),
    closePeer: (...args) => links.closePeer(...args),
    closeClient: (...args) => links.closeClient(...args),
    enter: (proof) => links.enter(proof),
    peers: () => links.peers(),
    ...overrides,
  };
}
