// A follower that demands a new term ten times a second. Plain Raft obeys; Tangaroa needs a quorum.
let nextMs = 0;

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'disruptive',
  role: 'follower',
  tries: 'a follower demands a new term ten times a second',
  onTick(node) {
    if (node.nowMs < nextMs) return;
    nextMs = node.nowMs + 100;
    const { epoch, term } = node.status;
    if (node.protocol === 'raft') {
      const last = { index: 1, term: 0 };
      node.send('all', {
        kind: 'request-vote',
        term: term + 1,
        isPreVote: false,
        isTransfer: true,
        last,
      });
    } else {
      const signed = node.sign({ kind: 'suspect', epoch, wanted: term + 1, reason: 'silent' });
      node.send('all', { kind: 'suspect', signed, certificate: null });
    }
  },
};
