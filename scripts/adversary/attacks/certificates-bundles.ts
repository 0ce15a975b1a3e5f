/**
 * Attacks with vote bundles (a quorum's votes for one base). A term may have several bundles, because voters vote for
 * every base whose rank is high enough.
 */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { RankedElectionBase } from '../forge.ts';
import type { TangaroaAttackDescriptor } from '../traitor.ts';

/**
 * Builds a bundle, including the traitors' votes, for each base that a candidate proposed. The attack sends it before
 * the candidate has a bundle, or after the candidate won with another base.
 */
const otherBundle: TangaroaAttackDescriptor = {
  name: 'other-bundle',
  tries: 'proves its leadership with votes for a log position that it does not build on (E4, E5)',
  make: (me) => {
    const shown = new Set<string>();
    const withholdsVotes = me.random.chance(1, 2);
    return {
      // The traitor may withhold its own votes, and use them only in these bundles.
      onSend: (message) => (withholdsVotes && message.kind === 'vote' ? [] : [message]),
      onOverhear: (_, __, message) => {
        if (message.kind !== 'vote' || me.coordinator.isTraitor(message.signed.signer)) return;
        const { term, baseRank, base } = message.signed.statement;
        const key = `${term} ${base.hash}`;
        const named: RankedElectionBase = { rank: baseRank, position: base, certificate: null };
        const bundle = shown.has(key) ? null : me.forge.bundleFor(term, named);
        if (bundle === null) return;
        shown.add(key);
        const who: NodeId | 'all' = me.random.chance(1, 2)
          ? 'all'
          : me.random.pick(me.coordinator.honest);
        me.log(`shows ${who} votes of term ${term} for a log ending at ${base.index}`);
        const body = { term: { type: 'bundle', bundle }, commit: null } as const;
        me.send(who, me.forge.body(me.id, { kind: 'proof', body }));
      },
    };
  },
};

export const VOTE_BUNDLE_ATTACKS: readonly TangaroaAttackDescriptor[] = [otherBundle];
