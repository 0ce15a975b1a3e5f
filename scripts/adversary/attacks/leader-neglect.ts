/** Leaders that keep their leadership but ignore all clients, a single client, or some voters (S1). */
import type { ClientId, NodeId } from '../../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import type { IncomingMessage } from '../attack.ts';
import type { Traitor, TangaroaAttackDescriptor } from '../traitor.ts';

function leads(me: Traitor): boolean {
  return me.status.role === 'leader';
}

/**
 * Delays requests by a fraction of the request timeout, as extended by the backoff of S3. The attack `idle` covers
 * longer delays.
 */
export function delayRequestsAttack(
  drawPerMille: (me: Traitor) => number,
): TangaroaAttackDescriptor['make'] {
  return (me) => {
    const { requestTimeoutMs } = me.coordinator.configuration.parameters;
    const perMille = drawPerMille(me);
    let sinceMs: number | null = null;
    return {
      onInput: (input) => {
        if (input.type !== 'drained' || !leads(me)) return input;
        const { pending, backoff } = me.status;
        if (pending === 0) {
          sinceMs = null;
          return input;
        }
        sinceMs ??= me.nowMs;
        const waitMs = (requestTimeoutMs * 2 ** backoff * perMille) / 1000;
        if (me.nowMs - sinceMs < waitMs) return null;
        me.log(`orders ${pending} requests after ${me.nowMs - sinceMs} ms`);
        sinceMs = me.nowMs;
        return input;
      },
    };
  };
}

const stall: TangaroaAttackDescriptor = {
  name: 'stall',
  tries:
    'orders nothing until just before the request timeout, and sends heartbeats all the time (S1, S3)',
  make: delayRequestsAttack((me) => me.random.pick([500, 800, 900, 950])),
};

type StarveMode = 'heartbeats' | 'nothing';

/** Leads without ordering any request. In some terms, the leader also withholds its heartbeats. */
export function orderNothingAttack(
  drawMode: (me: Traitor) => StarveMode,
): TangaroaAttackDescriptor['make'] {
  return (me) => {
    let term = 0;
    let mode: StarveMode = 'heartbeats';
    const enter = (): void => {
      if (me.status.term === term) return;
      ({ term } = me.status);
      mode = drawMode(me);
      me.log(`leads term ${term} with ${mode}`);
    };
    return {
      onInput: (input) => {
        if (input.type !== 'drained' || !leads(me)) return input;
        enter();
        return null;
      },
      onSend: (message) => {
        if (message.kind !== 'append-entries' || !leads(me)) return [message];
        enter();
        return mode === 'nothing' ? [] : [message];
      },
    };
  };
}

const starve: TangaroaAttackDescriptor = {
  name: 'idle',
  tries: 'wins its terms and orders nothing, with heartbeats or without (S1)',
  make: orderNothingAttack((me) => me.random.pick(['heartbeats', 'heartbeats', 'nothing'])),
};

function withoutClient(message: IncomingMessage, client: ClientId): readonly IncomingMessage[] {
  if (message.kind === 'client-request')
    return message.request.statement.client === client ? [] : [message];
  if (message.kind !== 'forward') return [message];
  const requests = message.body.requests.filter(({ statement }) => statement.client !== client);
  if (requests.length === message.body.requests.length) return [message];
  return requests.length === 0 ? [] : [{ ...message, body: { requests } }];
}

/** Never orders one client's requests, and serves all others. */
export function censorAttack(choose: (me: Traitor) => ClientId): TangaroaAttackDescriptor['make'] {
  return (me) => {
    const client = choose(me);
    return {
      onReceive: (message) => {
        const left = withoutClient(message, client);
        if (left[0] !== message && leads(me)) me.log(`drops requests of ${client.slice(0, 8)}`);
        return left;
      },
    };
  };
}

const censor: TangaroaAttackDescriptor = {
  name: 'censor',
  tries:
    "never orders one client's requests (S1: each voter times the requests of its own clients)",
  make: censorAttack((me) => me.random.pick(me.coordinator.configuration.clients).id),
};

/** As leader, sends nothing to up to f honest voters. The remaining voters still form a quorum. */
function ignoreVotersAttack(drawCount: (me: Traitor) => number): TangaroaAttackDescriptor['make'] {
  return (me) => {
    let term = -1;
    let out: ReadonlySet<NodeId> = new Set();
    const enter = (): void => {
      if (me.status.term === term) return;
      ({ term } = me.status);
      const left = [...me.coordinator.honest];
      const count = drawCount(me);
      const chosen = Array.from({ length: Math.min(count, left.length) }, () => {
        return left.splice(me.random.below(left.length), 1)[0] as NodeId;
      });
      out = new Set(chosen);
    };
    return {
      onSend: (message, to) => {
        if (!leads(me)) return [message];
        enter();
        if (!out.has(to)) return [message];
        me.log(`sends nothing to ${to}`);
        return [];
      },
    };
  };
}

function faultsIn({ coordinator }: Traitor): number {
  return Math.max(1, faultsTolerated(coordinator.order.length));
}

const dark: TangaroaAttackDescriptor = {
  name: 'dark',
  tries: 'leads, and sends nothing to up to f honest voters (N2, S1: they fetch from others)',
  make: ignoreVotersAttack((me) => me.random.between(1, faultsIn(me))),
};

export const excludeVotersAttack: TangaroaAttackDescriptor['make'] = ignoreVotersAttack(faultsIn);

export const NEGLIGENT_LEADER_ATTACKS: readonly TangaroaAttackDescriptor[] = [
  stall,
  starve,
  censor,
  dark,
];
