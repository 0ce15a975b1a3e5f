/** A user's script as an attack of the lab. */
import type { GroupMembership, MemberAttack } from './attack.ts';
import { loadScript, type CompiledScript, type ScriptError } from './script-file.ts';

/** `onError` gets the errors of the script's hooks, which run only in the attacker's process. @throws ScriptError */
export function attackOfScript(
  script: CompiledScript,
  onError: (error: ScriptError) => void = () => undefined,
): MemberAttack & GroupMembership {
  const { role, tangaroa, raft } = loadScript(script, onError);
  return {
    name: tangaroa.name,
    tries: tangaroa.tries,
    holds: 'up to f members may do anything (docs/fault-model.md)',
    group: 'script',
    by: role,
    tangaroa: [tangaroa.make],
    raft: [raft.make],
    script,
  };
}
