/** A traitor that answers every request of a peer, but as little and as late as still counts as progress (F6). */
import { limits } from '../../../src/base/limits.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { TangaroaAttackDescriptor } from '../traitor.ts';

/** A fetch times out after two heartbeat intervals. */
const ENTRY_HEARTBEATS = 1.75;
/** A download asks other peers after a second. */
const SNAPSHOT_FRAME_MS = 900;

export const sparseAnswersAttack: TangaroaAttackDescriptor = {
  name: 'sparse-answers',
  tries:
    'answers each request with one entry, header or snapshot part, just before the timeout (F6: no answer extends a turn)',
  needsNoVote: true,
  make: (me) => {
    /** When the last delayed snapshot frame leaves for each peer. */
    const lastMs = new Map<NodeId, number>();
    return {
      onSend: (message, to) => {
        if (message.kind !== 'entries') return [message];
        const { entries, headers: above } = message.body;
        const withheld = Math.min(entries.length - 1, limits.fetchHeadersMax - above.length);
        const sent = entries.slice(0, entries.length - withheld);
        const headers = [...entries.slice(sent.length).map(({ header }) => header), ...above];
        const body = { ...message.body, entries: sent, headers };
        const answer = me.forge.body(me.id, { kind: 'entries', body });
        const { heartbeatIntervalMs } = me.coordinator.configuration.parameters;
        me.log(`gives ${to} ${sent.length} of ${entries.length} entries, late`);
        me.delay(Math.floor(ENTRY_HEARTBEATS * heartbeatIntervalMs), () => me.send(to, answer));
        return [];
      },
      onSendSnapshot: (frame, to) => {
        if (frame.kind !== 'part' && frame.kind !== 'headers') return [frame];
        const least =
          frame.kind === 'part' ? frame : { ...frame, headers: frame.headers.slice(0, 1) };
        const atMs = Math.max(me.nowMs, lastMs.get(to) ?? 0) + SNAPSHOT_FRAME_MS;
        lastMs.set(to, atMs);
        me.log(`gives ${to} its ${frame.kind} late`);
        me.delay(atMs - me.nowMs, () => me.sendSnapshotFrame(to, least));
        return [];
      },
    };
  },
};
