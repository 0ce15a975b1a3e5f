/** L5: a traitor that poses as an earlier release. Unlike `false-release`, it also behaves like one. */
import { BASELINE_FEATURES } from '../../../src/replica/features.ts';
import type { PeerFeature } from '../../../src/replica/ports.ts';
import type { StatusReport } from '../../../src/wire/report.ts';
import type { SenderId } from '../attack.ts';
import type { TangaroaAttackDescriptor, Traitor } from '../traitor.ts';
import { editStatus } from './false-reports.ts';

type Features = ReadonlySet<PeerFeature>;

/** The fields that a release without a feature does not report. */
const STATUS_FIELDS: readonly (readonly [PeerFeature, keyof StatusReport])[] = [
  ['snapshots', 'snapshots'],
  ['sessions', 'takesSessions'],
  ['prefixes', 'knowsPrefixes'],
  ['exchanges', 'knowsExchanges'],
  ['sealing', 'knowsSealing'],
  ['encryption', 'knowsEncryption'],
  ['capacity', 'knowsSmallCapacity'],
];

/** Returns a function for the features that the traitor now claims on a link. Some traitors change their claims. */
function makeClaims(me: Traitor): (to: SenderId) => Features {
  const { random } = me;
  const claimMsMax = random.pick([300, 3_000, null, null]);
  const claims = new Map<SenderId, { readonly features: Features; readonly untilMs: number }>();
  return (to) => {
    const last = claims.get(to);
    if (last !== undefined && me.nowMs < last.untilMs) return last.features;
    // Releases have added the features in the order of the list.
    const count = random.chance(1, 2) ? 0 : random.between(1, BASELINE_FEATURES.length);
    const features = new Set(BASELINE_FEATURES.slice(0, count));
    const untilMs = claimMsMax === null ? Infinity : me.nowMs + random.between(1, claimMsMax);
    claims.set(to, { features, untilMs });
    me.log(`claims ${count} features to ${to.slice(0, 8)}`);
    return features;
  };
}

export const oldReleaseAttack: TangaroaAttackDescriptor = {
  name: 'old-release',
  tries:
    'claims another release on each link, behaves like that release, and changes its claims (L5, C2, A9)',
  needsNoVote: true,
  make: (me) => {
    const claimTo = makeClaims(me);
    const denies = (feature: PeerFeature): boolean =>
      me.peers.some((peer) => !claimTo(peer).has(feature));
    return {
      onAnnounce: claimTo,
      onInput: (input) => {
        if (input.type === 'metering' && denies('metering')) return null;
        return input.type === 'checkpoint' && denies('checkpoint-entries') ? null : input;
      },
      onReceive: (message, from) => {
        const forwarded = message.kind === 'forward' ? message.body.requests : [];
        const requests = message.kind === 'client-request' ? [message.request] : forwarded;
        const hasSession = requests.some(({ statement }) => statement.session !== undefined);
        return hasSession && !claimTo(from).has('sessions') ? [] : [message];
      },
      onSendSnapshot: (frame, to) => (claimTo(to).has('snapshots') ? [frame] : []),
      onReply: (message, client) => [
        editStatus(me, message, (report) => {
          const unknown = STATUS_FIELDS.filter(([feature]) => !claimTo(client).has(feature));
          return {
            ...report,
            ...Object.fromEntries(unknown.map(([, field]) => [field, undefined])),
          };
        }),
      ],
    };
  },
};
