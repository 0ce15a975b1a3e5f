/** A user's script as an attack of the lab. */
import { shellQuote } from '../../src/base/text.ts';
import type { GroupMembership, MemberAttack } from './attack.ts';
import {
  loadScript,
  ScriptError,
  type CompiledScript,
  type ScriptRunOptions,
} from '../sim/attack-script-file.ts';

/** Only the attacker's process needs `options`, because hooks run nowhere else. @throws ScriptError */
export function attackOfScript(
  script: CompiledScript,
  options: ScriptRunOptions = { seed: 0, onError: () => undefined },
): MemberAttack & GroupMembership {
  const { role, tangaroa, raft, twins, controlsNetwork } = loadScript(script, options);
  if (twins || controlsNetwork)
    throw new ScriptError(
      `${script.file}: only the simulator has ${twins ? 'twins' : 'onNetwork'}: npm run sim -- --attacks ${shellQuote(script.typed)}`,
    );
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
