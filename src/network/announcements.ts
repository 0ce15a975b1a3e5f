/**
 * How a node learns a peer's features, time and admin port. From link version 1 on, the handshake proves the features
 * (L5), and the rest travels in a signed frame (M7). Earlier releases use unsolicited pongs (RFC 6455, 5.5.3) instead.
 */
import { equalBytes } from '../base/bytes.ts';
import type { NodeId, PublicKey } from '../consensus/model/ids.ts';
import type { PeerFeature } from '../replica/ports.ts';
import type { Announcement } from '../wire/link-frame.ts';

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
const PONG_FEATURES = Object.keys(FEATURE_PONGS) as (keyof typeof FEATURE_PONGS)[];
/** Features of the same release share a payload, which is sent once. */
const OWN_FEATURE_PONGS: readonly Uint8Array[] = [
  ...new Map(Object.values(FEATURE_PONGS).map((payload) => [payload[0], payload])).values(),
];

/** The other pongs differ in their length. Six bytes are enough for milliseconds since 1970 until the year 10889. */
const PORT_BYTES = 2;
const TIME_BYTES = 6;

/** What a peer has announced in one pong or frame. */
export interface PeerAnnouncement {
  readonly features?: readonly PeerFeature[];
  readonly timeMs?: number;
  readonly adminPort?: number;
  readonly machine?: string;
}

/** A10: the name of this node's state machine, and the listener for those of its peers. */
export interface MachineNameExchange {
  readonly own: string;
  /** `key` has signed the handshake of the link. */
  readonly onPeer: (id: NodeId, key: PublicKey, name: string) => void;
}

export function encodePongs({ timeMs, adminPort }: Announcement): readonly Uint8Array[] {
  const time = Buffer.alloc(TIME_BYTES);
  time.writeUIntBE(timeMs, 0, TIME_BYTES);
  const port = adminPort === 0 ? [] : [Uint8Array.of(adminPort >> 8, adminPort & 0xff)];
  return [...OWN_FEATURE_PONGS, time, ...port];
}

export function decodePong(payload: Uint8Array): PeerAnnouncement {
  if (payload.length === PORT_BYTES) return { adminPort: Buffer.from(payload).readUInt16BE() };
  if (payload.length === TIME_BYTES)
    return { features: ['snapshots'], timeMs: Buffer.from(payload).readUIntBE(0, TIME_BYTES) };
  return { features: PONG_FEATURES.filter((each) => equalBytes(payload, FEATURE_PONGS[each])) };
}
