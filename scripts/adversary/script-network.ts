/** What attack scripts can do only in the simulator: run as twins, and delay or drop any message between nodes. */
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { NetworkHooks, ProcessAddress } from './environment.ts';
import type { AdversaryPlan, AdversarySetup } from './setup.ts';

/** Gives each traitor a twin if one of its scripts asks for that. */
export function withScriptTwins<P extends AdversaryPlan>(
  plan: P,
  { scripts }: Pick<AdversarySetup, 'scripts'>,
): P {
  const traitors = plan.traitors.map((traitor) =>
    traitor.attacks.some(({ name }) => scripts?.get(name)?.twins)
      ? { ...traitor, twin: true }
      : traitor,
  );
  return { ...plan, traitors };
}

interface NetworkTraitors<M> {
  readonly traitors: ReadonlyMap<
    NodeId,
    { networkDelayMs(from: ProcessAddress, to: ProcessAddress, message: M): number }
  >;
  readonly read: (frame: Uint8Array) => M | null;
}

/**
 * A script with `onNetwork` decides about each message, in place of the random routing between twins. It does so only
 * during the fault phase, because no protocol makes progress against a network that never heals.
 */
export function handNetworkToScripts<M>(
  network: NetworkHooks,
  { plan, scheduler, scripts }: AdversarySetup,
  { traitors, read }: NetworkTraitors<M>,
): void {
  // All traitors run the same scripts, so the first one decides for all.
  const [first] = traitors.values();
  const names = plan.traitors.flatMap(({ attacks }) => attacks.map(({ name }) => name));
  if (first === undefined || !names.some((name) => scripts?.get(name)?.controlsNetwork)) return;
  network.splits = null;
  network.holdsMs = (from, to, frame) => {
    const leftMs = plan.stormMs - scheduler.nowMs;
    const message = leftMs > 0 ? read(frame) : null;
    const delayMs = message === null ? 0 : first.networkDelayMs(from, to, message);
    return delayMs === Infinity ? delayMs : Math.min(delayMs, Math.max(0, leftMs));
  };
}
