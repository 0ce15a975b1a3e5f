/**
 * Attacks by a leader at the end of an epoch. The leader proposes different next configurations to different voters, or
 * a configuration without a valid reason.
 */
import { leaveJointConfiguration } from '../../../src/consensus/model/change.ts';
import { applyVoterReplacement } from '../../../src/consensus/model/voter-replacement.ts';
import { compareBySigner } from '../../../src/consensus/model/certificate.ts';
import { endsEpoch, type EntryContent, type Entry } from '../../../src/consensus/model/entry.ts';
import type { ReadyToVoteStatement, Signed } from '../../../src/consensus/model/statement.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';
import type { EntryRewrite } from './leader-chain.ts';
import { EquivocationAttack, singleForkEquivocation } from './leader-equivocation.ts';
import { TraitorLeader } from './false-leader.ts';
import { buildFalseEvidence } from './suspicion-evidence.ts';

type ConfigurationContent = Extract<EntryContent, { kind: 'configuration' }>;

/**
 * Builds a configuration entry from each overheard change that administrators signed, whichever epoch it was signed
 * for.
 */
function signed(me: Traitor): readonly ConfigurationContent[] {
  return me.coordinator.overheard.changes.map(({ configuration, digest, signatures }) => ({
    kind: 'configuration',
    configuration,
    reason: { type: 'signed', digest, signatures },
  }));
}

/** A random subset of this epoch's overheard Ready statements, at most one for each signer. */
function readies(me: Traitor): readonly Signed<ReadyToVoteStatement>[] {
  const ofEpoch = me.coordinator.overheard.readies.filter(
    ({ statement }) => statement.epoch === me.coordinator.epoch,
  );
  const some = ofEpoch.filter(() => me.random.chance(1, 2));
  return [...new Map(some.map((one) => [one.signer, one])).values()].sort(compareBySigner);
}

/**
 * G7, G9: builds configuration entries with an invalid reason: its statements were signed at different times, or by too
 * few nodes.
 */
function fromStaleStatements(me: Traitor): readonly ConfigurationContent[] {
  const { configuration: present, overheard } = me.coordinator;
  const ready = readies(me);
  const [fresh] = ready.filter(({ signer }) => present.standbys.includes(signer));
  const silent = overheard.silents.filter(({ statement }) => statement.epoch === present.epoch);
  const step = {
    kind: 'configuration',
    configuration: leaveJointConfiguration(present, me.id),
  } as const;
  const steps: ConfigurationContent[] = [{ ...step, reason: { type: 'ready', ready } }];
  if (fresh === undefined || silent.length === 0) return steps;
  const node = me.random.pick(silent).statement.node;
  const about = silent.filter(({ statement }) => statement.node === node);
  const statements = [...new Map(about.map((one) => [one.signer, one])).values()].sort(
    compareBySigner,
  );
  const reason = { type: 'dead', silent: statements, ready: fresh } as const;
  const configuration = applyVoterReplacement(present, reason, me.id);
  return [...steps, { kind: 'configuration', configuration, reason }];
}

/** G10: configuration entries that give an honest voter's seat to a standby, justified by invalid evidence. */
function fromFalseEvidence(me: Traitor): readonly ConfigurationContent[] {
  const { configuration: present } = me.coordinator;
  const evidence = buildFalseEvidence(me);
  const ready = readies(me).find(({ signer }) => present.standbys.includes(signer));
  if (evidence === null || ready === undefined) return [];
  if (present.target !== null || !present.voters.includes(evidence.culprit)) return [];
  const reason = { type: 'convicted', evidence, ready } as const;
  const configuration = applyVoterReplacement(present, reason, me.id);
  return [{ kind: 'configuration', configuration, reason }];
}

/**
 * Returns a rewrite that randomly replaces entries with one of the configuration entries that `of` returns. If
 * `isOfEnds` is true, it replaces only entries that end the epoch, and otherwise only ordinary entries.
 */
function replaceWithEpochEnd(
  of: (me: Traitor) => readonly ConfigurationContent[],
  isOfEnds: boolean,
): EntryRewrite {
  return (entry, parent, me) => {
    if (endsEpoch(entry) !== isOfEnds || entry.header.kind === 'term') return entry;
    const others = of(me);
    if (others.length === 0 || !me.random.chance(1, 2)) return entry;
    return me.forge.entry(parent, entry.header.term, me.random.pick(others));
  };
}

/** Sends a random subset of the voters a fork, which starts at the first entry that `rewrite` replaces. */
function twoEnds(rewrite: EntryRewrite): TangaroaAttackDescriptor['make'] {
  return (one) =>
    new EquivocationAttack(one, (me) => {
      const victims = me.coordinator.honest.filter(() => me.random.chance(1, 2));
      return singleForkEquivocation(me, victims, {
        what: 'a different entry ends the epoch',
        common: 1,
        rewrite,
      });
    });
}

const twoSuccessors: TangaroaAttackDescriptor = {
  name: 'two-successors',
  tries:
    'shows voters different configurations, each signed by administrators (G2, N2: one log per term)',
  make: twoEnds(replaceWithEpochEnd(signed, true)),
};

const noReason: TangaroaAttackDescriptor = {
  name: 'no-reason',
  tries: 'ends an epoch with an old change, or with stale statements (G3, G7, G9)',
  make: twoEnds(replaceWithEpochEnd((of) => [...signed(of), ...fromStaleStatements(of)], false)),
};

const falseConviction: TangaroaAttackDescriptor = {
  name: 'false-conviction',
  tries: 'gives the vote of an honest node to a standby, because of false evidence (G10)',
  make: (one) =>
    new EquivocationAttack(one, (me) => {
      // All voters get the same chain, so that nothing convicts the leader.
      const plan = {
        what: 'an exchange',
        common: 1,
        rewrite: replaceWithEpochEnd(fromFalseEvidence, false),
      };
      return singleForkEquivocation(me, me.coordinator.honest, plan);
    }),
};

const beyondEnd: TangaroaAttackDescriptor = {
  name: 'beyond-end',
  tries: 'orders requests, or another configuration, after the entry that ends its epoch (G2)',
  make: (me) => {
    let leader: TraitorLeader | null = null;
    const goOn = (end: Entry, sequence: number): void => {
      const { term } = end.header;
      leader = new TraitorLeader(me, { term, base: end, bundle: null, sequence });
      const requests = me.coordinator.overheard.requests.slice(-2);
      const contents = requests.length === 0 ? [] : [{ kind: 'batch', requests } as const];
      const above = me.random.chance(1, 2) ? signed(me).slice(-1) : contents;
      if (above.length > 0) leader.propose(above, me.coordinator.honest);
      me.log(`keeps leading after the end of epoch ${me.coordinator.epoch}`);
    };
    return {
      onSend: (message) => {
        if (message.kind !== 'append-entries' || message.signed.signer !== me.id) return [message];
        const { term, sequence } = message.signed.statement;
        const end = message.entries.find(endsEpoch);
        if (end !== undefined && leader?.term !== term) me.delay(0, () => goOn(end, sequence));
        return [message];
      },
    };
  },
};

export const EPOCH_END_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  twoSuccessors,
  noReason,
  beyondEnd,
  falseConviction,
];
