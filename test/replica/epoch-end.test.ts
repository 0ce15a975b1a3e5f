import { expect, test } from 'vitest';
import { IsolatedHost, SELF } from '../../scripts/fuzz/isolated-host.ts';
import { stepsReceivedBy, runSteps } from '../../scripts/fuzz/targets/host.ts';
import { trafficOf, type RecordedTraffic } from '../../scripts/fuzz/traffic.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import type { ProtocolName } from '../../src/wire/protocol.ts';

/**
 * Drops the frames in which peers echo the recorded node's Responses. The replaying node may not have signed these, and
 * would halt as an old copy (B6).
 */
function withoutEchoes(traffic: RecordedTraffic, protocol: ProtocolName): RecordedTraffic {
  if (protocol === 'raft') return traffic;
  const isEcho = (frame: Uint8Array): boolean => {
    const decoded = decodePeerMessage(frame, traffic.world.context);
    return (
      decoded.ok &&
      decoded.value.kind === 'append-entries-response' &&
      decoded.value.signed.signer === SELF
    );
  };
  return { ...traffic, peers: traffic.peers.filter(({ frame }) => !isEcho(frame)) };
}

test.each(['tangaroa', 'raft'] as const)(
  'a new replica of %s continues where the last one stopped, with the same links, log and state machine',
  { tags: 'long' },
  async (protocol) => {
    const steps = stepsReceivedBy(SELF, withoutEchoes(await trafficOf(protocol), protocol));
    const middle = Math.floor(0.6 * steps.length);
    const [one, several] = [new IsolatedHost(protocol), new IsolatedHost(protocol)];
    for (const lone of [one, several]) await lone.open();
    await runSteps(several, steps.slice(0, middle));
    const before = several.host.status().applied.index;
    await several.succeed();
    await runSteps(several, steps.slice(middle));
    await runSteps(one, steps);
    const { applied, stateDigest } = one.host.status();
    expect(several.host.status()).toMatchObject({ state: 'running', applied, stateDigest });
    expect(applied.index).toBeGreaterThan(before);
    expect(before).toBeGreaterThan(1);
    for (const lone of [one, several]) await lone.end();
  },
);
