/** The payloads of the unsolicited pongs in which a node announces its features and its admin port to a peer. */
import { equalBytes } from '../base/bytes.ts';
import type { PeerFeature } from '../replica/ports.ts';

/**
 * The payloads of the pongs that announce this node's features to a peer. Support for snapshots has no payload here:
 * the pong that carries the node's time announces it.
 */
const FEATURE_PONGS = {
  sessions: Uint8Array.of(1),
  prefixes: Uint8Array.of(2),
  exchanges: Uint8Array.of(3),
  sealing: Uint8Array.of(4),
  'checkpoint-entries': Uint8Array.of(5),
  encryption: Uint8Array.of(8),
  privileges: Uint8Array.of(8),
  parameters: Uint8Array.of(8),
  capacity: Uint8Array.of(9),
  'snapshot-schedule': Uint8Array.of(9),
  'read-index': Uint8Array.of(11),
  metering: Uint8Array.of(10),
} as const;
/** Features of the same release share a payload, which is sent once. */
export const OWN_FEATURE_PONGS: readonly Uint8Array[] = [
  ...new Map(Object.values(FEATURE_PONGS).map((payload) => [payload[0], payload])).values(),
];
/** A pong of this length carries the sender's admin port. */
const PORT_BYTES = 2;

export function decodeFeaturePong(payload: Uint8Array): readonly PeerFeature[] {
  const features = Object.keys(FEATURE_PONGS) as (keyof typeof FEATURE_PONGS)[];
  return features.filter((feature) => equalBytes(payload, FEATURE_PONGS[feature]));
}

export function encodeAdminPortPong(port: number): Uint8Array {
  return Uint8Array.of(port >> 8, port & 0xff);
}

/** Null if the pong carries something else. */
export function decodeAdminPortPong(payload: Uint8Array): number | null {
  return payload.length === PORT_BYTES ? Buffer.from(payload).readUInt16BE() : null;
}
