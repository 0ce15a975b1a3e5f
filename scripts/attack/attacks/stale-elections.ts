/** Leaders that try to bring about an election on a log that lacks committed entries (E3, N5). */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  forgeOldTermCertificate,
  honestVotersNeeded,
} from '../../adversary/attacks/certificates-assembled.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../../adversary/traitor.ts';
import { AttackedNode } from '../lab/attacked-node.ts';

function resign(me: Traitor, term: number): void {
  me.send('all', me.forge.resignation(me.id, term, term + 1));
}

/** Resigns a term that began before the attack. These attacks need a term of the traitor from its start. */
export const resignFirstTerm: TangaroaAttackDescriptor['make'] = (me) => {
  let first: number | null = null;
  return {
    onTick: () => {
      if (first !== null) return;
      first = me.status.term;
      if (me.coordinator.candidateOf(first) !== me.id) return;
      me.note(`resigns term ${first}`);
      resign(me, first);
    },
  };
};

/** E3: as a candidate, withholds its certificates, and asks for votes on the log with which the epoch began. */
export const campaignWithoutCertificate: TangaroaAttackDescriptor['make'] = (me) => {
  const { forge } = me;
  let asked = 0;
  return {
    onSend: (message) => {
      if (message.kind !== 'request-vote') return [message];
      asked = message.signed.statement.term;
      me.log(`asks for votes in term ${asked} on a log without the committed entries`);
      return [forge.requestVote(me.id, asked, forge.genesisBase, message.suspicion)];
    },
    onOverhear: (_, __, message) => {
      if (message.kind !== 'vote' || message.signed.statement.term !== asked) return;
      const bundle = forge.bundleFor(asked, forge.genesisBase);
      if (bundle === null) return;
      me.log(`is elected in term ${asked} on that log`);
      const body = { term: { type: 'bundle', bundle }, commit: null } as const;
      me.send('all', forge.body(me.id, { kind: 'proof', body }));
    },
  };
};

/** Far enough below a base that the entries in between are committed, and near enough for one certificate. */
const ENTRIES_BELOW_BASE = 24;

/**
 * Lets just too few honest voters accept the first entry of its term, so that none has a certificate of that term. Then
 * it resigns, and presents their Responses as a certificate for an entry far below the base. That certificate would
 * outrank all true ones.
 */
export const certifyBelowBase: TangaroaAttackDescriptor['make'] = (me) => {
  const { coordinator, forge } = me;
  let [trapped, resigned] = [0, 0];
  return {
    onSend: (message, to) => {
      const { term, role } = me.status;
      if (role === 'candidate') trapped = term;
      if (trapped === 0 || term > trapped + 1) return [message];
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
    onOverhear: (from, _, message) => {
      // The traitor's core would refuse the successor, which lacks the true certificate.
      if (
        message.kind === 'request-vote' &&
        message.signed.statement.term === trapped + 1 &&
        from !== me.id
      ) {
        const { term, baseRank: rank, base: position } = message.signed.statement;
        me.send(from, forge.vote(me.id, term, { rank, position, certificate: null }));
      }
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
  const honest = cluster.nodes.filter((node) => !traitors.includes(node));
  for (const id of honest) {
    const endMs = performance.now() + TURN_MS;
    while ((await cluster.status()).leader !== id && performance.now() < endMs)
      await sleep(POLL_MS);
    // A node that the attack has stopped must stay so, for the judge to see.
    if (cluster.nodes.some((node) => cluster.hasExited(node))) return;
    await cluster.end('SIGTERM', id);
    const node = new AttackedNode(id, inside);
    // The next restart needs this node for the quorum.
    await (id === honest.at(-1)
      ? node.start()
      : node.expectRecovery('an honest leader was restarted'));
  }
}
