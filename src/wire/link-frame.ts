/**
 * M7: the envelope in which a node signs a frame for one link, and the announcement, which travels only in such an
 * envelope.
 */
import type { DecodeResult } from '../base/binary.ts';
import { constant, restBytes, struct, u16, u53, union, type Codec } from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { STATEMENT_CODE } from '../consensus/model/signing.ts';
import type { SignedOf } from '../consensus/model/statement.ts';
import type { ClientWireContext } from './context.ts';
import { decodeFrame, encodeFrame } from './frame.ts';
import { signedCodec, withDigestCheckedField } from './signed.ts';
import { isSnapshotFrame } from './snapshot.ts';

export interface LinkFrame {
  readonly kind: 'link-frame';
  readonly signed: SignedOf<'link-frame'>;
  /** A whole frame for which `needsEnvelope` holds. */
  readonly content: Uint8Array;
}

/** What a node tells each peer about itself, once a second. */
export interface Announcement {
  readonly kind: 'announcement';
  /** N2: the sender's clock, in milliseconds since 1970. */
  readonly timeMs: number;
  /** 0 if the sender has no admin port that others can reach. */
  readonly adminPort: number;
}

const ANNOUNCEMENT_CODE = 35;

const linkFrames: Codec<LinkFrame, ClientWireContext> = union(
  'kind',
  STATEMENT_CODE,
  {
    'link-frame': withDigestCheckedField(
      struct({ kind: constant('link-frame'), signed: signedCodec('link-frame') }),
      'content',
      restBytes(limits.frameBytesMax, 'content'),
      ({ signed }) => signed.statement.contentDigest,
    ),
  },
  'unknown envelope type',
);

const announcements: Codec<Announcement> = union(
  'kind',
  { announcement: ANNOUNCEMENT_CODE },
  { announcement: struct({ kind: constant('announcement'), timeMs: u53, adminPort: u16 }) },
  'unknown announcement type',
);

/**
 * Whether a frame must be signed for its link. Snapshot frames and announcements name no sender. FetchEntries names no
 * addressee, and makes its receiver read and send entries.
 */
export function needsEnvelope(frame: Uint8Array): boolean {
  return (
    isSnapshotFrame(frame) || isAnnouncement(frame) || frame[1] === STATEMENT_CODE['fetch-entries']
  );
}

export function isLinkFrame(frame: Uint8Array): boolean {
  return frame[1] === STATEMENT_CODE['link-frame'];
}

export function encodeLinkFrame(frame: LinkFrame): Uint8Array {
  return encodeFrame(linkFrames, frame);
}

/** The content then matches the signed digest, but the caller still has to verify the signature. */
export function decodeLinkFrame(
  frame: Uint8Array,
  context: ClientWireContext,
): DecodeResult<LinkFrame> {
  return decodeFrame(linkFrames, frame, context);
}

export function isAnnouncement(frame: Uint8Array): boolean {
  return frame[1] === ANNOUNCEMENT_CODE;
}

export function encodeAnnouncement(announcement: Announcement): Uint8Array {
  return encodeFrame(announcements, announcement);
}

export function decodeAnnouncement(frame: Uint8Array): DecodeResult<Announcement> {
  return decodeFrame(announcements, frame, null);
}
