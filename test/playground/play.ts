import { parsePageRoute } from '../../scripts/playground/run/link.ts';
import { PlaygroundRun } from '../../scripts/playground/run/run.ts';
import type { ClusterRecording } from '../../scripts/playground/run/record.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';

/** Plays a link to a run in one cluster, as the page does. */
export async function playLink(protocol: ProtocolName, link: string): Promise<ClusterRecording> {
  const route = parsePageRoute(link);
  if (route?.type !== 'run') throw new Error('no run');
  const { setup, actions } = route;
  const planned = actions.map(({ action }) => action);
  const run = new PlaygroundRun({ setup, protocols: [protocol], runtime: NODE_RUNTIME, planned });
  for (const { atMs, action } of actions) {
    await run.advance(atMs);
    await run.act(action, atMs);
  }
  await run.advance(route.atMs);
  return run.clusters[0]!.recorder.record;
}

export function linkOf(
  seed: number,
  nodes: number,
  untilMs: number,
  actions: readonly string[],
): string {
  const done = actions.map((action) => `&do=${action.replaceAll(' ', '+')}`);
  return `#seed=${seed}&nodes=${nodes}${done.join('')}&at=${untilMs}`;
}
