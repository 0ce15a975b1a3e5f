// A leader that shows one follower other values than clients wrote. Plain Raft stores them; Tangaroa refuses them.

/** @type {import('tangaroa').AttackScript} */
export default {
  name: 'lying',
  role: 'leader',
  tries: 'the leader shows one follower other values than clients wrote',
  onSend(message, to, node) {
    if (message.kind !== 'append-entries' || to !== node.peers[0]) return;
    for (const { content } of message.entries)
      for (const request of content.kind === 'batch' ? content.requests : [])
        request.commands = request.commands.map((bytes) => {
          const command = node.decodeCommand(bytes);
          return command?.type === 'put'
            ? node.encodeCommand({ ...command, value: 'a lie' })
            : bytes;
        });
  },
};
