// A stale read: after put(k, 2) was acknowledged, get(k) still returns 1. A client of plain Raft accepts that.
const firstResults = new Map();

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'stale-get',
  role: 'leader',
  tries: 'the leader answers each get with the first result that it gave for that key',
  onReply: (reply, _client, node) =>
    node.mapResults(reply, (result, command) => {
      if (command?.type !== 'get' || node.decodeResult(result)?.type !== 'get') return;
      if (!firstResults.has(String(command.key))) firstResults.set(String(command.key), result);
      return firstResults.get(String(command.key));
    }),
};
