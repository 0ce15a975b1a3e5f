/** The attacks that the user has started and not ended. A node can run several at once. */
import type { PlaygroundAction, StartAttackAction } from './setup.ts';

type AttackAtNode = Pick<StartAttackAction, 'node' | 'attacks'>;

function isSameAttack(a: AttackAtNode, b: AttackAtNode): boolean {
  return (
    a.node === b.node &&
    a.attacks.raft === b.attacks.raft &&
    a.attacks.tangaroa === b.attacks.tangaroa
  );
}

/** The active attacks after an action. Starting one that is active changes nothing. */
export function attacksAfter(
  active: readonly StartAttackAction[],
  action: PlaygroundAction,
): readonly StartAttackAction[] {
  switch (action.type) {
    case 'lie':
      return active.some((each) => isSameAttack(each, action)) ? active : [...active, action];
    case 'end':
      return active.filter((each) => !isSameAttack(each, action));
    case 'honest':
      return active.filter(({ node }) => node !== action.node);
    default:
      return active;
  }
}
