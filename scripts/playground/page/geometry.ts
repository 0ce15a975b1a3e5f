/** The coordinates of nodes, clients and messages in the picture of a cluster. */
import type { RecordedFrame } from '../run/record.ts';

export const DIAGRAM_SIZE = { width: 360, height: 336 } as const;
export const NODE_RADIUS = 27;
const CENTRE = { x: DIAGRAM_SIZE.width / 2, y: 148 } as const;
const RING_RADIUS = 102;
const CLIENTS_Y = 314;
/** Messages are drawn this far to the right of their link, so that the two directions do not overlap. */
const LANE_OFFSET = 9;

export interface DiagramPoint {
  readonly x: number;
  readonly y: number;
}

/** The coordinates of node number `at` in a ring with `of` nodes. Four nodes form an axis-aligned square. */
export function nodeCoordinates(at: number, of: number): DiagramPoint {
  const turn = of === 4 ? -0.375 : -0.25;
  const angle = 2 * Math.PI * (at / of + turn);
  return {
    x: CENTRE.x + RING_RADIUS * Math.cos(angle),
    y: CENTRE.y + RING_RADIUS * Math.sin(angle),
  };
}

export function clientCoordinates(at: number, of: number): DiagramPoint {
  return { x: (DIAGRAM_SIZE.width * (at + 0.5)) / of, y: CLIENTS_Y };
}

export function shouldLabelAbove({ y }: DiagramPoint): boolean {
  return y < CENTRE.y;
}

/**
 * The coordinates at time `ms` of a message in flight from `from` to `to`. A higher `lane` shifts it sideways, to keep
 * it clear of other messages on the link.
 */
export function messageCoordinates(
  { sentMs, arrivesMs }: RecordedFrame,
  {
    from,
    to,
    lane,
  }: { readonly from: DiagramPoint; readonly to: DiagramPoint; readonly lane: number },
  ms: number,
): DiagramPoint {
  const part = arrivesMs === sentMs ? 1 : (ms - sentMs) / (arrivesMs - sentMs);
  const [dx, dy] = [to.x - from.x, to.y - from.y];
  const length = Math.hypot(dx, dy) || 1;
  // The path runs from the edge of one circle to the edge of the other.
  const along = (NODE_RADIUS + part * (length - 2 * NODE_RADIUS)) / length;
  const aside = (LANE_OFFSET + 20 * lane) / length;
  return { x: from.x + along * dx - aside * dy, y: from.y + along * dy + aside * dx };
}
