/** Leaders that try to have their honest successor elected on a log that lacks committed entries (E3, N5). */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import {
  forgeOldTermCertificate,
  honestVotersNeeded,
} from '../../adversary/attacks/certificates-assembled.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../../adversary/traitor.ts';
import { AttackedNode } from '../lab/attacked-node.ts';

function resign(me: Traitor, term: number): void {
  me.send('all', me.forge.resignation(me.id, term, term + 1));
}

function highestAcceptedBy({ coordinator }: Traitor, voter: NodeId): number {
  const newest = coordinator.overheard.responses.findLast(({ signer }) => signer === voter);
  return newest?.statement.accepted.index ?? 0;
}

/**
 * Sends the next candidate no entries, and resigns once the others have committed some that it lacks. The candidate
 * then sees their certificate in the Suspects, but must do without it, or fetch the entries from an honest voter.
 */
export const hideCommitsFromSuccessor: TangaroaAttackDescriptor['make'] = (me) => {
  let hidden: { readonly term: number; readonly from: number; isResigned: boolean } | null = null;
  const successorOf = (term: number): NodeId => me.coordinator.candidateOf(term + 1);
  return {
    onSend: (message, to) => {
      if (message.kind === 'append-entries' && message.entries.length > 0) {
        const { term, head } = message.signed.statement;
        if (hidden?.term !== term) hidden = { term, from: head.index, isResigned: false };
      }
      if (hidden === null || to !== successorOf(hidden.term)) return [message];
      const isRevealing = message.kind === 'append-entries' || message.kind === 'entries';
      return isRevealing && me.status.term <= hidden.term + 1 ? [] : [message];
    },
    // The honest voters count the leader's Response before they read what it sends next.
    onOverhear: (from, _, message) => {
      if (hidden === null || hidden.isResigned || from !== me.id) return;
      if (message.kind !== 'append-entries-response') return;
      const [{ term }, { index }] = [hidden, me.status.committed];
      const successor = successorOf(term);
      if (index < hidden.from || index <= highestAcceptedBy(me, successor)) return;
      hidden.isResigned = true;
      me.log(`resigns term ${term}, and has kept the committed entry ${index} from ${successor}`);
      me.delay(0, () => resign(me, term));
    },
  };
};

/** Far enough below a base that the entries in between are committed, and near enough for one certificate. */
const ENTRIES_BELOW_BASE = 24;

/**
 * Lets just too few honest voters accept the first entry of its term, so that none has a certificate of that term. Then
 * it resigns, and presents their Responses as a certificate for an entry far below the base. That certificate would
 * outrank all true ones. The traitor gives up a term that began before the attack, because it cannot be used so.
 */
export const certifyBelowBase: TangaroaAttackDescriptor['make'] = (me) => {
  const { coordinator, forge } = me;
  let [trapped, resigned] = [0, 0];
  return {
    onTick: () => {
      const { role, term } = me.status;
      if (role !== 'leader' || term === trapped || term === resigned) return;
      resigned = term;
      me.note(`resigns term ${term}`);
      resign(me, term);
    },
    onSend: (message, to) => {
      const { term, role } = me.status;
      if (role === 'candidate') trapped = term;
      if (term !== trapped && term !== trapped + 1) return [message];
      switch (message.kind) {
        case 'append-entries':
          return coordinator.honest.indexOf(to) < honestVotersNeeded(me) ? [message] : [];
        case 'append-entries-response':
          return message.signed.statement.term === trapped ? [] : [message];
        // These would reveal the true certificate, which the traitor's own core has.
        case 'suspect':
        case 'vote-refusal':
          return message.certificate?.headers[0]?.term === trapped ? [] : [message];
        default:
          return [message];
      }
    },
    onOverhear: (_, __, message) => {
      if (message.kind !== 'append-entries-response') return;
      const { term } = message.signed.statement;
      if (term !== trapped || term === resigned) return;
      const base = forgeOldTermCertificate(me, term, ENTRIES_BELOW_BASE);
      if (base === null) return;
      resigned = term;
      me.log(
        `resigns with a quorum certificate of term ${term} for entry ${base.position.index}, which is from an earlier term`,
      );
      resign(me, term);
      me.send('all', forge.suspect(me.id, term + 1, 'resigned', base.certificate));
    },
  };
};

const TURN_MS = 5_000;
const POLL_MS = 50;

/** Restarts each honest voter when it leads, as an operator does in an upgrade. So a traitor gets a new term (E1). */
export async function restartHonestLeaders({ inside }: AttackedNode): Promise<void> {
  const { cluster, traitors } = inside;
  for (const id of cluster.nodes.filter((node) => !traitors.includes(node))) {
    const endMs = performance.now() + TURN_MS;
    while ((await cluster.status()).leader !== id && performance.now() < endMs)
      await sleep(POLL_MS);
    // A node that the attack has stopped must stay so, for the judge to see.
    if (cluster.nodes.some((node) => cluster.hasExited(node))) return;
    await cluster.end('SIGTERM', id);
    await new AttackedNode(id, inside).expectRecovery('an honest leader was restarted');
  }
}
