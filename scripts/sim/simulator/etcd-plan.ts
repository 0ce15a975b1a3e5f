/** Plans the etcd servers and etcd clients of a run. The rules W1, W2, … are in docs/specification/etcd-service.md. */
import type { Random } from '../../../src/base/random.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { AttackPlan } from '../../adversary/attack.ts';
import { randomAttackTrigger, type AttackCatalogue } from '../../adversary/random-plans.ts';

export interface SimEtcdPlan {
  /** The honest nodes that run an etcd server. */
  readonly servers: readonly NodeId[];
  /** W27: the further nodes whose clients are readers. The honest ones vote without a port, and traitors abuse that right. */
  readonly readers?: readonly NodeId[];
  /** How many gateways there are, which are servers without a node (W19). */
  readonly gateways: number;
  /** How many etcd clients write and read, besides those that watch or hold leases. */
  readonly programs: number;
  /** An etcd client's longest pause between two calls. */
  readonly thinkMsMax: number;
  /** Whether some values are so large that a range response takes several pages. */
  readonly hasLargeValues: boolean;
  /** The attacks on read replies that every traitor runs, besides its other attacks. */
  readonly attacks: readonly AttackPlan[];
  /** Whether traitors run only `attacks`, and none of their other attacks, so that the cluster answers more calls. */
  readonly liesAlone: boolean;
  /** W21: whether the servers seal all values. */
  readonly seals: boolean;
}

/** The client names of the etcd servers. A node's server uses the name of its node (W1). */
export function etcdServerClientNames({
  servers,
  gateways,
  readers = [],
}: SimEtcdPlan): readonly string[] {
  return [
    ...servers,
    ...Array.from({ length: gateways }, (_, i) => `gateway-${i + 1}`),
    ...readers,
  ];
}

export function randomEtcdPlan(
  random: Random,
  fixed: {
    readonly members: readonly NodeId[];
    readonly honest: readonly NodeId[];
    readonly attacks: readonly string[] | null;
  },
  { onAnswers }: AttackCatalogue,
): SimEtcdPlan {
  const at = random.below(fixed.honest.length);
  const inTurn = [...fixed.honest.slice(at), ...fixed.honest.slice(0, at)];
  const servers = inTurn.slice(0, random.between(0, 2));
  const attacks = onAnswers.filter(() => fixed.attacks === null && random.chance(1, 2));
  return {
    servers,
    // There is always a gateway, because nodes may leave and some server has to expire the leases.
    gateways: servers.length === 0 ? 2 : 1,
    programs: random.between(4, 8),
    thinkMsMax: random.pick([20, 100, 300]),
    hasLargeValues: random.chance(1, 6),
    attacks: attacks.map(({ name }) => ({ name, trigger: randomAttackTrigger(random) })),
    liesAlone: fixed.attacks === null && random.chance(1, 2),
    seals: random.chance(1, 3),
    readers:
      fixed.attacks === null && random.chance(3, 4)
        ? fixed.members.filter((id) => !servers.includes(id))
        : [],
  };
}
