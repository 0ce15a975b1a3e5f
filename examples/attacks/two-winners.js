// Two winners of one compare-and-set: in plain Raft, two clients then hold the same lock.
const winners = new Map();

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'two-winners',
  role: 'leader',
  tries: "the leader gives the losers of a compare-and-set the winner's result",
  onReply: (reply, _client, node) =>
    node.mapResults(reply, (result, command) => {
      if (command?.type !== 'transaction' || command.compares.length === 0) return;
      const condition = String(node.encodeCommand({ ...command, then: [], else: [] }));
      const decoded = node.decodeResult(result);
      if (decoded?.type === 'transaction' && decoded.succeeded) winners.set(condition, result);
      return winners.get(condition);
    }),
};
