/** How a seed serves programs that speak etcd (W). */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../consensus/model/ids.ts';
import type { AttackPlan } from './adversary/attack.ts';
import { drawTrigger, type Arsenal } from './adversary/drawing.ts';

export interface EtcdPlan {
  /** The honest nodes that have a server beside them. */
  readonly servers: readonly NodeId[];
  /** How many servers run without a node (W19). */
  readonly gateways: number;
  /** How many programs write and read, besides those that watch or hold leases. */
  readonly programs: number;
  /** A program's longest pause between two calls. */
  readonly thinkMsMax: number;
  /** Whether some values are so large that lists of them come in several portions. */
  readonly hasLargeValues: boolean;
  /** Lies in answers that every traitor tells, besides its other attacks. */
  readonly attacks: readonly AttackPlan[];
  /** Whether traitors have only these attacks. Then the cluster answers more calls. */
  readonly liesAlone: boolean;
  /** W21: whether the servers seal all values. */
  readonly seals: boolean;
}

/** The names of the clients that the servers use. That of a node's server has the node's name (W1). */
export function serverNames({ servers, gateways }: EtcdPlan): readonly string[] {
  return [...servers, ...Array.from({ length: gateways }, (_, i) => `gateway-${i + 1}`)];
}

export function drawEtcd(
  random: Random,
  fixed: { readonly honest: readonly NodeId[]; readonly attacks: readonly string[] | null },
  { onAnswers }: Arsenal,
): EtcdPlan {
  const at = random.below(fixed.honest.length);
  const inTurn = [...fixed.honest.slice(at), ...fixed.honest.slice(0, at)];
  const servers = inTurn.slice(0, random.between(0, 2));
  const attacks = onAnswers.filter(() => fixed.attacks === null && random.chance(1, 2));
  return {
    servers,
    // Nodes may leave, and somebody has to end the leases.
    gateways: servers.length === 0 ? 2 : 1,
    programs: random.between(4, 8),
    thinkMsMax: random.pick([20, 100, 300]),
    hasLargeValues: random.chance(1, 6),
    attacks: attacks.map(({ name }) => ({ name, trigger: drawTrigger(random) })),
    liesAlone: fixed.attacks === null && random.chance(1, 2),
    seals: random.chance(1, 3),
  };
}
