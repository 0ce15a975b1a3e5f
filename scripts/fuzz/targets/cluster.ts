/** Whole simulated clusters, in which one member sends the messages that `../messages` generates. */
import { Random } from '../../../src/base/random.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { runEpisode } from '../messages/episode.ts';
import { SETTINGS, type SettingName } from '../messages/settings.ts';
import type { FuzzTarget, FuzzVerdict } from '../target.ts';

const SETTING_NAMES = Object.keys(SETTINGS) as readonly SettingName[];

/** The input is only a seed: its digest selects the setting and all messages. */
async function run(input: Uint8Array): Promise<FuzzVerdict> {
  const random = new Random(Number.parseInt(nativeDigest(input).slice(0, 8), 16));
  const setting = random.pick(SETTING_NAMES);
  const floods = random.chance(1, 10) ? random.pick(['leader', 'follower'] as const) : undefined;
  const reached = await runEpisode({ seed: random.u32(), setting, floods });
  return `${setting}: ${reached.size} kinds reached a node`;
}

export const clusterTarget: FuzzTarget = {
  name: 'cluster',
  takes: "simulated clusters: whole messages of boundary values, signed with one member's key",
  holds:
    'nothing false is verified; honest nodes keep running, commit, pass an audit and restart; no container keeps growing',
  shape: 'bytes',
  seeds: () => [new Uint8Array(16)],
  run,
};
