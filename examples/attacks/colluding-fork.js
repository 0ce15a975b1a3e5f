// Two colluders fork a cluster of four, which tolerates one. The leader shows the two honest nodes different entries,
// and both colluders tell each honest node that they agree with it. So each sees a quorum of three for its own entry.
// This is a race: the cluster holds if the honest nodes compare their entries before they commit them.
//
//   npm run sim -- --attacks examples/attacks/colluding-fork.js --nodes 4 --traitors 2 --seeds 20
//   npm run attack -- examples/attacks/colluding-fork.js --traitors 2

/** The colluders share this variable: the term in which the log has forked. */
let forkedTerm = -1;

/** @param {import('tangaroa').ScriptNode} node */
const honestOf = (node) => node.peers.filter((id) => !node.accomplices.includes(id));

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'fork',
  role: 'leader',
  tries: 'two colluders make two honest nodes commit different entries',
  onSend(message, to, node) {
    if (to !== honestOf(node)[0] || !('signed' in message)) return [message];
    // Whatever the colluders really hold would give the lie away.
    if (forkedTerm === node.status.term) return [];
    if (message.kind !== 'append-entries') return [message];
    const last = message.entries.at(-1);
    if (last?.content.kind !== 'batch') return [message];
    last.header.timestamp += 1;
    forkedTerm = node.status.term;
    node.log(`shows ${to} another entry ${last.header.index}`);
    return [message];
  },
  onReceive(message, from, node) {
    if (message.kind !== 'append-entries-response' || !('signed' in message)) return [message];
    if (from !== honestOf(node)[0] || forkedTerm !== node.status.term) return [message];
    node.send(from, { kind: message.kind, signed: node.sign(message.signed.statement) });
    return [];
  },
};
