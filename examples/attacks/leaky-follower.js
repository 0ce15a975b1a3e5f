// A follower that leaks what it learns, and drops what it should forward.
const text = new TextDecoder();

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'leaky',
  role: 'follower',
  tries: 'a follower reads what clients write, and loses every second acknowledgement',
  // Every member can read the log. Only sealing hides values from it (docs/sharing.md).
  onReceive(message, from, node) {
    if (message.kind !== 'append-entries') return;
    for (const { content } of message.entries)
      for (const bytes of content.kind === 'batch'
        ? content.requests.flatMap((r) => r.commands)
        : []) {
        const command = node.decodeCommand(bytes);
        if (command?.type === 'put') node.log(`reads ${text.decode(command.key)} from ${from}`);
      }
  },
  onSend(message, _to, node) {
    return message.kind === 'append-entries-response' && node.random.chance(1, 2) ? [] : [message];
  },
};
